package operation

import (
	"io"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/schema"
)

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
		s := &Session{Options: Options{AsOf: typed}}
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
	restore := &plan.Recovery{Rung: plan.RungRestore, Backup: "b"}
	for _, test := range []struct {
		typed, want string
		plan        plan.Plan
	}{
		{"", "/then", plan.Plan{AsOf: "/then", Recovery: restore}},
		{"/then", "/then", plan.Plan{Recovery: restore}},
		{"/then", "", plan.Plan{Steps: []plan.Step{{Kind: plan.Verify, Repository: "nas"}}}},
	} {
		s := &Session{cfg: &schema.Config{Repositories: []schema.Repository{{Name: "nas", URL: "file:///b"}}}}
		s.readAsOf(test.typed)
		back := s.readFor(&test.plan)
		during := s.cfg.Repositories[0].AsOf
		if back(); during != test.want || s.cfg.Repositories[0].AsOf != test.typed {
			t.Errorf("with %q the steps read %q, want %q; afterwards %q", test.typed, during, test.want, s.cfg.Repositories[0].AsOf)
		}
	}
}

func TestOnlyARecoveryAdvisesNewSecrets(t *testing.T) {
	for _, recovery := range []*plan.Recovery{nil, {Rung: plan.RungRestore}} {
		s, out := &Session{}, &strings.Builder{}
		s.Out = out
		if s.adviseNewSecrets(&plan.Plan{Recovery: recovery}); strings.Contains(out.String(), "explain break-in") != (recovery != nil) {
			t.Errorf("%+v: %s", recovery, out)
		}
	}
}
