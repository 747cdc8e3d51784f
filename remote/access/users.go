package access

import (
	"cmp"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/hex"
	"errors"
	"fmt"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"
	"golang.org/x/crypto/bcrypt"
	"golang.org/x/sync/singleflight"
)

// ErrDenied means that the user name, password or token is wrong.
var ErrDenied = errors.New("wrong user name, password or token")

// ErrSlow means that a login did not get its turn in time, or that too many logins from its address
// are waiting already. The client may try again after [RetryAfter].
var ErrSlow = errors.New("too many wrong passwords: try again in a few seconds")

// RetryAfter is how long a login from an address with wrong passwords waits in each queue.
const RetryAfter = 5 * time.Second

// guessPause makes the queue for guesses rest after each check, for four times as long as the check
// took. So guesses leave the CPU to others.
const guessPause = 4

// loginPatience is how long all other logins wait. Few clients wait longer for an answer.
const loginPatience = 30 * time.Second

// Options of Users. The zero value is usable.
type Options struct {
	// Number of bcrypt checks at the same time; 0 means half of the CPUs.
	Checks     int
	Guesses    int                   // wrong passwords from an address before it must wait; 0 means 20
	Now        func() time.Time      // nil means time.Now
	Sleep      func(time.Duration)   // nil means time.Sleep
	Registerer prometheus.Registerer // nil means that the metrics are not exported
}

// Users holds the users of a node. It is safe for concurrent use.
//
// bcrypt is slow on purpose. So right passwords are cached by a keyed hash. Wrong passwords are
// kept separately and never delay a cached login. An address that guesses is slowed down, but not
// locked out. When a right password from there has had its turn, it is cached too.
type Users struct {
	o       Options
	list    atomic.Pointer[list]
	key     [32]byte           // random key of this process, for the hashes below
	checks  chan struct{}      // one entry for each running bcrypt check
	slow    chan struct{}      // the same for addresses with wrong passwords
	flight  singleflight.Group // checks equal passwords only once when they come at the same time
	good    sync.Map           // for each account, the sum of its right password
	bad     memory
	guesses guesses
	refused *prometheus.CounterVec
	closed  chan struct{}
	close   func()
}

// account is a user name with the hash of its password.
type account struct{ name, hash string }

// list is the users of one Set. Only fastest changes.
type list struct {
	byName     map[string]*User
	byToken    map[string]*User // by the hash of the token
	http, mqtt bool             // whether any user may use it
	decoy      string           // a hash to compare with for unknown users; "" if no user has a password
	fastest    atomic.Int64     // ns of the fastest bcrypt check; 0 before the first
}

// New returns the users of a list. The entries must have passed Check.
func New(users []User, o Options) *Users {
	o.Checks = cmp.Or(o.Checks, max(1, runtime.GOMAXPROCS(0)/2))
	o.Guesses = cmp.Or(o.Guesses, 20)
	if o.Now == nil {
		o.Now = time.Now
	}
	if o.Sleep == nil {
		o.Sleep = time.Sleep
	}
	u := &Users{o: o, checks: make(chan struct{}, o.Checks), slow: make(chan struct{}, 1), guesses: guesses{free: o.Guesses}}
	u.refused = promauto.With(o.Registerer).NewCounterVec(prometheus.CounterOpts{Name: "minitrue_access_refused_logins_total",
		Help: "Logins that were refused, by reason: denied (wrong) or slow (too many at a time from an address that guesses)."}, []string{"reason"})
	_, _ = rand.Read(u.key[:]) // never fails
	u.closed = make(chan struct{})
	u.close = sync.OnceFunc(func() { close(u.closed) })
	u.Set(users)
	return u
}

// Close refuses the logins that queue, so that a node can stop at once.
func (u *Users) Close() { u.close() }

// Set replaces all users.
func (u *Users) Set(users []User) {
	l := &list{byName: map[string]*User{}, byToken: map[string]*User{}}
	for _, one := range users {
		one = one.settled()
		l.byName[one.Name] = &one
		if one.Token != "" {
			l.byToken[one.Token] = &one
		}
		if one.Password != "" {
			l.decoy = one.Password
		}
		l.http = l.http || one.Role != None
		l.mqtt = l.mqtt || one.usesMQTT()
	}
	u.list.Store(l)
}

// HTTP reports whether there is a user for HTTP. Without one, HTTP is open to all.
func (u *Users) HTTP() bool { return u.list.Load().http }

// MQTT reports whether there is a user for MQTT. Without one, MQTT is open to all.
func (u *Users) MQTT() bool { return u.list.Load().mqtt }

// Len returns the number of users.
func (u *Users) Len() int { return len(u.list.Load().byName) }

// User returns the user with this name, or nil.
func (u *Users) User(name string) *User { return u.list.Load().byName[name] }

// Token returns the user of a token.
func (u *Users) Token(token string) (*User, error) {
	if user := u.list.Load().byToken[hashed(token)]; user != nil {
		return user, nil
	}
	return nil, u.refuse(ErrDenied)
}

// Login returns the user with this name and password, or with this name and token. address is the
// client's address, with or without a port.
func (u *Users) Login(address, name, password string) (*User, error) {
	l := u.list.Load()
	user, hash := l.byName[name], l.decoy
	if user != nil {
		if subtle.ConstantTimeCompare([]byte(user.Token), []byte(hashed(password))) == 1 {
			return user, nil
		}
		if user.Password != "" {
			hash = user.Password
		}
	}
	if hash == "" {
		return nil, u.refuse(ErrDenied)
	}
	password = password[:min(len(password), 72)] // bcrypt ignores the rest
	sum := u.sum(name, hash, password)
	if right, _ := u.good.Load(account{name, hash}); right == sum {
		return user, nil
	}
	if u.bad.has(sum) {
		return nil, u.refuse(ErrDenied)
	}
	_, err, _ := u.flight.Do(Host(address)+" "+string(sum[:]), func() (any, error) {
		return nil, u.check(Host(address), sum, func() bool { return u.compare(l, account{name, hash}, password, sum) })
	})
	if err != nil {
		return nil, u.refuse(err)
	}
	return user, nil
}

// check waits for its turn and then asks whether a password is right.
func (u *Users) check(host string, sum [32]byte, right func() bool) error {
	lane, err := u.await(host)
	if err != nil {
		return err
	}
	began := u.o.Now()
	defer func() {
		if lane == u.slow {
			u.o.Sleep(guessPause * u.o.Now().Sub(began))
		}
		<-lane
	}()
	if !right() {
		u.guesses.add(host, u.o.Now())
		u.bad.add(sum)
		return ErrDenied
	}
	return nil
}

// compare reports whether a password is right. A guess needs no bcrypt if the user has no password,
// or if the right one is cached. compare then sleeps as long, so that the time tells little.
func (u *Users) compare(l *list, a account, password string, sum [32]byte) bool {
	right, cached := u.good.Load(a)
	if right == sum {
		return true
	}
	user, fastest := l.byName[a.name], time.Duration(l.fastest.Load())
	wrong := cached || user == nil || user.Password == ""
	if wrong && fastest > 0 {
		u.o.Sleep(fastest)
		return false
	}
	began := u.o.Now()
	err := bcrypt.CompareHashAndPassword([]byte(a.hash), []byte(password))
	if took := u.o.Now().Sub(began); fastest == 0 || took < fastest {
		l.fastest.Store(int64(took))
	}
	if wrong || err != nil {
		return false
	}
	if !strings.Contains(password, "\x00") { // for bcrypt, "a\x00a" equals "a"
		u.good.Store(a, sum)
	}
	return true
}

// await waits for a turn to check a password. It returns a channel in which it has taken an entry;
// the caller must remove the entry. Addresses with wrong passwords use a channel of their own, so
// that guesses delay nobody else. After many wrong passwords, an address must also wait for some
// time.
func (u *Users) await(host string) (lane chan struct{}, err error) {
	if u.guesses.wrong(host, u.o.Now()) == 0 {
		if err := u.queue(u.checks, loginPatience); err != nil {
			return nil, err
		}
		// Other guesses may have been checked in the meantime.
		if u.guesses.wrong(host, u.o.Now()) == 0 {
			return u.checks, nil
		}
		<-u.checks
	}
	if !u.guesses.enter(host) {
		return nil, ErrSlow
	}
	defer u.guesses.leave(host)
	if err := u.queue(u.slow, RetryAfter); err != nil {
		return nil, err
	}
	d := u.guesses.delay(host, u.o.Now())
	if d == 0 {
		return u.slow, nil
	}
	<-u.slow
	u.o.Sleep(d)
	return u.slow, u.queue(u.slow, RetryAfter)
}

// queue takes an entry in a channel. It waits for at most the given time, because the client may be
// gone by then.
func (u *Users) queue(lane chan struct{}, patience time.Duration) error {
	select {
	case lane <- struct{}{}: // even when the node is stopping
		return nil
	default:
	}
	t := time.NewTimer(patience)
	defer t.Stop()
	select {
	case lane <- struct{}{}:
		return nil
	case <-t.C:
		return ErrSlow
	case <-u.closed:
		return ErrSlow
	}
}

func (u *Users) refuse(err error) error {
	reason := "denied"
	if errors.Is(err, ErrSlow) {
		reason = "slow"
	}
	u.refused.WithLabelValues(reason).Inc()
	return err
}

// sum returns the key of a login in the cache. It includes the password's hash, so a changed
// password takes effect at once.
func (u *Users) sum(name, hash, password string) (sum [32]byte) {
	mac := hmac.New(sha256.New, u.key[:])
	fmt.Fprintf(mac, "%q %q %q", name, hash, password)
	mac.Sum(sum[:0])
	return sum
}

// hashed returns the hash of a token, as in the list of users.
func hashed(token string) string {
	sum := sha256.Sum256([]byte(token))
	return hex.EncodeToString(sum[:])
}
