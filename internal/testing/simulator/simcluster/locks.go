package simcluster

import (
	"encoding/json"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/repository/layout"
	"github.com/requeen/requeen/internal/state"
)

// HeldLocks describes the locks that would make a command wait: in repositories, and in swarms that answer.
func (c *Cluster) HeldLocks() []string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return lists.SortedUnique(slices.Concat(c.storage.heldLocks(), c.heldSwarmLocks()))
}

func (s *storage) heldLocks() []string {
	// Of one number's objects, the release marker sorts last.
	last := map[string]string{}
	for _, key := range slices.Sorted(maps.Keys(s.objects)) {
		if dir := path.Dir(key); path.Base(dir) == layout.LockDir && !strings.HasSuffix(key, ".heartbeat") {
			last[dir] = key
		}
	}
	return lists.Filter(slices.Collect(maps.Values(last)), func(key string) bool { return strings.HasSuffix(key, ".json") })
}

func (c *Cluster) heldSwarmLocks() (held []string) {
	for _, m := range c.hosts {
		s, err := m.managedSwarm()
		if err != nil || !m.isEngineUp {
			continue
		}
		var lock struct {
			Number uint64
			Nonce  string
		}
		if json.Unmarshal([]byte(s.record().Spec.Annotations.Labels[state.LockLabel]), &lock) == nil && lock.Nonce != "" {
			held = append(held, fmt.Sprintf("the cluster lock %d", lock.Number))
		}
	}
	return held
}
