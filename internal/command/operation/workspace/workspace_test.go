package workspace_test

import (
	"io"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/command/operation/workspace"
	"github.com/requeen/requeen/internal/runfiles/journal"
	"github.com/requeen/requeen/internal/runfiles/planfile"
	"github.com/requeen/requeen/internal/testing/workspacetest"
	"github.com/requeen/requeen/internal/world/privatedir"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/schema"
)

func TestMain(m *testing.M) {
	privatedir.RunJanitorIfAsked()
	os.Exit(m.Run())
}

func TestAsOfChoosesRepositories(t *testing.T) {
	for typed, want := range map[string]string{
		"12h":                      "2026-03-10T00:00:00Z none none none",
		"aws=2026-03-09 14:00 UTC": "2026-03-09T14:00:00Z none none none",
		"nas=/#snapshot/a=b":       "none /#snapshot/a=b none none",
		"/snapshot":                "may belong to nas or disk",
		"google=3d":                "No repository can be read",
		"nobody=3d":                `unknown repository "nobody"`,
		"2026-03-12":               "in the future",
		"snapshots/monday":         "neither a time nor an absolute path",
	} {
		s := &workspace.Options{}
		s.AsOf = typed
		s.Now = func() time.Time { return time.Date(2026, 3, 10, 12, 0, 0, 0, time.UTC) }
		s.Err = io.Discard
		all := []schema.Repository{{Name: "aws", URL: "s3://b"}, {Name: "nas", URL: "sftp://nas/b"}, {Name: "disk", URL: "file:///b"}, {Name: "google", URL: "gs://b"}}
		err := s.ResolveAsOf(all)
		have := strings.Join(lists.Map(all, func(r schema.Repository) string { return r.AsOf }), " ")
		if err != nil {
			have = err.Error()
		}
		if !strings.Contains(have, want) {
			t.Errorf("-as-of %s: %s; want %s", typed, have, want)
		}
	}
}

func TestAsOfFollowsThePlan(t *testing.T) {
	restore := &document.Recovery{Rung: document.RungRestore, Backup: "b"}
	for _, test := range []struct {
		typed, want string
		plan        document.Plan
	}{
		{"", "/then", document.Plan{AsOf: "/then", Recovery: restore}},
		{"/then", "/then", document.Plan{Recovery: restore}},
		{"/then", "", document.Plan{Steps: []document.Step{{Kind: document.Verify, Repository: "nas"}}}},
	} {
		s := workspacetest.With(t, &schema.Config{Repositories: []schema.Repository{{Name: "nas", URL: "file:///b"}}})
		s.SwitchRepositoriesToAsOf(test.typed)
		back := s.SwitchRepositoriesToPlansAsOf(&test.plan)
		during := s.Config().Repositories[0].AsOf
		if back(); during != test.want || s.Config().Repositories[0].AsOf != test.typed {
			t.Errorf("with %q the steps read %q, want %q; afterwards %q", test.typed, during, test.want, s.Config().Repositories[0].AsOf)
		}
	}
}

// TestHowLongHostsAreWaitedFor: -timeout is for every host, whatever the configuration says.
func TestHowLongHostsAreWaitedFor(t *testing.T) {
	workspacetest.EnterConfig(t, "\nnode \"w1\" {\n  address = \"10.0.0.21\"\n  role    = \"worker\"\n}\n")
	for flag, want := range map[time.Duration][2]time.Duration{0: {7 * time.Minute, 0}, 10 * time.Minute: {10 * time.Minute, 10 * time.Minute}} {
		s := workspacetest.New(t, io.Discard, io.Discard)
		s.HostTimeoutOverride = flag
		if err := s.LoadConfigOnce(); err != nil {
			t.Fatal(err)
		}
		if have := [2]time.Duration{s.Config().Node("m1").Connection.Timeout, s.Config().Node("w1").Connection.Timeout}; have != want {
			t.Errorf("-timeout=%v: m1 and w1 have %v, want %v", flag, have, want)
		}
	}
}

func TestNamesakesShareNoRun(t *testing.T) {
	s := workspacetest.Open(t, io.Discard, &schema.Config{Cluster: schema.Cluster{Name: "swarm"}})
	raw, digest, err := planfile.Encode(&document.Plan{FormatVersion: document.FormatVersion, Cluster: "swarm", SwarmID: "own", Fingerprint: document.Fingerprint{SwarmID: "replaced"}})
	if err != nil {
		t.Fatal(err)
	}
	j, err := journal.Open(s.JournalDir, "swarm", digest, raw, nil)
	if err != nil {
		t.Fatal(err)
	}
	defer j.Close()
	if err := j.Append(journal.Record{Type: journal.Begin}); err != nil {
		t.Fatal(err)
	}
	for id, want := range map[string]int{"own": 1, "replaced": 1, "": 1, "other": 0} {
		s.Config().Cluster.ID = id
		if runs, err := s.InterruptedRuns(); err != nil || len(runs) != want {
			t.Errorf("the swarm %q has %d runs: %v", id, len(runs), err)
		}
	}
}
