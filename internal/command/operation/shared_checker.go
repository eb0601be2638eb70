package operation

import (
	"fmt"
	"sync"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/report/advice"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/schema"
)

// checkerCache holds the advice.Checker of a session's last verdict, so that the next one does not plan the same
// restores again.
type checkerCache struct {
	mu   sync.Mutex
	key  checkerKey
	last *advice.Checker
}

// checkerKey identifies the input of a verdict.
type checkerKey struct {
	config            *schema.Config
	seen, inventoried *state.State
	// added describes what the session has learned since those observations.
	added string
}

// checkerKey must be called with s.storages.mu held.
func (s *Session) checkerKey(made []state.Backup) checkerKey {
	ids := lists.Map(made, func(b state.Backup) string { return b.ID })
	return checkerKey{s.cfg, s.seen, s.inventoried, fmt.Sprint(ids, s.givenUp(), s.storages.findings)}
}

// shared returns the cached checker for a key, and otherwise stores and returns the fresh one. The cache may be nil.
func (c *checkerCache) shared(key checkerKey, fresh *advice.Checker) *advice.Checker {
	if c == nil {
		return fresh
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.last == nil || c.key != key {
		c.key, c.last = key, fresh
	}
	return c.last
}
