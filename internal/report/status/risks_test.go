package status_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/report/status"
	"github.com/requeen/requeen/internal/state"
)

func TestRisksOfASwarmThatWorks(t *testing.T) {
	root := func(name string, bytes, inodes int64) func(*status.Input) {
		return func(in *status.Input) {
			d := &host(in, name).SwarmDir
			d.RootFreeBytes, d.RootTotalBytes, d.RootFreeInodes, d.RootTotalInodes = bytes, 1<<40, inodes, 1<<20
		}
	}
	worker := func(change func(*state.SwarmNode)) func(*status.Input) {
		return func(in *status.Input) { change(&in.State.Swarm.Nodes[3]) }
	}
	for name, c := range map[string]struct {
		change    func(*status.Input)
		condition cluster.ConditionName
		verdict   status.Verdict
		says      string
	}{
		"room":                 {root("m1", 1<<35, 1<<19), cluster.Healthy, status.Fine, ""},
		"little room":          {root("m1", 1<<29, 1<<19), cluster.Healthy, status.Attention, "free in Docker's data root"},
		"a full data root":     {root("m1", 0, 1<<19), cluster.Degraded, status.Attention, "free in Docker's data root"},
		"no inodes":            {root("m1", 1<<35, 0), cluster.Degraded, status.Attention, "inodes free"},
		"a worker's data root": {root("w1", 0, 1<<19), cluster.Healthy, status.Attention, "w1 has only"},
		"live-restore":         {func(in *status.Input) { host(in, "m2").Service.LiveRestore = true }, cluster.Degraded, status.Attention, "configured with live-restore"},
		"a clone":              {worker(func(n *state.SwarmNode) { n.Hostname = "copy" }), cluster.Healthy, status.Attention, "under the hostname copy"},
		"a clone or NAT":       {worker(func(n *state.SwarmNode) { n.Addr = "10.0.0.99" }), cluster.Healthy, status.Fine, "sees w1 at 10.0.0.99"},
		"a rotation waits": {func(in *status.Input) {
			in.State.Swarm.RootRotating = true
			worker(func(n *state.SwarmNode) { n.Status, n.OldCertificate = "down", true })(in)
		}, cluster.Healthy, status.Attention, "is waiting for w1"},
	} {
		t.Run(name, func(t *testing.T) {
			r := judged(t, "fresh", c.change)
			isSaid := c.says == "" || slices.ContainsFunc(r.Findings, func(f status.Finding) bool { return strings.Contains(f.Text, c.says) })
			if r.Condition.Name != c.condition || r.Verdict != c.verdict || !isSaid {
				t.Errorf("%s and %s, want %s, %s and %q: %+v", r.Condition.Name, r.Verdict, c.condition, c.verdict, c.says, r.Findings)
			}
		})
	}
	if n := judged(t, "fresh", root("m1", 7, 1<<19)).Nodes[0]; n.DiskFree != 7 || n.DiskTotal != 1<<40 {
		t.Errorf("the table shows %d of %d, not the fuller file system", n.DiskFree, n.DiskTotal)
	}
}
