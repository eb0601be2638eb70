package drill

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/application/applications"
	"github.com/requeen/requeen/internal/application/database"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/effects/reach"
	"github.com/requeen/requeen/internal/world/engine"
	"github.com/requeen/requeen/internal/world/host"
	"github.com/requeen/requeen/internal/world/host/ssh"
)

// RunningContainers returns the IDs of a node's running containers, by the name of their service or their own.
func (room *Effects) RunningContainers(ctx context.Context, node string) (ids map[string][]string, err error) {
	return reach.FromEngine(ctx, room.Reach, node, reach.ForceTimeout, func(c *engine.Client, ctx context.Context) (map[string][]string, error) {
		return c.WorkloadContainers(ctx, false)
	})
}

// LastLines returns the end of the longest log of a service or container, or nil. Its newest task may have only begun.
func (room *Effects) LastLines(ctx context.Context, node, name string) (lines []string) {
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
func (room *Effects) HoldServices(ctx context.Context, sandbox ports.Shape, services []string) error {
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
func (room *Effects) Upstreams(ctx context.Context, node string, c *DrillContents, of DrillWorkload, log []string) []string {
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

// Comparison is the result of counting a restored database.
type Comparison struct {
	Lack         string // names no table, and is "" where all is there
	Tables, Keys int    // of the backup's record, that were found
}

// CheckContents counts a database that runs on a restored source. An error means that this is not possible, or not yet.
func (room *Effects) CheckContents(ctx context.Context, node string, held state.BackupData, recorded state.Contents) (c Comparison, err error) {
	h, err := room.Reach.Host(node)
	if err != nil {
		return c, err
	}
	machineID, err := h.Output(ctx, ssh.Command{Script: "cat /etc/machine-id"})
	if err != nil {
		return c, err
	}
	now := held
	if now.Node = node; held.Kind == state.DataVolume {
		now.Volume = cmp.Or(held.Volume, held.Subject())
	} else {
		now.Path = cmp.Or(held.Path, held.Subject())
	}
	now.Contents, err = room.Reach.Sources.CountRunning(ctx, ports.DataRequest{Source: now, Host: state.Host{MachineID: words.LastLine(machineID)}})
	if restored := now.ContentsLike(recorded); restored != nil {
		return compareRows(*restored, recorded), nil
	}
	return c, cmp.Or(err, fmt.Errorf("%s does not run on %s", recorded.Words(), held.ID()))
}

// compareRows allows for the writes between a copy and its count: sessions and queues are not compared, and a few small
// tables may have lost their rows. Statistics have no part in it, since a restore resets them.
func compareRows(restored, recorded state.Contents) (c Comparison) {
	const fewRows = 100
	find := restored.Index()
	filled := lists.Filter(recorded.List(), func(t state.Table) bool { return t.Rows > 0 && !t.Transient })
	var lost []state.Table
	for _, was := range filled {
		switch now, _ := find(was.Mark); {
		case now.HasLostMost(was):
			lost = append(lost, was)
		case database.Named(recorded.Kind).IsInMemory():
			c.Keys += int(now.Rows)
		case !now.Unknown:
			c.Tables++
		}
	}
	switch isMost := len(lost) > max(1, len(filled)/2); {
	case restored.Count == 0 && recorded.Count > 0:
		c.Lack = fmt.Sprintf("%s has no tables, and had %d at the backup", recorded.Words(), recorded.Count)
	case isMost || len(lost) > 0 && lost[0].Rows > fewRows:
		now, _ := find(lost[0].Mark)
		c.Lack = fmt.Sprintf("%s lacks most rows of %s: the largest has %d of %d", recorded.Words(), words.Count(len(lost), "table", "tables"), now.Rows, lost[0].Rows)
	}
	return c
}

// Listening returns the ports of the services and containers that run on a node.
func (room *Effects) Listening(ctx context.Context, node string) (state.Listening, error) {
	h, err := room.Reach.Host(node)
	if err != nil {
		return nil, err
	}
	byID, err := h.ListeningPorts(ctx)
	if err != nil {
		return nil, err
	}
	found := state.Listening{}
	return found, room.Reach.OnEngineFor(ctx, node, reach.CallTimeout, func(ctx context.Context, e *engine.Client) error {
		running, err := e.Running(ctx)
		for _, c := range running {
			if c.ServiceName != "" {
				AddPorts(found, "service."+c.ServiceName, byID[c.ID])
			} else {
				AddPorts(found, state.ContainerPart+"."+c.Name, byID[c.ID])
			}
		}
		return err
	})
}

// AddPorts keeps the ports that all listening containers of one name have.
func AddPorts(to state.Listening, name string, list []int) {
	if others, isKnown := to[name]; len(list) > 0 {
		to[name] = lists.Filter(list, func(port int) bool { return !isKnown || slices.Contains(others, port) })
	}
}
