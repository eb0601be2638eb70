package engine

import (
	"context"
	"encoding/json"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/docker/docker/api/types/filters"
	"github.com/docker/docker/api/types/network"
	"github.com/docker/docker/api/types/swarm"

	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/keepalive"
)

// swarmNetworks lists the networks of swarm scope. While the swarm has no leader an engine
// leaves them out and says nothing of it, so a list that fails then is asked for before and
// after.
func (c *Client) swarmNetworks(ctx context.Context) ([]network.Summary, error) {
	var list []network.Summary
	ofSwarm := network.ListOptions{Filters: filters.NewArgs(filters.Arg("scope", "swarm"))}
	err := keepalive.Pipeline(ctx, c.hasLeader, callInto(&list, c, "list networks", c.api.NetworkList, ofSwarm), c.hasLeader)
	return list, err
}

// noService is a name that no service has.
const noService = "requeen-asks-for-networks"

// stillThere leaves out the networks that the swarm has no more, and the asked manager has until their last container is
// gone, or for good after a crash: an engine lists both alike. It is asked to update a service that does not exist,
// which changes nothing, and says first which network it does not find.
func (c *Client) stillThere(ctx context.Context, list []network.Inspect) ([]network.Inspect, error) {
	for len(list) > 0 {
		var spec swarm.ServiceSpec
		for _, n := range list {
			spec.TaskTemplate.Networks = append(spec.TaskTemplate.Networks, swarm.NetworkAttachmentConfig{Target: n.ID})
		}
		text, err := json.Marshal(spec)
		if err != nil {
			return nil, err
		}
		said := c.do(ctx, "look for networks", func(ctx context.Context) error {
			_, err := c.ask(ctx, http.MethodPost, "/services/"+noService+"/update", url.Values{"version": {"0"}}, text)
			return err
		})
		gone := slices.IndexFunc(list, func(n network.Inspect) bool {
			return said != nil && strings.Contains(said.Error(), "network "+n.ID+" not found")
		})
		if gone < 0 {
			return list, ctx.Err()
		}
		list = slices.Delete(list, gone, gone+1)
	}
	return list, nil
}

// ownNetworks notes with the asked manager's node the networks that it has for itself alone: the swarm can have none
// of such a name, and some of its own are made after one of these.
func (c *Client) ownNetworks(ctx context.Context, list []state.Spec) error {
	info, err := c.Info(ctx)
	if err != nil {
		return err
	}
	own, err := callWith(ctx, c, "list networks", c.api.NetworkList, network.ListOptions{Filters: filters.NewArgs(filters.Arg("scope", "local"))})
	for i := range list {
		for _, n := range own {
			if list[i].Kind == "node" && list[i].ID == info.NodeID && n.Scope == "local" {
				list[i].Networks = append(list[i].Networks, n.Name)
			}
		}
	}
	return err
}

// hasLeader asks for a config that is not there, which takes a leader and hardly any time.
func (c *Client) hasLeader(ctx context.Context) error {
	_, err := callWith(ctx, c, "list networks", c.api.ConfigList, swarm.ConfigListOptions{Filters: filters.NewArgs(filters.Arg("id", "none"))})
	return err
}
