package engine

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/docker/docker/api/types/swarm"
	"github.com/docker/docker/api/types/system"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/swarmobjects"
)

// Info is the engine's account of itself. It answers on managers without a
// quorum and on locked ones too, and its LocalNodeState is not to be trusted
// alone: it can stay "error" on a working manager.
func (c *Client) Info(ctx context.Context) (state.Engine, error) {
	info, err := call(ctx, c, "info", c.api.Info)
	if err != nil {
		return state.Engine{}, err
	}
	return engineOf(info), nil
}

// IsActiveWorker reports whether a ping, which costs the daemon far less than Info, shows an active worker of a swarm.
// It reports false for engines before Docker 23, whose ping has no swarm status.
func (c *Client) IsActiveWorker(ctx context.Context) (bool, error) {
	ping, err := call(ctx, c, "ping", c.api.Ping)
	status := ping.SwarmStatus
	return status != nil && status.NodeState == swarm.LocalNodeStateActive && !status.ControlAvailable, err
}

func engineOf(info system.Info) state.Engine {
	e := state.Engine{
		Answered:         state.Present,
		Version:          info.ServerVersion,
		DataRoot:         info.DockerRootDir,
		LocalNodeState:   string(info.Swarm.LocalNodeState),
		ControlAvailable: info.Swarm.ControlAvailable,
		NodeID:           info.Swarm.NodeID,
		NodeAddr:         info.Swarm.NodeAddr,
		SwarmError:       oneLine(info.Swarm.Error),
		LiveRestore:      info.LiveRestoreEnabled,
		Containers:       info.ContainersRunning,
		Description:      swarmobjects.NodeDescriptionFromEngineInfo(&info),
	}
	e.ContainerdImages = slices.Contains(info.DriverStatus, [2]string{"driver-type", "io.containerd.snapshotter.v1"})
	e.AddressPools = strings.Join(lists.Map(info.DefaultAddressPools, func(p system.NetworkAddressPool) string {
		return fmt.Sprintf(`{"base": %q, "size": %d}`, p.Base, p.Size)
	}), ", ")
	if info.Swarm.Cluster != nil {
		e.ClusterID = info.Swarm.Cluster.ID
	}
	return e
}
