package locking

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/fixture"
	"github.com/requeen/requeen/internal/testing/workspacetest"
	"github.com/requeen/requeen/schema"
)

// TestLockAll: a command that lets engines go or removes what recoveries left waits for any
// run that is at work, also where no repository can hold a lock.
func TestLockAll(t *testing.T) {
	s := workspacetest.With(t, &schema.Config{})
	answers := &state.State{Swarm: &state.Swarm{ID: "sw"}, Hosts: []state.Host{{Name: "m1", RunToken: 7}}}
	silent := &state.State{Hosts: answers.Hosts}
	held, away := &ports.HeldError{Lock: state.Lock{Number: 12, Owner: "op@laptop"}}, errors.New("it is not mounted")
	heldNAS := *held
	heldNAS.Repository = "nas"
	for name, tt := range map[string]struct {
		st      *state.State
		refuses map[string]error
		held    []string // with MaySkipFailedRepository
		err     error
	}{
		"all":                           {answers, nil, []string{"", "nas"}, nil},
		"another run holds the swarm's": {answers, map[string]error{"": held, "nas": ports.ErrNoRepositoryLock}, nil, held},
		"the repository is away":        {answers, map[string]error{"nas": away}, []string{""}, nil},
		"no manager answers":            {silent, nil, []string{"nas"}, nil},
		"another run holds nas":         {silent, map[string]error{"nas": &heldNAS}, nil, &heldNAS},
	} {
		l := &fixture.LocksMemory{Refuses: tt.refuses}
		token, release, err := LockClusterAndRepositories(t.Context(), s, l, tt.st,
			Request{RunDescription: "abandon", Repositories: []string{"nas"}, MaySkipFailedRepository: func(string, error) bool { return true }})
		if !errors.Is(err, tt.err) || !slices.Equal(l.Held, tt.held) || err == nil && token < 8 {
			t.Errorf("%s: token %d, held %q, %v", name, token, l.Held, err)
		}
		if release(); len(l.Held) > 0 {
			t.Errorf("%s: %q are not given back", name, l.Held)
		}
	}
	if text := ExplainLockHeldError(held, "Nothing was changed", "wait until it ends").Error(); !strings.Contains(text, "requeen force-unlock 12") {
		t.Errorf("the remedy can't be typed: %s", text)
	}
}
