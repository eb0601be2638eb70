package cli

import (
	"context"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/adopt"
	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/host"
	"github.com/requeen/requeen/internal/observe"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/words"
	"github.com/requeen/requeen/schema"
)

// survey observes the manager of -from, and then every node that its swarm or its disk names. Another
// manager may answer for the swarm or have a further log, and name more nodes.
func (a *app) survey(ctx context.Context, from schema.Connection, f initFlags) (adopt.Input, error) {
	const name = "from"
	st, err := a.look(ctx, f.name, []schema.Node{{Name: name, Role: schema.RoleManager, Connection: from}}, observe.Options{})
	if err != nil {
		return adopt.Input{}, err
	}
	first := st.Host(name)
	in := adopt.Input{Name: f.name, From: from, FromID: adopt.NodeID(first), Repository: f.repository, Recipients: f.recipients, Restic: st.Restic,
		Hosts: map[string]state.Host{adopt.NodeID(first): *first}}
	switch {
	case st.Swarm != nil:
		in.Swarm = *st.Swarm
	case adopt.HasManagerState(first):
		in.ForRecovery, in.FromDisks = true, true
		fmt.Fprintf(a.Err, "No swarm answers on %s, so requeen reads the nodes from its disk.\n", f.from)
	default:
		return adopt.Input{}, noSwarm(f.from, first, st.SwarmProblem)
	}
	if f.identity != "" {
		if in.Identity, err = filepath.Abs(f.identity); err != nil {
			return adopt.Input{}, err
		}
	}
	for {
		guess := adopt.Config(in)
		nodes := slices.DeleteFunc(slices.Clone(guess.Config.Nodes), func(n schema.Node) bool {
			_, isObserved := in.Hosts[guess.IDs[n.Name]]
			return isObserved
		})
		if len(nodes) == 0 {
			return in, nil
		}
		fmt.Fprintf(a.Err, "%s is in a swarm of %d nodes. Checking %s …\n", f.from, len(guess.Config.Nodes), words.Count(len(nodes), "other node", "other nodes"))
		others, err := a.look(ctx, f.name, nodes, observe.Options{})
		if err != nil {
			return adopt.Input{}, err
		}
		in.Add(others, guess.IDs)
	}
}

// look observes nodes that no configuration declares yet.
func (a *app) look(ctx context.Context, cluster string, nodes []schema.Node, o observe.Options) (*state.State, error) {
	cfg := &schema.Config{Cluster: schema.Cluster{Name: cluster}, Nodes: nodes}
	if key := os.Getenv(adopt.UnlockKeyVariable); key != "" {
		cfg.Cluster.UnlockKey = schema.NewSecret(key)
	}
	pool, err := host.NewPool(observe.Targets(cfg), host.Options{SSHConfig: os.Getenv("RQ_SSH_CONFIG"), Helper: os.Getenv("RQ_HELPER"), Restic: os.Getenv("RQ_RESTIC")})
	if err != nil {
		return nil, err
	}
	defer pool.Close()
	o.Now = a.Now
	return observe.Read(ctx, cfg, pool, o)
}

// noSwarm says why neither the engine nor the disk of -from describes a swarm.
func noSwarm(from string, h *state.Host, why *state.Problem) error {
	d := diag.Diagnostic{Severity: diag.Error, Summary: "No swarm could be read from " + from,
		Remedy: "use another manager in -from. If no manager's disk is left, you need a backup: requeen explain recovery"}
	switch {
	case h.Problem != nil:
		d.Code, d.Detail, d.Remedy = h.Problem.Code, h.Problem.Text, h.Problem.Remedy
	case h.SwarmDir.Role == schema.RoleWorker || h.Engine.Active() && !h.Engine.ControlAvailable:
		d.Detail = "It is a worker, and only managers know the swarm."
		if managers := managerAddresses(h); len(managers) > 0 {
			d.Remedy = "use one of its managers in -from: " + strings.Join(managers, ", ")
		}
	case h.SwarmDir.Problem != nil:
		d.Code, d.Detail, d.Remedy = h.SwarmDir.Problem.Code, h.SwarmDir.Problem.Text, h.SwarmDir.Problem.Remedy
	case h.Engine.Problem != nil:
		d.Code, d.Detail = h.Engine.Problem.Code, strings.TrimSuffix(h.Engine.Problem.Text, ".")+". Its disk has no state of a manager"
	case h.Engine.Swarmless():
		d.Detail = "Docker there is not in a swarm, and its disk has no state of a manager."
	case why != nil:
		d.Code, d.Detail, d.Remedy = why.Code, why.Text, why.Remedy
	default:
		d.Detail = "Its disk has no state of a manager."
	}
	d.Detail = strings.TrimSuffix(d.Detail, ".") + ". Nothing was written."
	return d
}

// managerAddresses are those of the managers that a node knew last.
func managerAddresses(h *state.Host) (list []string) {
	for _, p := range h.SwarmDir.Managers {
		if address, _, err := net.SplitHostPort(p.Addr); err == nil {
			list = append(list, address)
		}
	}
	slices.Sort(list)
	return list
}
