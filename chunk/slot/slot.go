package slot

import (
	"context"
	"slices"
	"sync"
)

// Slots is a number of slots. As many again are in reserve for users who have none. So a user's
// first piece of work does not wait for the long work of another user.
type Slots struct {
	size int

	mu      sync.Mutex            // guards what follows
	holders map[int]string        // users, by the tickets of the slots that are taken
	held    map[string]int        // number of slots, by user
	last    int                   // ticket
	waiting map[string][]chan int // by user; a channel gets a ticket
	turns   []string              // users that wait, in the order of their turns
}

// New returns n free slots.
func New(n int) *Slots {
	return &Slots{size: n, holders: map[int]string{}, held: map[string]int{}, waiting: map[string][]chan int{}}
}

// Size returns the number of slots, without the reserve.
func (s *Slots) Size() int { return s.size }

// Taken returns how many slots are taken.
func (s *Slots) Taken() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.holders)
}

// Take takes a slot and returns the ticket for Free. A ticket is never 0. If no slot is free, Take
// waits until ctx ends, and then returns the error of ctx.
func (s *Slots) Take(ctx context.Context) (ticket int, err error) {
	user := User(ctx)
	s.mu.Lock()
	if s.fits(user) {
		defer s.mu.Unlock()
		return s.give(user), nil
	}
	mine := make(chan int, 1)
	if len(s.waiting[user]) == 0 {
		s.turns = append(s.turns, user)
	}
	s.waiting[user] = append(s.waiting[user], mine)
	s.mu.Unlock()
	select {
	case ticket = <-mine:
		return ticket, nil
	case <-ctx.Done():
		if !s.leave(user, mine) {
			s.Free(<-mine)
		}
		return 0, ctx.Err()
	}
}

// fits reports whether a slot is free for the user. The caller holds mu.
func (s *Slots) fits(user string) bool {
	return len(s.holders) < s.size || len(s.holders) < 2*s.size && s.held[user] == 0
}

// give gives the user a slot. The caller holds mu.
func (s *Slots) give(user string) (ticket int) {
	s.last = max(s.last+1, 1) // it wraps on machines with 32 bits
	s.holders[s.last] = user
	s.held[user]++
	return s.last
}

// leave takes a channel out of the queue. It returns false if the channel has got a ticket.
func (s *Slots) leave(user string, mine chan int) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	i := slices.Index(s.waiting[user], mine)
	if i >= 0 {
		s.keep(user, slices.Delete(s.waiting[user], i, i+1))
	}
	return i >= 0
}

// keep sets the queue of a user. The caller holds mu.
func (s *Slots) keep(user string, queue []chan int) {
	if s.waiting[user] = queue; len(queue) == 0 {
		delete(s.waiting, user)
		s.turns = slices.DeleteFunc(s.turns, func(one string) bool { return one == user })
	}
}

// Free frees a slot. The next user gets it, and then waits behind all others.
func (s *Slots) Free(ticket int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	user := s.holders[ticket]
	delete(s.holders, ticket)
	if s.held[user]--; s.held[user] == 0 {
		delete(s.held, user)
	}
	for i := slices.IndexFunc(s.turns, s.fits); i >= 0; i = slices.IndexFunc(s.turns, s.fits) {
		next := s.turns[i]
		s.turns = append(slices.Delete(s.turns, i, i+1), next)
		s.waiting[next][0] <- s.give(next)
		s.keep(next, s.waiting[next][1:])
	}
}
