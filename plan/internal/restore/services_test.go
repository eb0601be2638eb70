package restore_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/plantest"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/document"
)

var dbVolume = state.ServiceVolume{Service: "db", Target: "/data"}

// withAnonymous returns the storage of a host whose containers of db each have an anonymous volume at /data.
func withAnonymous(containers ...string) *state.Storage {
	s := &state.Storage{}
	for i, name := range containers {
		volume := strings.Repeat(fmt.Sprint(i+1), 64)
		s.Volumes = append(s.Volumes, state.LocalVolume{Name: volume, Driver: "local"})
		s.Containers = append(s.Containers, state.LocalContainer{ID: name, Name: name, Service: "db", Running: true,
			Mounts: []state.DataMount{{Type: state.MountVolume, Source: volume, AnonymousAt: "/data"}}})
	}
	return s
}

func hazardTexts(p *document.Plan, code string) string {
	return strings.Join(lists.Map(lists.Filter(p.Hazards, func(h document.Hazard) bool { return h.Code == code }), func(h document.Hazard) string { return h.Text }), " ")
}

// serviceSteps returns the steps that change services or restore their data.
func serviceSteps(p *document.Plan) string {
	var steps []string
	for _, s := range p.Steps {
		switch s.Kind {
		case document.Quiesce:
			steps = append(steps, fmt.Sprint("stop ", s.DataRestore.Services))
		case document.Adapt:
			steps = append(steps, fmt.Sprint("mount ", s.Adapt.Volumes, " drop ", s.Adapt.Dropped))
		case document.RestoreVolume:
			steps = append(steps, fmt.Sprint(strings.ReplaceAll(s.DataRestore.Volume, dbVolume.Named(), "NAMED"), " for ", s.DataRestore.Services))
		case document.AwaitServices:
			steps = append(steps, fmt.Sprint("await ", s.Await.Services))
		default:
		}
	}
	return strings.Join(steps, ", ")
}

func TestWhichAnonymousVolumesOfServicesABackupTakes(t *testing.T) {
	for name, c := range map[string]struct {
		service     state.Application
		containers  []string
		lines, want string
		isUncovered bool
	}{
		"one task":                   {service: plantest.RunningOn("db", "w1"), containers: []string{"db.1.t1"}, want: "volume.db:/data 1"},
		"the task before still ends": {service: plantest.RunningOn("db", "w1"), containers: []string{"db.1.t0", "db.1.t1"}, want: "volume.db:/data 2"},
		"several tasks":              {service: plantest.RunningOn("db", "w1", "w1"), containers: []string{"db.1.t1", "db.2.t2"}, isUncovered: true},
		"several tasks, excluded":    {service: plantest.RunningOn("db", "w1", "w1"), containers: []string{"db.1.t1", "db.2.t2"}, lines: `exclude = ["volume.db:*"]`},
	} {
		p, err := plan.Build(plantest.Given(t, plantest.Holding("anonymous", "", "applications {\n"+c.lines+"\n}\n", func(st *state.State) {
			plantest.Keep(st, plantest.Aged(30*time.Hour))
			st.Swarm.Applications, st.Host("w1").Storage = []state.Application{c.service}, withAnonymous(c.containers...)
		})))
		if err != nil {
			t.Fatal(err)
		}
		var sources []string
		for _, s := range lists.Filter(p.Steps, func(s document.Step) bool { return s.Kind == document.ArchiveData }) {
			sources = append(sources, lists.Map(s.Data.Sources, func(d document.DataSource) string { return d.ID() + " " + d.Volume[:1] })...)
		}
		isNamed := strings.Contains(hazardTexts(p, diag.DataUnprotected), "volume.db:/data")
		if have := strings.Join(sources, ", "); have != c.want || isNamed != c.isUncovered {
			t.Errorf("%s: the backup takes %q, want %q. It names the volume as not held: %v", name, have, c.want, isNamed)
		}
	}
}

func TestServicesInARecovery(t *testing.T) {
	const restored = "NAMED for [db], await [db]"
	for name, c := range map[string]struct {
		edit func(b *state.Backup, db *state.Application)
		want string
	}{
		"an anonymous volume":  {func(*state.Backup, *state.Application) {}, "mount [db:/data] drop [], " + restored},
		"an empty one":         {func(b *state.Backup, _ *state.Application) { b.Data[0].Files = 1 }, "await [db]"},
		"a container's volume": {func(b *state.Backup, _ *state.Application) { b.Data[0].Containers = []string{"db"} }, strings.Repeat("1", 64) + " for [], await [db]"},
		"a constraint that a host fulfils": {func(_ *state.Backup, db *state.Application) { db.Constraints = []string{"node.hostname==m2"} },
			"mount [db:/data] drop [], " + restored},
		"one that none fulfils": {func(_ *state.Backup, db *state.Application) {
			db.Constraints = []string{"node.role==manager", "node.hostname==gone"}
		},
			"mount [db:/data] drop [{db [node.hostname==gone]}], " + restored},
		"it starts where its data are": {func(_ *state.Backup, db *state.Application) {
			db.Constraints = []string{"node.hostname==m1", "node.hostname==gone"}
		},
			"mount [db:/data] drop [{db [node.hostname==m1 node.hostname==gone]}], " + restored},
		"it did not run before either": {func(b *state.Backup, db *state.Application) {
			b.Data[0].Files, db.Tasks, db.Constraints = 1, nil, []string{"node.hostname==gone"}
		}, ""},
	} {
		p := plantest.Protected(t, plantest.Of(name, "", func(st *state.State) {
			b, db := plantest.WithFound(st, time.Hour, "volume.db:/data m2"), plantest.RunningOn("db", "m2")
			b.Data[0].Anonymous = strings.Repeat("1", 64)
			c.edit(&b, &db)
			b.Opening = &state.Opening{Store: &state.Store{Applications: []state.Application{db}}}
			plantest.Lost(st)
			for _, name := range []string{"m1", "m2", "m3"} {
				plantest.Wiped(st, name)
			}
			plantest.Keep(st, b)
		}).With(plantest.Ruled(3, plantest.AllRungs, "")), "")
		if have := strings.TrimPrefix(serviceSteps(p), "mount [] drop [], "); have != c.want {
			t.Errorf("%s: the steps are\n%s\nwant\n%s\nunmet: %+v", name, have, c.want, p.Unmet)
		}
		if isAsked := hazardTexts(p, diag.ConstraintDropped) != ""; isAsked != strings.Contains(c.want, "drop [{") {
			t.Errorf("%s: the plan asks to approve a dropped constraint: %v", name, isAsked)
		}
	}
}

func TestServicesInALivingSwarm(t *testing.T) {
	for only, want := range map[string]string{
		"volume.db:/data": "stop [db], mount [db:/data] drop [], NAMED for [db], await [db]",
		"volume.outbox":   "stop [web], outbox for [web], await [web]",
	} {
		g := plantest.Holding("services", "", "applications {}\n", func(st *state.State) {
			b := plantest.WithFound(st, time.Hour, "volume.db:/data w1", "volume.outbox w1")
			b.Data[0].Anonymous = strings.Repeat("9", 64)
			plantest.Keep(st, b)
			web, mail := plantest.RunningOn("web", "w1"), state.Application{Name: "mail", Mode: state.ModeReplicated, Replicas: 1, Finished: true, Mounts: volumeMount("outbox")}
			web.Mounts = mail.Mounts
			storage := withAnonymous("db.1.t1")
			storage.Databases = []state.LocalDatabase{{Kind: "postgresql", Container: "db.1.t1", Directory: "/data",
				Paths: []string{"/var/lib/docker/volumes/" + storage.Volumes[0].Name + "/_data"}}}
			storage.Volumes = append(storage.Volumes, state.LocalVolume{Name: "outbox", Driver: "local"})
			st.Swarm.Applications, st.Host("w1").Storage = []state.Application{plantest.RunningOn("db", "w1"), mail, web}, storage
		})
		in := plantest.Given(t, g)
		in.Restore, in.Only = "latest", []string{only}
		p, err := plan.Build(in)
		if err != nil {
			t.Fatal(err)
		}
		isDestructive := slices.ContainsFunc(p.Steps, func(s document.Step) bool { return s.Risk == document.Destructive })
		if have := serviceSteps(p); have != want || !isDestructive {
			t.Errorf("%s: the steps are\n%s\nwant\n%s\ndestructive: %v, unmet: %+v", only, have, want, isDestructive, p.Unmet)
		}
	}
}

func TestARestoreAsksBeforeItDisplacesANewerVolume(t *testing.T) {
	in := plantest.Given(t, plantest.Holding("services", "", "applications {}\n", func(st *state.State) {
		b, db := plantest.WithFound(st, time.Hour, "volume.db:/data w1"), plantest.RunningOn("db", "w1")
		b.Data[0].Anonymous, db.Mounts = strings.Repeat("9", 64), volumeMount("pgdata")
		plantest.Keep(st, b)
		st.Swarm.Applications, st.Host("w1").Storage = []state.Application{db}, &state.Storage{}
	}))
	in.Restore, in.Only = "latest", []string{"volume.db:/data"}
	p, err := plan.Build(in)
	if err != nil {
		t.Fatal(err)
	}
	if !strings.Contains(hazardTexts(p, diag.DataReplaced), "that db has at /data now") {
		t.Errorf("the hazards are %+v; unmet: %+v", p.Hazards, p.Unmet)
	}
}
