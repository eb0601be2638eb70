package shape

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/engine"
)

func TestInRole(t *testing.T) {
	for _, c := range []struct {
		n    state.SwarmNode
		role string
		want bool
	}{
		{state.SwarmNode{Role: "manager", Reachability: "reachable", Status: "ready"}, "manager", true},
		{state.SwarmNode{Role: "manager", Reachability: "reachable", Leader: true, Status: "unknown"}, "manager", true},
		{state.SwarmNode{Role: "manager", Reachability: "unreachable", Status: "ready"}, "manager", false},
		{state.SwarmNode{Role: "manager", Reachability: "reachable", Status: "down"}, "manager", false},
		{state.SwarmNode{Role: "manager", Status: "ready"}, "manager", false}, // desired, and no member yet
		{state.SwarmNode{Role: "worker", Reachability: "reachable", Status: "ready"}, "manager", false},
		{state.SwarmNode{Role: "worker", Status: "ready"}, "worker", true},
		{state.SwarmNode{Role: "worker", Status: "down"}, "worker", true},
		{state.SwarmNode{Role: "worker", Status: "ready", Reachability: "reachable"}, "worker", false}, // demoted, and a member still
		{state.SwarmNode{Role: "worker", Leader: true}, "worker", false},
		{state.SwarmNode{Role: "manager", Status: "ready"}, "worker", false},
	} {
		if have, seen := inRole(&c.n, ports.Shape{Entry: "n1"}, c.role); have != c.want || !strings.Contains(seen, "node n1") {
			t.Errorf("%+v as a %s: %v, %s", c.n, c.role, have, seen)
		}
	}
}

// TestDemotedLeaderVouchesForNobody: a leader that is demoted lists itself as a worker
// until its engine lets go, and the manager that remains may have no leader after that.
func TestDemotedLeaderVouchesForNobody(t *testing.T) {
	s := ports.Shape{Node: "m2", Entry: "n2", Role: state.RoleWorker, Host: state.Host{Looked: state.Present}}
	s.Host.Engine.Answered = state.Present
	for _, c := range []struct {
		leads bool // the manager that remains does, or has found another leader
		late  bool // its list comes from the one that was demoted
		want  error
	}{{true, false, nil}, {false, false, ports.ErrNoManager}, {false, true, nil}} {
		manages := true
		account := func() (state.Engine, error) {
			had := manages
			manages = false
			return state.Engine{NodeID: "n2", ControlAvailable: had}, nil
		}
		list := func() ([]state.SwarmNode, error) {
			if !manages && !c.leads && !c.late {
				return nil, ports.ErrNoManager
			}
			return []state.SwarmNode{{ID: "n1", Role: "manager", Status: "ready", Reachability: "reachable", Leader: c.leads}, {ID: "n2", Role: "worker", Status: "ready"}}, nil
		}
		if has, _, err := hasRole(s, account, list); has || err != nil {
			t.Errorf("while the engine says that it manages: %v, %v", has, err)
		}
		if has, _, err := hasRole(s, account, list); has != c.leads || !errors.Is(err, c.want) {
			t.Errorf("another leads %v: %v, %v", c.leads, has, err)
		}
	}
}

func TestConverged(t *testing.T) {
	for _, c := range []struct {
		s       engine.Service
		want    bool
		stopped bool
	}{
		{engine.Service{Mark: "other", Update: "completed"}, false, false},
		{engine.Service{Update: "completed"}, false, false},
		{engine.Service{Mark: "m", Update: "completed"}, true, false},
		{engine.Service{Mark: "m", Update: "updating", Replicas: 3, Current: 3}, false, false},
		{engine.Service{Mark: "m", Replicas: 3, Running: 3, Current: 0}, false, false}, // the old ones, before it has begun
		{engine.Service{Mark: "m", Replicas: 3, Running: 3, Current: 3}, true, false},
		{engine.Service{Mark: "m"}, true, false}, // scaled to none
		{engine.Service{Mark: "m", Update: "rollback_started"}, false, false},
		{engine.Service{Mark: "m", Update: "paused", Message: "why"}, false, true},
		{engine.Service{Mark: "m", Update: "rollback_completed", Message: "why"}, false, true},
		{engine.Service{Mark: "m", Update: "rollback_paused", Message: "why"}, false, true},
		{engine.Service{Mark: "m", Update: "a new word", Message: "why"}, false, true},
	} {
		have, _, err := converged(c.s, "m")
		var stopped *ports.UpdateStoppedError
		if have != c.want || errors.As(err, &stopped) != c.stopped || c.stopped && stopped.Text != "why" {
			t.Errorf("%+v: %v, %v", c.s, have, err)
		}
	}
}

// TestUndeliveredKeyIsNoted: the update that makes the key says that it is to be
// delivered, and only where there is a place for it.
func TestUndeliveredKeyIsNoted(t *testing.T) {
	on, off := true, false
	to := ports.KeyTo{Command: "keep"}
	for _, c := range []struct {
		s    ports.Shape
		want map[string]string
	}{
		{ports.Shape{ID: "i", Settings: ports.Settings{Autolock: &on}, KeyTo: to}, map[string]string{state.UnlockKeyLabel: "i delivered"}},
		{ports.Shape{ID: "i", Settings: ports.Settings{Autolock: &on}}, nil},
		{ports.Shape{ID: "i", Settings: ports.Settings{Autolock: &off}, KeyTo: to}, nil},
		{ports.Shape{ID: "i", KeyTo: to}, nil},
	} {
		if have := keyLabel(c.s, state.KeyDelivered); fmt.Sprint(have) != fmt.Sprint(c.want) {
			t.Errorf("%+v: %v", c.s, have)
		}
	}
}
