package status_test

import (
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/report/status"
	"github.com/requeen/requeen/internal/rules/verdict"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/plantest"
)

func TestAContainerThatWaitsForExcludedDataIsOneProblem(t *testing.T) {
	const site = "directory./srv/site"
	for name, c := range map[string]struct {
		age            time.Duration
		hasLaterBackup bool
		path           string
	}{
		"before a backup":         {age: 2 * time.Hour, path: state.PathMissing},
		"after a backup":          {age: 2 * time.Hour, path: state.PathMissing, hasLaterBackup: true},
		"after days":              {age: 72 * time.Hour, path: state.PathMissing, hasLaterBackup: true},
		"with an empty directory": {age: 2 * time.Hour, path: state.PathEmpty, hasLaterBackup: true},
	} {
		t.Run(name, func(t *testing.T) {
			g := plantest.Of(name, "", func(st *state.State) {
				for i := range st.Hosts {
					st.Hosts[i].Storage = &state.Storage{Paths: []state.LocalPath{{Path: "/srv/site", Kind: c.path}}}
				}
				backup := func(age time.Duration, isMissing bool) state.Backup {
					b := plantest.WithFound(st, age, site+" m1")
					web := plantest.HeldContainer("site-web-1", "m1", []state.DataMount{{Type: state.MountBind, Source: "/srv/site"}})
					web.Application, web.Missing = "site", isMissing
					b.Containers = []state.BackupContainer{web}
					b.Data[0].Application, b.Data[0].Containers, b.Data[0].Missing = "site", []string{web.Name}, isMissing
					return b
				}
				b := backup(c.age, false)
				if plantest.Keep(st, b); c.hasLaterBackup {
					plantest.Keep(st, backup(time.Hour, true), b)
				}
				parts := []string{b.Containers[0].ID(), site}
				st.Swarm.Restores = []state.RestoreRecord{
					{ID: "20250309T020000Z-aaaaaa", Backup: b.ID, Repository: "local", Sources: parts, Gone: parts, Excluded: parts},
				}
			}).With(plantest.Ruled(3, plantest.AllRungs, ""))
			g.Config = strings.Replace(g.Config, "  swarm {", "  applications {}\n  swarm {", 1)
			in := plantest.Given(t, g)
			r, err := status.Judge(status.Input{Config: in.Config, State: in.State, Now: in.Now, Thresholds: status.Defaults()})
			if err != nil {
				t.Fatal(err)
			}
			if len(r.Protection) != 1 || r.Protection[0].Name != "site" || r.Protection[0].State != verdict.AtRisk {
				t.Errorf("applications: %+v", r.Protection)
			}
			about := lists.Filter(r.Findings, func(f status.Finding) bool { return strings.Contains(f.Text, "site") })
			if len(about) != 1 || about[0].Code != diag.ExcludedDataMissing {
				t.Errorf("findings: %+v", about)
			}
			// A backup that dropped the source, or marked it as unused, would report it as abandoned.
			joined := cluster.Join(in.Config, in.State)
			s := lists.Find(joined.Sources.All, func(s *cluster.Source) bool { return s.ID() == site })
			if s == nil || joined.Workloads.IsUnused(s) || joined.Sources.ReadObstacle(s).Code == "" {
				t.Errorf("the next backup would not list the source as missing: %+v", s)
			}
		})
	}
}
