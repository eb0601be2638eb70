package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/effects/keyring"
	"github.com/requeen/requeen/internal/world/effects/reach"
	"github.com/requeen/requeen/internal/world/engine"
	"github.com/requeen/requeen/internal/world/host"
	"github.com/requeen/requeen/internal/world/privatedir"
)

// Ready fetches the unlock key of an auto-locked swarm and puts the helper on
// the host that will unlock with it.
func (room *Effects) Ready(ctx context.Context, run ports.Run) error {
	if err := repository.CanSign(room.Reach.Repositories[run.Repository]); err != nil {
		return err
	}
	if err := privatedir.CheckSystem(); err != nil && run.ID != "" {
		return err // before a manager is stopped for a copy that can't be checked
	}
	if !run.Autolocked {
		return nil
	}
	if !run.Later {
		if _, _, err := room.Keys.UnlockKey(ctx, run); err != nil {
			return err
		}
	}
	h, err := room.Reach.Host(run.Node)
	if err != nil {
		return err
	}
	if run.ID == "" {
		return nil // no run is launched there
	}
	_, err = h.EnsureHelper(ctx)
	return err
}

// BeginBackup launches the detached run.
func (room *Effects) BeginBackup(ctx context.Context, run ports.Run) error {
	h, err := room.Reach.Host(run.Node)
	if err != nil {
		return err
	}
	b := host.BackupRun{
		ID: run.ID, Cluster: run.Cluster, Backup: run.Backup, Repository: run.Repository,
		SwarmID: run.SwarmID, NodeID: run.NodeID, Token: run.Token, Autolocked: run.Autolocked,
		MachineID: run.Host.MachineID, CertificateSHA256: run.Host.SwarmDir.CertificateSHA256,
		Service: run.Host.Service.Unit, Socket: run.Host.Service.Socket,
		SwarmDir: run.Host.SwarmDir.Path, DownMax: room.Reach.Nodes[run.Node].MaxDockerDowntime, Live: run.Live,
		Confirm: run.Confirm,
	}
	if run.Autolocked {
		if b.UnlockKey, b.NodeKeySHA256, err = room.Keys.UnlockKey(ctx, run); err != nil {
			return err
		}
		if b.SealedKey, err = room.Keys.SealKey(run.Repository, b.UnlockKey); err != nil {
			return err
		}
	}
	return h.BeginBackup(ctx, b)
}

// RunStatus asks the host how far the detached run is.
func (room *Effects) RunStatus(ctx context.Context, node, runID string) (state.HostRun, bool, error) {
	h, err := room.Reach.Host(node)
	if err != nil {
		return state.HostRun{}, false, err
	}
	return h.BackupStatus(ctx, runID)
}

// StartEngine starts the engine of a host, whether a cut run left it stopped or not.
func (room *Effects) StartEngine(ctx context.Context, run ports.Run) error {
	h, err := room.Reach.Host(run.Node)
	if err != nil {
		return err
	}
	start := host.EngineStart{MachineID: run.Host.MachineID, Service: run.Host.Service.Unit,
		Socket: run.Host.Service.Socket, Cluster: run.Cluster, Token: run.Token, Restart: run.Restart, SetAside: run.SetAside, Confirm: run.Confirm}
	if run.ID == "" {
		start.CertificateSHA256, start.SwarmDir = run.Host.SwarmDir.CertificateSHA256, run.Host.SwarmDir.Path
	}
	return h.StartEngine(ctx, start)
}

// Unlock unlocks the node's manager over its engine's API.
func (room *Effects) Unlock(ctx context.Context, run ports.Run) error {
	keys, asked := room.Keys.LaterKeys(ctx, run)
	if len(keys) == 0 {
		return keyring.NoUnlockKey(run.Node, asked)
	}
	guard := host.Guard{Cluster: run.Cluster, Token: run.Token, MachineID: run.Host.MachineID}
	var last error
	for _, key := range keys {
		last = room.Reach.GuardedEngine(ctx, run.Node, guard, func(ctx context.Context, c *engine.Client) error { return c.Unlock(ctx, key) })
		if !errors.Is(last, engine.ErrWrongKey) {
			return last
		}
	}
	return diag.Diagnostic{Severity: diag.Error, Code: diag.ManagerLeftLocked, Node: run.Node,
		Summary: "The unlock key does not open the manager",
		Detail: fmt.Sprintf("The key was rotated while the manager was down, "+
			"or cluster.unlock_key belongs to another swarm: %v.", last),
		Remedy: "docker swarm unlock on that manager with the key that was valid when it was stopped"}
}

// Reachable asks the managers, the node itself last, whether it is a reachable
// manager of the swarm.
func (room *Effects) Reachable(ctx context.Context, node, nodeID string) (bool, string, error) {
	return reachableFor(room.Reach.Managers(node), node, nodeID, func(name string) (nodes []state.SwarmNode, err error) {
		return reach.QueryEngine(ctx, room.Reach, name, reach.EngineCallTimeout, (*engine.Client).Nodes)
	})
}

// reachableFor goes by the first manager that answers and lists the node. One that does not may be in
// another swarm, as where somebody typed docker swarm init on it: the next is asked then. The node's
// own word, which is that of the leader whom it has found, counts where no other of its swarm can be
// asked, as from a schedule on it whose root has no ssh to them: what refuses there is no reason then
// not to wait for it.
func reachableFor(names []string, node, nodeID string, ask func(name string) ([]state.SwarmNode, error)) (bool, string, error) {
	var refusals []error
	without, strangers := "", map[string]bool{} // who does not list the node, and the nodes that they list
	for _, name := range names {
		nodes, err := ask(name)
		if err != nil {
			if name == node && len(refusals) > 0 && without == "" {
				return false, "", fmt.Errorf("%w; and no other manager can be asked: %v", err, errors.Join(refusals...))
			}
			refusals = append(refusals, err)
			continue
		}
		listed := slices.ContainsFunc(nodes, func(n state.SwarmNode) bool { return n.ID == nodeID })
		denied := name == node && slices.ContainsFunc(nodes, func(n state.SwarmNode) bool { return strangers[n.ID] }) // by its own swarm
		if listed && !denied {
			return ReachableIn(nodes, name, node, nodeID)
		}
		without = cmp.Or(without, name)
		for _, n := range nodes {
			strangers[n.ID] = true
		}
	}
	if without != "" {
		return ReachableIn(nil, without, node, nodeID)
	}
	return false, "", errors.Join(refusals...)
}

func ReachableIn(nodes []state.SwarmNode, from, node, nodeID string) (bool, string, error) {
	for _, n := range nodes {
		if n.ID != nodeID {
			continue
		}
		if n.Manages() {
			return true, fmt.Sprintf("%s sees %s as a reachable manager", from, node), nil
		}
		return false, fmt.Sprintf("%s sees %s as %s, with manager status %s", from, node, n.Status, n.Reachability), nil
	}
	return false, fmt.Sprintf("%s does not list node %s", from, nodeID), nil
}

// RemoveRun removes what a run left on a host.
func (room *Effects) RemoveRun(ctx context.Context, node, runID string, token uint64) error {
	return room.Reach.OnHost(node, func(h host.Machine) error { return h.RemoveRun(ctx, runID, token) })
}
