package restore_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/plantest"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/document"
)

// withApplications returns the input of a case whose backup block has applications.
func withApplications(t *testing.T, g plantest.Golden) plan.Input {
	t.Helper()
	g.Config = strings.Replace(g.Config, "  swarm {", "  applications {}\n  swarm {", 1)
	return plantest.Given(t, g)
}

func TestAContainerWaitsForItsExcludedData(t *testing.T) {
	const media = "volume.media"
	for name, c := range map[string]struct {
		only, accepted       []string
		restore              string
		isStillWaiting, lost bool
	}{
		"a plain apply leaves it": {isStillWaiting: true},
		"its data is restored":    {restore: "latest", only: []string{media}},
		"its data is given up":    {accepted: []string{media}, lost: true},
	} {
		t.Run(name, func(t *testing.T) {
			in := withApplications(t, plantest.Of(name, "", func(st *state.State) {
				for i := range st.Hosts {
					st.Hosts[i].Storage = &state.Storage{}
				}
				b := plantest.WithFound(st, 2*time.Hour, media+" m1")
				b.Containers = []state.BackupContainer{plantest.HeldContainer("album", "m1", volumeMount("media"))}
				plantest.Keep(st, plantest.WithFound(st, time.Hour), b) // the newer backup has neither
				parts := []string{b.Containers[0].ID(), media}
				st.Swarm.Restores = []state.RestoreRecord{
					{ID: "20250309T020000Z-aaaaaa", Backup: b.ID, Repository: "local", Sources: parts, Gone: parts, Excluded: parts},
				}
			}).With(plantest.Ruled(3, plantest.AllRungs, "")))
			in.Restore, in.Only, in.AcceptedLosses = c.restore, c.only, c.accepted
			p, err := plan.Build(in)
			if err != nil {
				t.Fatal(err)
			}
			isWaiting := slices.ContainsFunc(p.Unmet, func(u cluster.Unmet) bool { return u.Code == diag.ExcludedDataMissing })
			restores := slices.ContainsFunc(p.Steps, func(s document.Step) bool { return s.Kind == document.RestoreVolume })
			creates := slices.ContainsFunc(p.Steps, func(s document.Step) bool { return s.Kind == document.RestoreContainers })
			if isWaiting != c.isStillWaiting || creates == c.isStillWaiting || restores != (c.restore != "") {
				t.Errorf("%s; %s", plantest.StepsOf(p), plantest.UnmetText(p))
			}
			if slices.Contains(p.GivenUp, media) != c.lost {
				t.Errorf("the plan gives up %v", p.GivenUp)
			}
		})
	}
}

func TestTheApprovalOfALossCreatesOnlyAMissingLocalDirectory(t *testing.T) {
	const site = "directory./srv/site"
	for name, c := range map[string]struct {
		path             string
		isFile, isShared bool
		created          string
	}{
		"a missing directory": {path: state.PathMissing, created: "/srv 1000:1000,/srv/site 0:0"},
		"an empty directory":  {path: state.PathEmpty},
		"a file":              {path: state.PathMissing, isFile: true},
		"a network share":     {path: state.PathMissing, isShared: true},
	} {
		t.Run(name, func(t *testing.T) {
			in := withApplications(t, plantest.Of(name, "", func(st *state.State) {
				for i := range st.Hosts {
					st.Hosts[i].Storage = &state.Storage{Paths: []state.LocalPath{{Path: "/srv/site", Kind: c.path}}}
				}
				b := plantest.WithFound(st, time.Hour, site+" m1")
				b.Data[0].File, b.Data[0].Shared = c.isFile, c.isShared
				b.Data[0].Layout = &state.Layout{Real: "/srv/site", Parents: []state.Parent{{Path: "/srv", Owner: "1000:1000", Mode: "750"}}}
				mounts := []state.DataMount{{Type: state.MountBind, Source: "/srv/site"}}
				b.Containers = []state.BackupContainer{plantest.HeldContainer("site", "m1", mounts)}
				plantest.Keep(st, b)
				parts := []string{b.Containers[0].ID(), site}
				st.Swarm.Restores = []state.RestoreRecord{
					{ID: "20250309T020000Z-aaaaaa", Backup: b.ID, Repository: "local", Sources: parts, Gone: parts, Excluded: parts},
				}
			}).With(plantest.Ruled(3, plantest.AllRungs, "")))
			in.AcceptedLosses = []string{site}
			p, err := plan.Build(in)
			if err != nil {
				t.Fatal(err)
			}
			step := lists.Find(p.Steps, func(s document.Step) bool { return s.Kind == document.MakeMounts })
			created := lists.Map(step.Excluded, func(e state.ExcludedPath) string { return e.Path + " " + e.Owner })
			start := lists.Find(p.Steps, func(s document.Step) bool { return s.Kind == document.RestoreContainers })
			if strings.Join(created, ",") != c.created || start.ID <= step.ID {
				t.Errorf("creates %v: %s; %s", created, plantest.StepsOf(p), plantest.UnmetText(p))
			}
			if !slices.ContainsFunc(p.Hazards, func(h document.Hazard) bool { return h.Code == diag.DataLeftBehind }) {
				t.Errorf("the plan does not say that the data is given up: %+v", p.Hazards)
			}
		})
	}
}

func TestNoTaskMustReturnToARestoredVolumeWithoutFiles(t *testing.T) {
	for files, want := range map[int64]int{1: 0, 5: 1} { // the first entry is the volume's own directory
		p := plantest.Protected(t, plantest.ReplacedWorker(func(st *state.State) {
			b := plantest.WithFound(st, time.Hour, "volume.pg w1")
			b.Data[0].Files = files
			plantest.Keep(st, b)
		}), "")
		wait := lists.Find(p.Steps, func(s document.Step) bool { return s.Await != nil }).Await
		if wait == nil || len(wait.Volumes) != want {
			t.Errorf("with %d entries, the plan waits for %+v", files, wait)
		}
	}
}

// A dump is older than the commits in the stored WAL of its server's files, so it replaces them only on request.
func TestADumpWaitsWithItsServersExcludedFiles(t *testing.T) {
	const files, dump = "volume.shop_1", "database.orders"
	for name, c := range map[string]struct {
		isWaiting, isRecovery   bool
		only, exclude, accepted []string
		restored                string
		waits                   bool
	}{
		"a recovery":              {isRecovery: true, exclude: []string{files}, waits: true},
		"a recovery, approved":    {isRecovery: true, exclude: []string{files}, accepted: []string{files}, restored: dump},
		"a replacement":           {exclude: []string{files}, waits: true},
		"a replacement, approved": {exclude: []string{files}, accepted: []string{files}, restored: dump},
		"a later apply":           {isWaiting: true, waits: true},
		"a later approval":        {isWaiting: true, accepted: []string{files}, restored: dump},
		"the files later":         {isWaiting: true, only: []string{files}, restored: files},
		"the dump alone later":    {isWaiting: true, only: []string{dump}},
		"the dump later, approved": {
			isWaiting: true, only: []string{dump}, exclude: []string{files}, accepted: []string{files}, restored: dump,
		},
	} {
		t.Run(name, func(t *testing.T) {
			edit := func(st *state.State) {
				b := plantest.WithFound(st, time.Hour, files+" w1")
				b.Data[0].Databases = []state.Database{{Kind: state.PostgreSQL, Name: "shop_db", Method: state.ByBaseBackup}}
				holdOrders(st, &b)
				db := plantest.DbService()
				db.Name, db.Stack, db.Mounts[0].Source = "shop_db", "shop", "shop_1"
				st.Swarm.Applications = []state.Application{db}
				for i := range st.Hosts {
					st.Hosts[i].Storage = &state.Storage{}
				}
				switch {
				case c.isRecovery:
					b.Opening = &state.Opening{Store: &state.Store{Applications: st.Swarm.Applications}}
					plantest.Lost(st)
					for _, name := range []string{"m1", "m2", "m3"} {
						plantest.Wiped(st, name)
					}
				case c.isWaiting:
					st.Swarm.Applications[0].Replicas, st.Swarm.Applications[0].Tasks = 0, nil
					r := state.RestoreRecord{ID: "20250309T020000Z-aaaaaa", Backup: b.ID, Repository: "local",
						Sources: []string{files}, Gone: []string{files}, Excluded: []string{files},
						Services: map[string]string{"shop_db": "1"}}
					st.Swarm.Restores = []state.RestoreRecord{r}
					st.Swarm.Services = []state.ServiceScale{{Name: "shop_db", Mode: state.ModeReplicated, Scale: "1", Waits: r.Waits()}}
				}
				plantest.Keep(st, b)
			}
			g := plantest.ReplacedWorker(edit)
			if c.isWaiting {
				g = plantest.Of(name, "", edit).With(plantest.Ruled(3, plantest.AllRungs, ""))
			}
			g.Config = strings.Replace(g.Config, "  swarm {", ordersBlock+"  swarm {", 1)
			in := withApplications(t, g)
			if in.Only, in.Exclude, in.AcceptedLosses = c.only, c.exclude, c.accepted; c.only != nil {
				in.Restore = "latest"
			}
			p, err := plan.Build(in)
			if err != nil {
				t.Fatal(err)
			}
			restored := lists.Map(lists.Filter(p.Steps, document.Step.RestoresSource), func(s document.Step) string {
				return s.DataRestore.Kind + "." + s.DataRestore.Name
			})
			waits := slices.ContainsFunc(p.Unmet, func(u cluster.Unmet) bool { return u.Code == diag.ExcludedDataMissing })
			if strings.Join(restored, ",") != c.restored || waits != c.waits || c.accepted == nil && len(p.GivenUp) > 0 {
				t.Errorf("restores %v and gives up %v: %s; %s", restored, p.GivenUp, plantest.StepsOf(p), plantest.UnmetText(p))
			}
		})
	}
}
