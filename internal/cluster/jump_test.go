package cluster

import (
	"testing"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/schema"
)

func TestAHostBehindAFailingJumpHostIsNotDead(t *testing.T) {
	cfg := &schema.Config{Nodes: []schema.Node{{Name: "m1", Role: schema.RoleManager}}, Recovery: &schema.Recovery{AssumeDead: []string{"m1"}}}
	for code, isDead := range map[string]bool{diag.HostUnreachable: true, diag.JumpHostFails: false} {
		c := Join(cfg, &state.State{Hosts: []state.Host{{Name: "m1", Looked: state.Absent, Problem: &state.Problem{Code: code}}}})
		if n := c.Membership.Node("m1"); IsAssumedDead(c.Declared, n) != isDead || outOfReach(n) != isDead {
			t.Errorf("%s: counts as dead: %v", code, !isDead)
		}
	}
}
