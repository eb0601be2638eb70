package ssh

import (
	"context"
	"slices"
	"strings"
	"sync"
)

// wantedShells is how many shells stay open on a host, for commands that run side by side.
const wantedShells = 3

// spareShells holds the shells on a master that no command uses. They only save time: a command that finds none gets a
// session of its own, which also explains any failure.
type spareShells struct {
	mu     sync.Mutex
	shells []*rootShell
	// lent counts the shells whose commands will give them back.
	lent int
	// isOff is set once a shell has failed to open, or the host has refused a session.
	isOff bool
}

// tryStartInShell starts a command in a spare shell. It returns nil if the command has not run.
func (h *Host) tryStartInShell(ctx context.Context, m *master, c Command) *Session {
	hasNUL := strings.ContainsRune(c.Script+strings.Join(c.Args, ""), 0) // a shell would drop it silently
	if m == nil || !c.Root || c.IsBulk || hasNUL {
		return nil
	}
	spare := &m.spare
	sh := spare.take()
	if sh == nil {
		h.openSpareShells(m, wantedShells)
		return nil
	}
	select {
	case <-sh.ready:
	case <-sh.session.ended:
		spare.turnOff()
		return nil
	case <-ctx.Done():
		spare.put(sh)
		return nil
	}
	isLent := !hasStreamedInput(c)
	if isLent {
		spare.addLent(1)
	}
	s := sh.run(ctx, c, func() { spare.put(sh) })
	go func() {
		h.openSpareShells(m, wantedShells)
		if <-s.ended; isLent {
			spare.addLent(-1)
		}
	}()
	return s
}

// openSpareShells opens shells up to a number, as far as the host's limit of sessions allows.
func (h *Host) openSpareShells(m *master, wanted int) {
	spare := &m.spare
	spare.mu.Lock()
	defer spare.mu.Unlock()
	for !spare.isOff && len(spare.shells)+spare.lent < wanted && len(spare.shells)+len(h.slots) < cap(h.slots) {
		sh, err := h.openShell(m)
		if spare.isOff = err != nil; spare.isOff {
			return
		}
		spare.shells = append(spare.shells, sh)
		go func() {
			select {
			case <-sh.ready:
			case <-sh.session.ended:
				spare.turnOff()
			}
		}()
	}
}

// take returns a shell, if possible one that is ready, or nil.
func (s *spareShells) take() *rootShell {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.shells = slices.DeleteFunc(s.shells, func(sh *rootShell) bool { return isClosed(sh.session.ended) })
	if len(s.shells) == 0 {
		return nil
	}
	at := max(0, slices.IndexFunc(s.shells, func(sh *rootShell) bool { return isClosed(sh.ready) }))
	sh := s.shells[at]
	s.shells = slices.Delete(s.shells, at, at+1)
	return sh
}

func (s *spareShells) put(sh *rootShell) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.isOff {
		sh.kill()
	} else {
		s.shells = append(s.shells, sh)
	}
}

func (s *spareShells) addLent(n int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.lent += n
}

// turnOff ends the spare shells, and opens no more.
func (s *spareShells) turnOff() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, sh := range s.shells {
		sh.kill()
	}
	s.shells, s.isOff = nil, true
}

func isClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}
