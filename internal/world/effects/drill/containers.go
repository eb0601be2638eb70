package drill

import (
	"context"
	"slices"
	"strings"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/application/applications"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/effects/reach"
	"github.com/requeen/requeen/internal/world/engine"
	"github.com/requeen/requeen/internal/world/host"
	"github.com/requeen/requeen/internal/world/host/ssh"
)

// RunningContainers returns the IDs of a node's running containers, by the name of their service or their own.
func (room *Room) RunningContainers(ctx context.Context, node string) (ids map[string][]string, err error) {
	return reach.FromEngine(ctx, room.Reach, node, reach.ForceTimeout, func(c *engine.Client, ctx context.Context) (map[string][]string, error) {
		return c.WorkloadContainers(ctx, false)
	})
}

// LastLines returns the end of the longest log of a service or container, or nil. Its newest task may have only begun.
func (room *Room) LastLines(ctx context.Context, node, name string) (lines []string) {
	_ = room.Reach.OnEngineFor(ctx, node, reach.ForceTimeout, func(ctx context.Context, c *engine.Client) error {
		ids, err := c.WorkloadContainers(ctx, true)
		for _, id := range ids[name] {
			if last, _ := c.LastLines(ctx, id, 15); len(last) > len(lines) {
				lines = last
			}
		}
		return err
	})
	return lines
}

// Clients returns the names of the workloads that wait until the database servers are counted.
func (s *DrillSubject) Clients() []string {
	servers := lists.Filter(s.Workloads, func(w DrillWorkload) bool { return w.IsDatabase })
	if len(servers) == 0 || slices.ContainsFunc(servers, func(w DrillWorkload) bool { return w.needsContainer }) {
		return nil
	}
	return lists.Map(lists.Filter(s.Workloads, func(w DrillWorkload) bool { return !w.IsDatabase }), func(w DrillWorkload) string { return w.Name })
}

// HoldServices keeps exactly these services of a sandbox from starting.
func (room *Room) HoldServices(ctx context.Context, sandbox ports.Shape, services []string) error {
	labels := map[string]string{}
	for _, name := range services {
		labels[engine.HoldLabel+name] = "true"
	}
	return room.Reach.GuardedEngine(ctx, sandbox.Node, host.Guard{Cluster: sandbox.Cluster, MachineID: sandbox.Host.MachineID}, func(ctx context.Context, c *engine.Client) error {
		info, err := c.Info(ctx)
		if err == nil {
			err = c.UpdateNode(ctx, info.NodeID, engine.NodeChange{Labels: labels})
		}
		return err
	})
}

// smallFilesScript prints the small files in directories, and in the volumes of a sandbox.
const smallFilesScript = `cd /var/lib/docker/volumes && for place; do find "$place" -maxdepth 5 -type f -size -128 -exec cat {} + | head -c 1000000; done`

// Upstreams returns the applications that a workload in a sandbox names as hosts: in its mounted files,
// or by any word of some lines of its log.
func (room *Room) Upstreams(ctx context.Context, node string, c *DrillContents, of DrillWorkload, log []string) []string {
	texts := []string{"//" + strings.NewReplacer(" ", " //", `"`, " //", "'", " //").Replace(strings.Join(log, " "))}
	if h, err := room.Reach.Host(node); err == nil {
		places := lists.Map(lists.Filter(of.Mounts, isDataMount), func(m state.DataMount) string { return m.Source })
		files, _ := h.Output(ctx, ssh.Command{Script: smallFilesScript, Args: places}) // the log may be enough
		texts = append(texts, files)
	}
	return applications.Dependencies(lists.Map(c.peers, func(peer applications.Workload) applications.Workload {
		if peer.Application == of.Owner {
			peer.Env = texts
		}
		return peer
	}))[of.Owner]
}
