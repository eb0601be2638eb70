package engine

import (
	"context"
	"slices"

	"github.com/docker/docker/api/types/swarm"

	"github.com/requeen/requeen/internal/state"
)

// Nodes is the swarm's list of nodes alone, sorted by ID, without their running
// tasks: what a wait asks for, over and over.
func (c *Client) Nodes(ctx context.Context) ([]state.SwarmNode, error) {
	if shared := sharedReadsOf(ctx); shared != nil {
		return slices.Clone(shared.nodes), nil
	}
	nodes, err := callWith(ctx, c, "list nodes", c.api.NodeList, swarm.NodeListOptions{})
	if err != nil {
		return nil, err
	}
	var s state.Swarm
	describeNodes(&s, nodes, swarm.TLSInfo{})
	return s.Nodes, nil
}
