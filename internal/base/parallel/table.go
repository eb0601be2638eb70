package parallel

import "sync"

// SyncMap is a typed map that is safe for concurrent use. Its zero value is an empty map.
type SyncMap[K comparable, V any] struct{ entries sync.Map }

// Load returns the value for a key, and whether the key is present.
func (t *SyncMap[K, V]) Load(key K) (value V, ok bool) {
	stored, ok := t.entries.Load(key)
	value, _ = stored.(V)
	return value, ok
}

// Get returns the value for a key, or the zero value if the key is absent.
func (t *SyncMap[K, V]) Get(key K) V {
	value, _ := t.Load(key)
	return value
}

// Set stores the value for a key, replacing any previous value.
func (t *SyncMap[K, V]) Set(key K, value V) { t.entries.Store(key, value) }

// LoadAndDelete removes a key, and returns its value, or the zero value if the key was absent.
func (t *SyncMap[K, V]) LoadAndDelete(key K) V {
	stored, _ := t.entries.LoadAndDelete(key)
	value, _ := stored.(V)
	return value
}

// Clear removes all keys.
func (t *SyncMap[K, V]) Clear() { t.entries.Clear() }
