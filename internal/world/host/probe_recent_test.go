//go:build slow

package host

import (
	"context"
	"strings"
	"testing"
	"time"
)

func TestRecentProbeIsReusedOnlyWhereAllowed(t *testing.T) {
	f := newFakeHost(t)
	recent := WithCachedProbes(t.Context())
	expect := func(ctx context.Context, onDisk, want string) {
		t.Helper()
		write(t, f.path("docker/swarm/docker-state.json"), onDisk, 0o600)
		facts, err := f.host.Probe(ctx, ProbeOptions{DataRoot: f.path("docker"), Cluster: "prod"})
		if err != nil || string(facts.StateFile) != want {
			t.Errorf("with %q on the disk, the probe reports %q: %v", onDisk, facts.StateFile, err)
		}
	}
	expect(recent, "first", "first")
	expect(recent, "second", "first")
	expect(t.Context(), "not allowed", "not allowed")
	last := f.host.lastProbe.Load()
	last.ended = last.ended.Add(-maxCachedProbeAge)
	last.text = strings.ReplaceAll(last.text, "has_raft=1\n", "")
	expect(WithCachedWorkerProbes(t.Context()), "a worker's", "not allowed")
	last.text = strings.Replace(last.text, "\nend=", "\nhas_raft=1\nend=", 1)
	expect(WithCachedWorkerProbes(t.Context()), "a manager's", "a manager's")
	last = f.host.lastProbe.Load()
	last.ended = last.ended.Add(-maxCachedProbeAge)
	expect(recent, "too old", "too old")
	if err := f.host.RemoveRun(recent, f.run.ID, 1); err != nil {
		t.Fatal(err)
	}
	expect(recent, "after a removal", "after a removal")
}

func TestARecordedRunUpdatesTheRecentProbe(t *testing.T) {
	f := newFakeHost(t)
	recent, options := WithCachedProbes(t.Context()), ProbeOptions{DataRoot: f.path("docker"), Cluster: "prod"}
	write(t, f.path("docker/swarm/docker-state.json"), "probed", 0o600)
	if _, err := f.host.Probe(recent, options); err != nil {
		t.Fatal(err)
	}
	write(t, f.path("docker/swarm/docker-state.json"), "probed again", 0o600)
	for _, c := range []struct{ cluster, stateFile string }{{"prod", "probed"}, {"other", "probed again"}} {
		if _, err := f.host.RecordRun(recent, c.cluster, "of-"+c.cluster, time.Now()); err != nil {
			t.Fatal(err)
		}
		if last := f.host.lastProbe.Load(); last != nil {
			last.ended = time.Now() // however slow this machine is
		}
		facts, err := f.host.Probe(recent, options)
		if err != nil || string(facts.StateFile) != c.stateFile {
			t.Fatalf("after a run of %s, the probe reports %q: %v", c.cluster, facts.StateFile, err)
		}
		if history := facts.Host.History; history == nil || len(history.Runs) != 1 || history.Runs[0].ID != "of-prod" {
			t.Errorf("after a run of %s, the history is %+v", c.cluster, history)
		}
	}
}
