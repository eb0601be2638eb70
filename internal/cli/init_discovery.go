package cli

import (
	"context"
	"fmt"
	"net"
	"path/filepath"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/command/initialize"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/observe"
	"github.com/requeen/requeen/schema"
)

// discoverSwarm collects the input for a new configuration. It observes the manager given by -from, and then every
// node that its swarm or its disk lists. It repeats this until no node is left, because another manager may have a
// quorum or a newer raft log, and list more nodes.
func (a *app) discoverSwarm(ctx context.Context, from schema.Connection, f initFlags) (initialize.Input, error) {
	st, from, err := a.observeWithSudoFallback(ctx, f.name, from)
	if err != nil {
		return initialize.Input{}, err
	}
	first := st.Host(placeholderNodeName)
	in := initialize.Input{Name: f.name, From: from, FromID: initialize.NodeID(first), Repository: f.repository,
		Recipients: f.recipients, Restic: st.Restic,
		Hosts: map[string]state.Host{initialize.NodeID(first): *first}}
	switch {
	case st.Swarm != nil:
		in.Swarm = *st.Swarm
	case initialize.HasManagerStateOnDisk(first):
		in.ForRecovery, in.FromDisks = true, true
		fmt.Fprintf(a.Err, "No swarm answers on %s, so requeen reads the nodes from its disk.\n", f.from)
	default:
		return initialize.Input{}, noSwarmError(f.from, first, st.SwarmProblem)
	}
	if f.identity != "" {
		if in.Identity, err = filepath.Abs(f.identity); err != nil {
			return initialize.Input{}, err
		}
	}
	for {
		guess := initialize.Config(in)
		nodes := slices.DeleteFunc(slices.Clone(guess.Config.Nodes), func(n schema.Node) bool {
			_, isObserved := in.Hosts[guess.IDs[n.Name]]
			return isObserved
		})
		if len(nodes) == 0 {
			return in, nil
		}
		fmt.Fprintf(a.Err, "%s is in a swarm of %d nodes. Checking %s …\n", f.from, len(guess.Config.Nodes),
			words.Count(len(nodes), "other node", "other nodes"))
		look := func(nodes []schema.Node) (*state.State, error) {
			return a.observeUndeclaredNodes(ctx, f.name, nodes, observe.Options{})
		}
		if err := in.Observe(nodes, guess.IDs, look); err != nil {
			return initialize.Input{}, err
		}
	}
}

// placeholderNodeName is the placeholder name of the first host that is observed, whose real node name is not known yet.
const placeholderNodeName = "from"

// observeWithSudoFallback observes one host under the name placeholderNodeName, and tries again with sudo if the user
// is not root. It returns the observation and the connection that produced it.
func (a *app) observeWithSudoFallback(
	ctx context.Context, cluster string, from schema.Connection,
) (*state.State, schema.Connection, error) {
	through := func(c schema.Connection) (*state.State, error) {
		node := schema.Node{Name: placeholderNodeName, Role: schema.RoleManager, Connection: c}
		return a.observeUndeclaredNodes(ctx, cluster, []schema.Node{node}, observe.Options{})
	}
	plain, err := through(from)
	if err != nil {
		return plain, from, err
	}
	if from.Become != "" || !failedForLackOfRoot(plain.Host(placeholderNodeName)) {
		return plain, from, nil
	}
	sudo := from
	sudo.Become = "sudo"
	st, err := through(sudo)
	if err == nil && st.Swarm == nil && plain.Swarm != nil { // the user may use Docker, but not sudo
		return plain, from, nil
	}
	return st, sudo, err
}

// failedForLackOfRoot reports whether a part of a host could not be observed for lack of root access.
func failedForLackOfRoot(h *state.Host) bool {
	return slices.ContainsFunc([]*state.Problem{h.Problem, h.SwarmDir.Problem, h.Engine.Problem},
		func(p *state.Problem) bool { return p != nil && p.Code == diag.NotRoot })
}

// observeUndeclaredNodes connects to nodes that no configuration declares yet, and observes them.
func (a *app) observeUndeclaredNodes(
	ctx context.Context, cluster string, nodes []schema.Node, o observe.Options,
) (*state.State, error) {
	cfg := &schema.Config{Cluster: schema.Cluster{Name: cluster}, Nodes: nodes}
	if key := a.Getenv(initialize.UnlockKeyEnvName); key != "" {
		cfg.Cluster.UnlockKey = schema.NewSecret(key)
	}
	pool, err := a.PrepareConnections(observe.Targets(cfg))
	if err != nil {
		return nil, err
	}
	defer pool.Close()
	o.Now = a.Now
	return observe.Read(ctx, cfg, pool, o)
}

// noSwarmError returns the error for a host given by -from on which neither Docker nor the disk describes a swarm. why
// is the problem that prevented reading the swarm, and may be nil.
func noSwarmError(from string, h *state.Host, why *state.Problem) error {
	d := diag.Diagnostic{Severity: diag.Error, Summary: "No swarm could be read from " + from,
		Remedy: "use another manager in -from. If no manager's disk is left, you need a backup: requeen explain recovery"}
	switch {
	case h.Problem != nil:
		d.Code, d.Detail, d.Remedy = h.Problem.Code, h.Problem.Text, h.Problem.Remedy
	case cluster.LacksDocker(h):
		d.Detail, d.Remedy = "Docker is not installed on that host.", "Install Docker on that host. "+existingSwarmWarning
	case h.SwarmDir.Role == schema.RoleWorker || h.Engine.Active() && !h.Engine.ControlAvailable:
		d.Detail = "That host is a worker, and only managers know the swarm."
		if managers := managerAddressesFromDisk(h); len(managers) > 0 {
			d.Remedy = "use one of its managers in -from: " + strings.Join(managers, ", ")
		}
	case h.SwarmDir.Problem != nil:
		d.Code, d.Detail, d.Remedy = h.SwarmDir.Problem.Code, h.SwarmDir.Problem.Text, h.SwarmDir.Problem.Remedy
	case h.Engine.Problem != nil:
		d.Code, d.Detail = h.Engine.Problem.Code, strings.TrimSuffix(h.Engine.Problem.Text,
			".")+". The host's disk has no manager state"
	case h.Engine.Swarmless():
		d.Detail = "That host is not in a swarm, and its disk has no manager state. " +
			"requeen only needs a single-node swarm: containers and Compose projects keep running unchanged."
		d.Remedy = swarmInitAdvice(h)
	case why != nil:
		d.Code, d.Detail, d.Remedy = why.Code, why.Text, why.Remedy
	default:
		d.Detail = "The host's disk has no manager state."
	}
	d.Detail = strings.TrimSuffix(d.Detail, ".") + ". Nothing was written."
	return d
}

// existingSwarmWarning warns against creating a new swarm on a host that belongs to an existing or lost one.
const existingSwarmWarning = "If this host was in a swarm, or replaces a lost one, do not create a new swarm. " +
	"Use another manager in -from, or a backup (see requeen explain recovery)"

// swarmInitAdvice returns the instructions for turning a standalone Docker host into a single-node swarm.
func swarmInitAdvice(h *state.Host) string {
	liveRestore := "Leave live-restore off: Docker does not support it in a swarm."
	if h.HasLiveRestore() {
		liveRestore = `Docker does not support live-restore in a swarm, ` +
			`so set "live-restore": false in /etc/docker/daemon.json, and run systemctl reload docker.`
	}
	return existingSwarmWarning +
		". Otherwise block the ports that a swarm opens in your firewall: 2377/tcp, 7946/tcp, 7946/udp and 4789/udp. " +
		liveRestore + " Then type this on the host, and run requeen init again:\n$ docker swarm init"
}

// managerAddressesFromDisk returns the sorted addresses, without ports, of the managers that a node has recorded on its disk.
func managerAddressesFromDisk(h *state.Host) (list []string) {
	for _, p := range h.SwarmDir.Managers {
		if address, _, err := net.SplitHostPort(p.Addr); err == nil {
			list = append(list, address)
		}
	}
	slices.Sort(list)
	return list
}
