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

// RunningContainerIDsByName returns the IDs of a node's running containers, grouped by service name, or by container name for
// standalone containers.
func (e *Effects) RunningContainerIDsByName(ctx context.Context, node string) (ids map[string][]string, err error) {
	return reach.QueryEngine(ctx, e.Reach, node, reach.SlowEngineCallTimeout,
		func(c *engine.Client, ctx context.Context) (map[string][]string, error) {
			return c.ContainerIDsByWorkload(ctx, false)
		})
}

// LastLogLines returns the last lines of a service's or container's log on a node, or nil. Of several containers it uses
// the longest log, because the newest task may only just have started.
func (e *Effects) LastLogLines(ctx context.Context, node, name string) (lines []string) {
	_ = e.Reach.OnEngineFor(ctx, node, reach.SlowEngineCallTimeout, func(ctx context.Context, c *engine.Client) error {
		ids, err := c.ContainerIDsByWorkload(ctx, true)
		for _, id := range ids[name] {
			if last, _ := c.LastLogLines(ctx, id, 15); len(last) > len(lines) {
				lines = last
			}
		}
		return err
	})
	return lines
}

// WorkloadsHeldForRowCount returns the names of the workloads that must not start until the rows in the restored
// databases have been counted. It returns nil if there is no database, or if a database depends on another container.
func (s *RestoreSelection) WorkloadsHeldForRowCount() []string {
	servers := lists.Filter(s.WorkloadsToStart, func(w Workload) bool { return w.IsDatabase })
	if len(servers) == 0 || slices.ContainsFunc(servers, func(w Workload) bool { return w.dependsOnOtherContainer }) {
		return nil
	}
	clients := lists.Filter(s.WorkloadsToStart, func(w Workload) bool { return !w.IsDatabase })
	return lists.Map(clients, func(w Workload) string { return w.Name })
}

// BlockServiceStarts keeps the given services from starting in a drill's sandbox, and lets all other services start.
func (e *Effects) BlockServiceStarts(ctx context.Context, sandbox ports.Shape, services []string) error {
	labels := map[string]string{}
	for _, name := range services {
		labels[engine.BlockServiceStartLabelPrefix+name] = "true"
	}
	guard := host.Guard{Cluster: sandbox.Cluster, MachineID: sandbox.Host.MachineID}
	return e.Reach.GuardedEngine(ctx, sandbox.Node, guard, func(ctx context.Context, c *engine.Client) error {
		info, err := c.Info(ctx)
		if err == nil {
			err = c.UpdateNode(ctx, info.NodeID, engine.NodeChange{Labels: labels})
		}
		return err
	})
}

// printSmallFilesScript is a shell script that prints the content of the small files below its arguments, which are
// absolute paths or the names of volumes in a sandbox.
const printSmallFilesScript = `cd /var/lib/docker/volumes && ` +
	`for place; do find "$place" -maxdepth 5 -type f -size -128 -exec cat {} + | head -c 1000000; done`

// FindUpstreamApplications returns the other applications that a workload in a sandbox seems to connect to. It looks
// for their host names in the workload's mounted files, and among the words of the given log lines.
func (e *Effects) FindUpstreamApplications(
	ctx context.Context, node string, c *BackupApplications, workload Workload, log []string,
) []string {
	texts := []string{"//" + strings.NewReplacer(" ", " //", `"`, " //", "'", " //").Replace(strings.Join(log, " "))}
	if h, err := e.Reach.Host(node); err == nil {
		places := lists.Map(lists.Filter(workload.Mounts, isDataMount), func(m state.DataMount) string { return m.Source })
		// after a failure, the log may suffice
		files, _ := h.Output(ctx, ssh.Command{Script: printSmallFilesScript, Args: places})
		texts = append(texts, files)
	}
	return applications.InferApplicationDependencies(
		lists.Map(c.dependencyCandidates, func(peer applications.Workload) applications.Workload {
			if peer.Application == workload.ApplicationName {
				peer.Env = texts
			}
			return peer
		}))[workload.ApplicationName]
}

// RowComparison is the result of comparing the row counts of a restored database with those that the backup recorded.
type RowComparison struct {
	MissingRowsMessage string // describes the missing rows without naming tables; "" if none are missing
	IntactTableCount   int    // the number of recorded tables that were found with their rows
	FoundKeyCount      int    // the number of keys that were found in an in-memory database
}

// CompareRestoredRows counts the rows of the database that runs on a restored source, and compares them with the recorded
// counts. An error means that the database can't be counted, at least not yet.
func (e *Effects) CompareRestoredRows(
	ctx context.Context, node string, held state.BackupData, recorded state.Contents,
) (c RowComparison, err error) {
	h, err := e.Reach.Host(node)
	if err != nil {
		return c, err
	}
	machineID, err := h.Output(ctx, ssh.Command{Script: "cat /etc/machine-id"})
	if err != nil {
		return c, err
	}
	now := held
	now.Node = node
	if held.Kind == state.DataVolume {
		now.Volume = cmp.Or(held.Volume, held.Subject())
	} else {
		now.Path = cmp.Or(held.Path, held.Subject())
	}
	request := ports.DataRequest{Source: now, Host: state.Host{MachineID: words.LastLine(machineID)}}
	now.Contents, err = e.Reach.Sources.CountLiveRows(ctx, request)
	if restored := now.ContentsLike(recorded); restored != nil {
		return compareRows(*restored, recorded), nil
	}
	return c, cmp.Or(err, fmt.Errorf("%s does not run on %s", recorded.Words(), held.ID()))
}

// compareRows compares the row counts of a restored database with the recorded ones. It tolerates writes between the
// copy and the count: sessions and queues are not compared, and a few small tables may have lost their rows. Table
// statistics are not used, because a restore resets them.
func compareRows(restored, recorded state.Contents) (c RowComparison) {
	const fewRows = 100
	find := restored.Index()
	filled := lists.Filter(recorded.List(), func(t state.Table) bool { return t.Rows > 0 && !t.Transient })
	var lost []state.Table
	for _, was := range filled {
		switch now, _ := find(was.Mark); {
		case now.HasLostMost(was):
			lost = append(lost, was)
		case database.KindByName(recorded.Kind).IsInMemory():
			c.FoundKeyCount += int(now.Rows)
		case !now.Unknown:
			c.IntactTableCount++
		}
	}
	hasLostMostTables := len(lost) > max(1, len(filled)/2)
	hasLostLargeTable := len(lost) > 0 && lost[0].Rows > fewRows
	switch {
	case restored.Count == 0 && recorded.Count > 0:
		c.MissingRowsMessage = fmt.Sprintf("%s has no tables, and had %d at the backup", recorded.Words(), recorded.Count)
	case hasLostMostTables || hasLostLargeTable:
		now, _ := find(lost[0].Mark)
		c.MissingRowsMessage = fmt.Sprintf("%s lacks most rows of %s: the largest has %d of %d",
			recorded.Words(), words.Count(len(lost), "table", "tables"), now.Rows, lost[0].Rows)
	}
	return c
}

// ListeningPorts returns the ports on which each running service and standalone container on a node listens.
func (e *Effects) ListeningPorts(ctx context.Context, node string) (state.Listening, error) {
	h, err := e.Reach.Host(node)
	if err != nil {
		return nil, err
	}
	byID, err := h.ListeningPorts(ctx)
	if err != nil {
		return nil, err
	}
	found := state.Listening{}
	return found, e.Reach.OnEngineFor(ctx, node, reach.EngineCallTimeout, func(ctx context.Context, client *engine.Client) error {
		running, err := client.Running(ctx)
		for _, c := range running {
			if c.ServiceName != "" {
				IntersectListeningPorts(found, "service."+c.ServiceName, byID[c.ID])
			} else {
				IntersectListeningPorts(found, state.ContainerIDPrefix+"."+c.Name, byID[c.ID])
			}
		}
		return err
	})
}

// IntersectListeningPorts records the ports on which one container of the named workload listens. If the workload
// already has an entry, only the ports in both lists remain. An empty list changes nothing.
func IntersectListeningPorts(to state.Listening, name string, list []int) {
	if others, isKnown := to[name]; len(list) > 0 {
		to[name] = lists.Filter(list, func(port int) bool { return !isKnown || slices.Contains(others, port) })
	}
}
