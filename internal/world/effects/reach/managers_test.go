package reach

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/world/engine"
	"github.com/requeen/requeen/internal/world/host"
	"github.com/requeen/requeen/internal/world/host/ssh"
)

// Of the managers that are asked about a node, the node itself is the last.
func TestManagersAskTheNodeItselfLast(t *testing.T) {
	r := New(Options{Nodes: map[string]Node{"m3": {Manager: true}, "m1": {Manager: true}, "m2": {Manager: true}, "w1": {}}})
	if have := r.Managers("m1"); !slices.Equal(have, []string{"m2", "m3", "m1"}) {
		t.Error(have)
	}
	if have := r.Managers("w1"); !slices.Equal(have, []string{"m1", "m2", "m3"}) {
		t.Error(have)
	}
}

// TestEachManager: whoever can't answer is passed over, what no other manager would
// do otherwise is said at once, and that none answered can be told.
func TestEachManager(t *testing.T) {
	refused := errors.New("the swarm refuses it")
	for _, c := range []struct {
		say    []error
		asked  int
		is     error
		absent error
	}{
		{[]error{nil}, 1, nil, nil},
		{[]error{engine.ErrNoLeader, fmt.Errorf("m2: %w", engine.ErrNotManager), nil}, 3, nil, nil},
		{[]error{ssh.ErrUnreachable, nil}, 2, nil, nil},
		{[]error{engine.ErrUndecided, engine.ErrVersionConflict, engine.ErrLocked}, 3, ports.ErrNoManager, nil},
		{[]error{engine.ErrNameInUse, nil}, 2, nil, nil},
		{[]error{refused}, 1, refused, ports.ErrNoManager},
		{[]error{engine.ErrQuorumAtRisk}, 1, engine.ErrQuorumAtRisk, ports.ErrNoManager},
		{[]error{host.ErrToken}, 1, host.ErrToken, ports.ErrNoManager},
		{[]error{host.ErrGuard}, 1, host.ErrGuard, ports.ErrNoManager},
		{[]error{ssh.ErrSlow, ssh.ErrAuth, ssh.ErrHostKeyChanged, ssh.ErrSudo, host.ErrNoRoom, host.ErrIncomplete, ssh.ErrNothingRan, nil}, 8, nil, nil},
		{[]error{ssh.ErrSlow}, 1, ports.ErrNoManager, nil},
		{[]error{ssh.ErrSudo, ssh.ErrAuth}, 2, ssh.ErrSudo, ports.ErrNoManager}, // it says what mends that
		{[]error{ssh.ErrSudo, engine.ErrNoLeader}, 2, ports.ErrNoManager, nil},
	} {
		asked := 0
		s := ports.Shape{Through: make([]ports.Manager, len(c.say))}
		err := EachManager(t.Context(), s, func(ports.Manager) error { asked++; return c.say[asked-1] })
		if asked != c.asked || !errors.Is(err, c.is) || c.absent != nil && errors.Is(err, c.absent) {
			t.Errorf("%v: asked %d, %v", c.say, asked, err)
		}
	}
	if err := EachManager(t.Context(), ports.Shape{}, nil); !errors.Is(err, ports.ErrNoManager) {
		t.Errorf("of none: %v", err)
	}
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	if err := EachManager(ended, ports.Shape{Through: make([]ports.Manager, 1)}, func(ports.Manager) error { return engine.ErrNoLeader }); errors.Is(err, ports.ErrNoManager) {
		t.Errorf("after the end: %v", err)
	}
}
