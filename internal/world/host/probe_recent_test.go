//go:build slow

package host

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/state"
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

func TestRecentProbeHasTheCurrentRecords(t *testing.T) {
	f := liveHost(t)
	readOnly := WithCachedWorkerProbes(t.Context())
	probe := func() state.Host {
		t.Helper()
		if last := f.host.lastProbe.Load(); last != nil {
			last.ended = time.Now() // however slow this machine is
		}
		facts, err := f.host.Probe(readOnly, ProbeOptions{DataRoot: f.path("docker"), Cluster: f.run.Cluster})
		if err != nil || string(facts.StateFile) != "probed" {
			t.Fatalf("the probe reports %q: %v", facts.StateFile, err)
		}
		return facts.Host
	}
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	write(t, f.path("docker/swarm/docker-state.json"), "probed", 0o600)
	probe()
	write(t, f.path("docker/swarm/docker-state.json"), "probed again", 0o600)

	_, err := f.host.RecordRun(readOnly, f.run.Cluster, "first", time.Now())
	must(err)
	if history := probe().History; history == nil || len(history.Runs) != 1 || history.Runs[0].ID != "first" {
		t.Errorf("after a run was recorded, the history is %+v", history)
	}
	must(f.host.WriteStateRecordCopy(readOnly, f.run.Cluster, f.run.MachineID, "record"))
	if got := probe().RecordCopy; got != "record" {
		t.Errorf("the copy of the state record is %q", got)
	}
	must(f.host.BeginBackup(readOnly, f.run))
	if h := probe(); len(h.Runs) != 1 || h.RunToken != f.run.Token {
		t.Errorf("after a backup began, the host has the token %d and the runs %+v", h.RunToken, h.Runs)
	}
	f.idle()
	must(f.host.RemoveRun(readOnly, f.run.ID, f.run.Token))
	if runs := probe().Runs; len(runs) != 0 {
		t.Errorf("after the removal, the host has the runs %+v", runs)
	}
}
