package initialize_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/command/initialize"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/schema"
)

func TestOtherNodesAreTriedOnTheGivenPortAndOnTheDefault(t *testing.T) {
	const closed = -1
	for _, port := range []int{2222, 0, closed} {
		in := observed()
		in.From.SSH.Port = 2222
		worker := in.Hosts["w1id"]
		delete(in.Hosts, "w1id")
		look := func(nodes []schema.Node) (*state.State, error) {
			if nodes[0].Connection.SSH.Port == port {
				return &state.State{Hosts: []state.Host{worker}}, nil
			}
			return &state.State{Hosts: []state.Host{{Name: "w1", Looked: state.Absent}}}, nil
		}
		guess := initialize.Config(in)
		if err := in.Observe([]schema.Node{node(t, guess, "w1")}, guess.IDs, look); err != nil {
			t.Fatal(err)
		}
		made := initialize.Config(in)
		c := node(t, made, "w1").Connection
		namesPort := slices.ContainsFunc(made.Diagnostics, func(d diag.Diagnostic) bool {
			return strings.Contains(d.Remedy, "ssh -p 2222 root@10.0.0.13.")
		})
		if isClosed := port == closed; c.None != isClosed || namesPort != isClosed || !isClosed && c.SSH.Port != port {
			t.Errorf("sshd on port %d: %+v, %v", port, c, made.Diagnostics)
		}
	}
}
