package journal

import "sort"

// trim forgets the messages that nobody waits for. When too many are left, sessions lose their
// oldest ones.
func (j *Journal) trim() {
	for most := j.o.SessionBytes; ; most /= 2 {
		for s := range j.behind() {
			j.shorten(s, most)
		}
		for q := range j.busy {
			j.clean(q)
		}
		if j.bytes < j.o.KeptBytes || most == 0 {
			break
		}
	}
	j.due = min(j.bytes+j.bytes/2+trimBytes, j.o.KeptBytes)
}

// Tidy forgets the messages that nobody waits for. It is worth a call a second.
func (j *Journal) Tidy() {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.trim()
}

// behind returns the sessions that messages may wait for.
func (j *Journal) behind() map[*Subscriber]struct{} {
	all := map[*Subscriber]struct{}{}
	for q := range j.busy {
		for s := range q.readers {
			all[s] = struct{}{}
		}
	}
	return all
}

// backlog returns how many messages behind a post wait for a session, and their bytes.
func (s *Subscriber) backlog(seq uint64) (n int, bytes int64) {
	for _, q := range s.queues {
		m, size := s.backlogIn(q, seq)
		n, bytes = n+m, bytes+size
	}
	return n, bytes
}

// backlogIn is backlog for one queue.
func (s *Subscriber) backlogIn(q *queue, seq uint64) (n int, bytes int64) {
	sub := q.readers[s]
	from := max(seq, sub.Since)
	if s.reader != nil {
		n, bytes = behind(q.live, max(from, s.came))
	}
	if s.reader != nil || sub.Qos > 0 {
		m, size := behind(q.kept, from)
		n, bytes = n+m, bytes+size
	}
	return n, bytes
}

// shorten drops the oldest messages of a session that has more than so many bytes. A client that is
// there is cut off: it reads too slowly.
func (j *Journal) shorten(s *Subscriber, most int64) {
	from := s.done()
	before, bytes := s.backlog(from)
	if bytes <= most {
		return
	}
	from += uint64(sort.Search(int(j.last-from), func(i int) bool {
		_, bytes := s.backlog(from + uint64(i))
		return bytes <= most-most/8
	}))
	// Without flights, the file needs no update. A restart shortens the session again.
	for len(s.flights) > 0 && s.flights[0].seq <= from {
		s.land()
		j.save(s, false)
	}
	s.read = max(s.read, from)
	left, _ := s.backlog(from)
	j.o.Lost(s.ClientID, before-left)
	if s.reader != nil {
		s.reader.Cut()
	}
}

// clean takes out of a queue what none of its readers needs.
func (j *Journal) clean(q *queue) {
	kept, live := q.done(j.last)
	q.kept, q.live = j.drop(q.kept, kept), j.drop(q.live, live)
	if len(q.kept)+len(q.live) == 0 {
		delete(j.busy, q)
	}
}

// drop takes the posts up to one out of a list.
func (j *Journal) drop(list []entry, seq uint64) []entry {
	n := after(list, seq)
	for _, e := range list[:n] {
		if e.places--; e.places > 0 {
			continue
		}
		j.bytes -= e.Post.bytes()
		if r := e.record; r != nil {
			if r.live--; r.live == 0 {
				j.file.Set(r.key, nil, false)
			}
		}
	}
	switch {
	case n == len(list):
		return nil
	case n > len(list)/2:
		return append([]entry(nil), list[n:]...)
	}
	clear(list[:n])
	return list[n:]
}
