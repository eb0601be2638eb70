package recovery

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/effects/reach"
	"github.com/requeen/requeen/internal/world/engine"
)

// TestJoinsAt: what joins in a recovery listens where the configuration says, also on a new
// disk, which has nothing of the old swarm.
func TestJoinsAt(t *testing.T) {
	had := state.SwarmDir{ListenAddr: "10.0.0.2:2377", DataPathAddr: "10.5.0.2"}
	declared := reach.Options{ListenAddr: "eth1:2377", DataPathAddr: "eth2"}
	for _, c := range []struct {
		o    reach.Options
		had  state.SwarmDir
		want engine.JoinRequest
	}{
		{declared, state.SwarmDir{}, engine.JoinRequest{ListenAddr: "eth1:2377", DataPathAddr: "eth2"}},
		{declared, had, engine.JoinRequest{ListenAddr: "eth1:2377", DataPathAddr: "eth2"}},
		{reach.Options{}, had, engine.JoinRequest{ListenAddr: "10.0.0.2:2377", DataPathAddr: "10.5.0.2"}},
		{reach.Options{}, state.SwarmDir{}, engine.JoinRequest{}},
	} {
		if d := cmp.Diff(c.want, joinsAt(c.o, c.had)); d != "" {
			t.Errorf("%+v, %+v: %s", c.o, c.had, d)
		}
	}
}

// nodeRoles is a manager that tells of one node.
type nodeRoles struct {
	node  state.SwarmNode
	runs  bool // its engine does, so that it becomes a member as soon as it may
	asked []string
}

func (r *nodeRoles) Nodes(context.Context) ([]state.SwarmNode, error) {
	return []state.SwarmNode{r.node}, nil
}

func (r *nodeRoles) UpdateNode(_ context.Context, _ string, c engine.NodeChange) error {
	r.asked = append(r.asked, *c.Role)
	r.node.Role, r.node.Reachability = *c.Role, ""
	if r.runs && r.node.Role == state.RoleManager {
		r.node.Reachability = "reachable"
	}
	return nil
}

// TestReadmitted: who is dead leaves the raft membership before it joins again, also as a new
// node, for it would count for the quorum for good. Who works is left alone.
func TestReadmitted(t *testing.T) {
	was := stoppedSeen
	stoppedSeen = 100 * time.Millisecond
	t.Cleanup(func() { stoppedSeen = was })
	for name, c := range map[string]struct {
		role, reachability string
		runs, anew         bool
		want               string
	}{
		"dead":                         {state.RoleManager, "unreachable", false, false, "worker manager"},
		"dead, and joins as a new one": {state.RoleManager, "unreachable", false, true, "worker"},
		"cut after the demotion":       {state.RoleWorker, "", false, false, "manager"},
		"no member":                    {state.RoleManager, "", false, false, ""},
		"works":                        {state.RoleManager, "reachable", true, false, ""},
		"its engine comes up":          {state.RoleManager, "unreachable", true, false, "worker manager"},
	} {
		t.Run(name, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
			defer cancel()
			r := &nodeRoles{node: state.SwarmNode{ID: "n2", Role: c.role, Reachability: c.reachability}, runs: c.runs}
			if err := readmitted(ctx, r, ports.Operation{Node: "m2", NodeID: "n2", Role: state.RoleManager, Keep: !c.anew}); err != nil {
				t.Error(err)
			}
			if asked := strings.Join(r.asked, " "); asked != c.want {
				t.Errorf("asked for %q, want %q", asked, c.want)
			}
		})
	}
}
