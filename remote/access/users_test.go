package access

import (
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/crypto/bcrypt"
)

func hash(t *testing.T, password string) string {
	t.Helper()
	b, err := bcrypt.GenerateFromPassword([]byte(password), bcrypt.MinCost)
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}

func TestLogin(t *testing.T) {
	u := New([]User{
		{Name: "ann", Role: Admin, Password: hash(t, "secret")},
		{Name: "telegraf", Role: Write, Token: strings.ToUpper(hashed("long and random"))},
	}, Options{})
	rows := []struct {
		name, password string
		ok             bool
	}{
		{"ann", "secret", true},
		{"ann", "secret", true}, // from the cache
		{"ann", "guess", false},
		{"ann", "guess", false},
		{"ann", "", false},
		{"eve", "secret", false},
		{"", "", false},
		{"telegraf", "long and random", true},
		{"telegraf", "secret", false},
		{"telegraf", "", false},
		{"ann", "long and random", false},
	}
	for _, row := range rows {
		user, err := u.Login("192.0.2.1:1234", row.name, row.password)
		if row.ok != (err == nil) || row.ok && user.Name != row.name || !row.ok && (user != nil || !errors.Is(err, ErrDenied)) {
			t.Errorf("%q with %q: %v, %v", row.name, row.password, user, err)
		}
	}
	if user, err := u.Token("long and random"); err != nil || user.Name != "telegraf" {
		t.Errorf("token: %v, %v", user, err)
	}
	for _, wrong := range []string{"", "secret", hashed("long and random")} {
		if user, err := u.Token(wrong); user != nil || !errors.Is(err, ErrDenied) {
			t.Errorf("token %q: %v, %v", wrong, user, err)
		}
	}
	u.Set([]User{{Name: "ann", Role: Read, Password: hash(t, "other")}})
	if _, err := u.Login("", "ann", "secret"); err == nil {
		t.Error("the old password is still good")
	}
	if user, err := u.Login("", "ann", "other"); err != nil || user.Role != Read {
		t.Errorf("the new password: %v, %v", user, err)
	}
}

// Clients with wrong passwords do not delay a user who has logged in before. Logins from their
// address are slowed down, but a right password from there still gets its turn.
func TestGuessesDelayNobodyElse(t *testing.T) {
	now := time.Unix(1_800_000_000, 0)
	var delays []time.Duration
	var mu sync.Mutex
	u := New([]User{{Name: "ann", Password: hash(t, "secret")}, {Name: "bob", Password: hash(t, "other")}}, Options{
		Checks: 1, Guesses: 5, Now: func() time.Time { return now },
		Sleep: func(d time.Duration) {
			mu.Lock()
			defer mu.Unlock()
			if d > 0 {
				delays = append(delays, d)
			}
		},
	})
	if _, err := u.Login("192.0.2.1:1", "ann", "secret"); err != nil {
		t.Fatal(err)
	}
	u.checks <- struct{}{} // a check that never ends
	var clients sync.WaitGroup
	errs := make([]error, 50)
	for i := range errs {
		clients.Go(func() { _, errs[i] = u.Login(fmt.Sprintf("192.0.2.9:%d", i), "ann", fmt.Sprint("guess ", i)) })
	}
	if _, err := u.Login("192.0.2.9:7", "ann", "secret"); err != nil {
		t.Errorf("the right password waits for wrong ones: %v", err)
	}
	<-u.checks
	clients.Wait()
	for i, err := range errs {
		if !errors.Is(err, ErrDenied) {
			t.Errorf("guess %d: %v", i, err)
		}
	}
	if len(delays) < 40 || len(delays) > 45 {
		t.Errorf("%d of 50 guesses had to wait", len(delays))
	}
	delays = nil
	if _, err := u.Login("192.0.2.9:1", "bob", "other"); err != nil || len(delays) != 1 || delays[0] != RetryAfter {
		t.Errorf("the first right login from there: %v after %v", err, delays)
	}
	if _, err := u.Login("192.0.2.8:1", "eve", "x"); !errors.Is(err, ErrDenied) || len(delays) != 1 {
		t.Errorf("another address: %v after %v", err, delays)
	}
	now = now.Add(45 * forgetOne)
	if _, err := u.Login("192.0.2.9:1", "eve", "y"); !errors.Is(err, ErrDenied) || len(delays) != 1 {
		t.Errorf("later: %v after %v", err, delays)
	}
}

// Only a limited number of logins can wait for an address that guesses.
func TestFewGuessesWait(t *testing.T) {
	sleeping, wake := make(chan bool), make(chan bool)
	u := New([]User{{Name: "ann", Password: hash(t, "secret")}}, Options{
		Guesses: 1, Now: func() time.Time { return time.Unix(1_800_000_000, 0) },
		Sleep: func(d time.Duration) {
			if d > 0 {
				sleeping <- true
				<-wake
			}
		},
	})
	for i := range 2 {
		_, _ = u.Login("192.0.2.9:1", "ann", fmt.Sprint("first ", i))
	}
	var clients sync.WaitGroup
	for i := range maxWaiting {
		clients.Go(func() { _, _ = u.Login("192.0.2.9:1", "ann", fmt.Sprint("guess ", i)) })
		<-sleeping
	}
	if _, err := u.Login("192.0.2.9:1", "ann", "one more"); !errors.Is(err, ErrSlow) {
		t.Error(err)
	}
	close(wake)
	clients.Wait()
	if n := u.guesses.byHost["192.0.2.9"].waiting; n != 0 {
		t.Errorf("%d still wait", n)
	}
}

// A device may send the same wrong password again and again. It is checked only once and counts as
// one guess.
func TestSameMistakeCountsOnce(t *testing.T) {
	u := New([]User{{Name: "ann", Password: hash(t, "secret")}}, Options{Guesses: 2})
	for range 10 {
		if _, err := u.Login("192.0.2.1:1", "ann", "old"); !errors.Is(err, ErrDenied) {
			t.Fatal(err)
		}
	}
	if _, err := u.Login("192.0.2.1:1", "ann", "secret"); err != nil {
		t.Error(err)
	}
}

// An unknown name takes as long as a wrong password, unless there are no passwords at all.
func TestUnknownUsers(t *testing.T) {
	for _, row := range []struct {
		user    User
		checked bool
	}{
		{User{Name: "ann", Password: hash(t, "secret")}, true},
		{User{Name: "ann", Token: hashed("secret")}, false},
	} {
		u := New([]User{row.user}, Options{})
		for _, name := range []string{"ann", "nobody"} {
			if _, err := u.Login("192.0.2.1:1", name, "x"); !errors.Is(err, ErrDenied) {
				t.Errorf("%s: %v", name, err)
			}
		}
		if checked := u.guesses.wrong("192.0.2.1", time.Now()) == 2; checked != row.checked {
			t.Errorf("%+v: checked %v", row.user, checked)
		}
	}
}

func TestDoors(t *testing.T) {
	rows := []struct {
		user       User
		http, mqtt bool
	}{
		{User{Name: "a"}, false, true}, // a user without any rights
		{User{Name: "a", Role: Read}, true, true},
		{User{Name: "a", Role: Read, Subscribe: Filters{}}, true, false},
		{User{Name: "a", Role: Admin, Publish: Filters{}, Subscribe: Filters{}}, true, false},
		{User{Name: "a", Publish: Filters{"x"}, Subscribe: Filters{}}, false, true},
	}
	for _, row := range rows {
		if u := New([]User{row.user}, Options{}); u.HTTP() != row.http || u.MQTT() != row.mqtt {
			t.Errorf("%+v guards HTTP %v and MQTT %v", row.user, u.HTTP(), u.MQTT())
		}
	}
	if u := New(nil, Options{}); u.HTTP() || u.MQTT() || u.Len() != 0 {
		t.Error("an empty list of users restricts access")
	}
}

func TestHost(t *testing.T) {
	for address, want := range map[string]string{
		"192.0.2.1:80": "192.0.2.1", "192.0.2.1": "192.0.2.1", "[::ffff:192.0.2.1]:80": "192.0.2.1", "[::1]:80": "::1",
		"[2001:db8:1:2:3::4]:80": "2001:db8:1:2::/64", "[fe80::1%eth0]:80": "fe80::/64", "pipe": "pipe",
	} {
		if got := Host(address); got != want {
			t.Errorf("%s is %s, want %s", address, got, want)
		}
	}
}

func TestGuessesAreBounded(t *testing.T) {
	g, now := guesses{free: 1}, time.Unix(1_800_000_000, 0)
	for i := range 2*maxRemembered + 1 {
		g.add(fmt.Sprint(i), now)
	}
	if len(g.byHost) > maxRemembered {
		t.Errorf("%d addresses are remembered", len(g.byHost))
	}
}

// Guesses from many addresses, a few from each, hold up nobody who has not guessed. No login waits
// for ever: its client may have gone, and the node may want to stop.
func TestManyAddressesGuess(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		u := New([]User{{Name: "ann", Password: hash(t, "secret")}}, Options{Checks: 1})
		if _, err := u.Login("192.0.2.9:1", "ann", "first guess"); !errors.Is(err, ErrDenied) {
			t.Fatal(err)
		}
		u.checks <- struct{}{} // somebody who has not guessed has his turn
		began := time.Now()
		if _, err := u.Login("192.0.2.9:1", "ann", "second guess"); !errors.Is(err, ErrDenied) || time.Since(began) > 0 {
			t.Errorf("a guess waits among others: %v after %v", err, time.Since(began))
		}
		u.slow <- struct{}{}
		for _, row := range []struct {
			address string
			want    time.Duration
		}{{"192.0.2.9:1", RetryAfter}, {"192.0.2.8:1", loginPatience}} {
			began := time.Now()
			if _, err := u.Login(row.address, "ann", "secret"); !errors.Is(err, ErrSlow) || time.Since(began) != row.want {
				t.Errorf("%s: %v after %v, want %v", row.address, err, time.Since(began), row.want)
			}
		}
		began = time.Now()
		time.AfterFunc(time.Second, u.Close)
		if _, err := u.Login("192.0.2.7:1", "ann", "secret"); !errors.Is(err, ErrSlow) || time.Since(began) != time.Second {
			t.Errorf("a node cannot stop before a login: %v after %v", err, time.Since(began))
		}
	})
}

// A guess that cannot be right takes the time of bcrypt, but not its CPU.
func TestHopelessGuessesSleep(t *testing.T) {
	long, slept := strings.Repeat("x", 72), false
	u := New([]User{{Name: "ann", Password: hash(t, "a")}, {Name: "bob", Password: hash(t, long)}},
		Options{Sleep: func(time.Duration) { slept = true }})
	for i, row := range []struct {
		name, password string
		ok, sleeps     bool
	}{
		{"ann", "b", false, false},
		{"eve", long, false, true},
		{"ann", "a\x00a", true, false},
		{"ann", "a", true, false},
		{"ann", "c", false, true},
		{"bob", long + "y", true, false},
		{"bob", long, true, false},
	} {
		slept = false
		if _, err := u.Login(fmt.Sprint("192.0.2.", i), row.name, row.password); (err == nil) != row.ok || slept != row.sleeps {
			t.Errorf("%+v: %v, slept %v", row, err, slept)
		}
	}
}
