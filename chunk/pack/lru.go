package pack

import (
	"container/list"
	"sync"
)

// lru is a cache with a limit in bytes. It evicts the least recently used values.
type lru[K comparable, V any] struct {
	limit   int64
	evicted func(K) // called under mu

	mu    sync.Mutex // guards what follows
	byKey map[K]*list.Element
	order list.List // of item, the most recent first
	bytes int64
}

type item[K, V any] struct {
	key   K
	value V
	size  int64
}

func newLRU[K comparable, V any](limit int64, evicted func(K)) *lru[K, V] {
	return &lru[K, V]{limit: limit, evicted: evicted, byKey: map[K]*list.Element{}}
}

func (c *lru[K, V]) get(key K) (value V, ok bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	e, ok := c.byKey[key]
	if ok {
		c.order.MoveToFront(e)
		value = e.Value.(item[K, V]).value
	}
	return value, ok
}

func (c *lru[K, V]) put(key K, value V, size int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.byKey[key] != nil {
		return
	}
	c.byKey[key] = c.order.PushFront(item[K, V]{key, value, size})
	for c.bytes += size; c.bytes > c.limit; {
		c.evict(c.order.Back())
	}
}

func (c *lru[K, V]) evictIf(gone func(K) bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for key, e := range c.byKey {
		if gone(key) {
			c.evict(e)
		}
	}
}

func (c *lru[K, V]) evict(e *list.Element) {
	old := c.order.Remove(e).(item[K, V])
	c.bytes -= old.size
	delete(c.byKey, old.key)
	c.evicted(old.key)
}
