package cluster

import "sync"

// memo remembers results that follow from a cluster's configuration and observation, which do not change after Join.
// The zero value is ready to use, and is safe for concurrent use.
type memo[K comparable, V any] struct {
	mu     sync.Mutex
	values map[K]V
}

// get returns the value for a key, and computes it at the first call. compute must not use the same memo.
func (m *memo[K, V]) get(key K, compute func() V) V {
	m.mu.Lock()
	defer m.mu.Unlock()
	value, isKnown := m.values[key]
	if !isKnown {
		if m.values == nil {
			m.values = map[K]V{}
		}
		value = compute()
		m.values[key] = value
	}
	return value
}
