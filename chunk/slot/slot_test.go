package slot

import (
	"context"
	"errors"
	"math/rand/v2"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
)

func as(t *testing.T, user string) context.Context {
	ctx, _ := new(Quota).Join(t.Context(), user)
	return ctx
}

func take(t *testing.T, s *Slots, user string) int {
	ticket, err := s.Take(as(t, user))
	if err != nil {
		t.Error(err)
	}
	return ticket
}

// Users take turns, however many of one user's requests came first.
func TestUsersTakeTurns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := New(1)
		first, reserve := take(t, s, "x"), take(t, s, "y")
		var order strings.Builder
		for _, user := range strings.Split("aaaabbc", "") {
			go func() {
				defer s.Free(take(t, s, user))
				order.WriteString(user)
			}()
			synctest.Wait()
		}
		s.Free(first)
		synctest.Wait()
		if order.String() != "abcabaa" {
			t.Errorf("the order is %s", &order)
		}
		if s.Free(reserve); s.Taken() != 0 || len(s.waiting)+len(s.turns)+len(s.held) > 0 {
			t.Errorf("left over: %+v", s)
		}
	})
}

func TestReserveIsForUsersWithoutASlot(t *testing.T) {
	s := New(2)
	got := ""
	for _, user := range strings.Split("aaabbcd", "") {
		ctx, cancel := context.WithCancel(as(t, user))
		cancel()
		if _, err := s.Take(ctx); err == nil {
			got += user
		}
	}
	if got != "aabc" {
		t.Errorf("%s got a slot, want aabc", got)
	}
}

func TestTakeEndsWithItsContext(t *testing.T) {
	s := New(1)
	gone, cancel := context.WithCancel(t.Context())
	cancel()
	ticket, err := s.Take(gone)
	if err != nil {
		t.Errorf("a free slot: %v", err)
	}
	if _, err := s.Take(gone); !errors.Is(err, context.Canceled) {
		t.Errorf("no slot is free: %v", err)
	}
	s.Free(ticket)
	if s.Taken() != 0 || len(s.waiting)+len(s.turns) > 0 {
		t.Errorf("left over: %+v", s)
	}
}

// No slot is lost or given twice when some give up.
func TestSlotsAmongCancels(t *testing.T) {
	const size = 3
	s := New(size)
	var at atomic.Int32
	var work sync.WaitGroup
	for i := range 2000 {
		work.Go(func() {
			ctx, cancel := context.WithCancel(as(t, strings.Repeat("u", i%5)))
			defer cancel()
			if rand.IntN(2) == 0 {
				go cancel()
			}
			ticket, err := s.Take(ctx)
			if err != nil {
				return
			}
			if n := at.Add(1); n > 2*size {
				t.Errorf("%d have a slot", n)
			}
			at.Add(-1)
			s.Free(ticket)
		})
	}
	work.Wait()
	if s.Taken() != 0 || len(s.waiting)+len(s.turns) > 0 {
		t.Errorf("left over: %+v", s)
	}
}
