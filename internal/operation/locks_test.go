package operation

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/schema"
)

// locksMemory gives locks, and remembers which were taken and given back.
type locksMemory struct {
	refuses map[string]error // by repository, "" for the cluster's
	held    []string
}

type memoryLock struct {
	of     *locksMemory
	name   string
	number uint64
}

func (l *locksMemory) take(name string, above uint64) (*memoryLock, error) {
	if err := l.refuses[name]; err != nil {
		return nil, err
	}
	l.held = append(l.held, name)
	return &memoryLock{l, name, above + 1}, nil
}

func (l *locksMemory) LockCluster(_ context.Context, r apply.LockRequest) (apply.ClusterLock, error) {
	lock, err := l.take("", r.Above)
	if err != nil {
		return nil, err
	}
	return lock, nil
}

func (l *locksMemory) Lock(_ context.Context, name, _ string, above uint64) (apply.Lock, error) {
	lock, err := l.take(name, above)
	if err != nil {
		return nil, err
	}
	return lock, nil
}

func (m *memoryLock) Number() uint64              { return m.number }
func (m *memoryLock) Lost() <-chan struct{}       { return nil }
func (m *memoryLock) Check(context.Context) error { return nil }
func (m *memoryLock) Leave()                      {}
func (m *memoryLock) Raise(_ context.Context, n uint64) error {
	m.number = max(m.number, n)
	return nil
}
func (m *memoryLock) Release(context.Context) error {
	m.of.held = slices.DeleteFunc(m.of.held, func(name string) bool { return name == m.name })
	return nil
}

// TestLockAll: a command that lets engines go or removes what recoveries left waits for any
// run that is at work, also where no repository can hold a lock.
func TestLockAll(t *testing.T) {
	s := &Session{cfg: &schema.Config{}}
	answers := &state.State{Swarm: &state.Swarm{ID: "sw"}, Hosts: []state.Host{{Name: "m1", RunToken: 7}}}
	silent := &state.State{Hosts: answers.Hosts}
	held, away := &apply.HeldError{Lock: state.Lock{Number: 12, Owner: "op@laptop"}}, errors.New("it is not mounted")
	heldNAS := *held
	heldNAS.Repository = "nas"
	for name, tt := range map[string]struct {
		st      *state.State
		refuses map[string]error
		held    []string // with goesOn
		err     error
	}{
		"all":                           {answers, nil, []string{"", "nas"}, nil},
		"another run holds the swarm's": {answers, map[string]error{"": held, "nas": apply.ErrNoRepositoryLock}, nil, held},
		"the repository is away":        {answers, map[string]error{"nas": away}, []string{""}, nil},
		"no manager answers":            {silent, nil, []string{"nas"}, nil},
		"another run holds nas":         {silent, map[string]error{"nas": &heldNAS}, nil, &heldNAS},
	} {
		l := &locksMemory{refuses: tt.refuses}
		token, release, err := s.lockAll(t.Context(), l, tt.st, "abandon", []string{"nas"}, func(string, error) bool { return true })
		if !errors.Is(err, tt.err) || !slices.Equal(l.held, tt.held) || err == nil && token < 8 {
			t.Errorf("%s: token %d, held %q, %v", name, token, l.held, err)
		}
		if release(); len(l.held) > 0 {
			t.Errorf("%s: %q are not given back", name, l.held)
		}
	}
	if text := keptOut(held, "Nothing was changed", "wait until it ends").Error(); !strings.Contains(text, "requeen force-unlock 12") {
		t.Errorf("the remedy can't be typed: %s", text)
	}
}
