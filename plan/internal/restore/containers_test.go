package restore_test

import (
	"fmt"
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

func volumeMount(name string) []state.DataMount {
	return []state.DataMount{{Type: state.MountVolume, Source: name}}
}

// containerSteps returns the steps on data and containers, each with the names that it is about.
func containerSteps(p *document.Plan) string {
	var steps []string
	for _, s := range p.Steps {
		switch {
		case len(s.Containers) > 0:
			steps = append(steps, fmt.Sprint(s.Kind, lists.Map(s.Containers, func(c document.ContainerWork) string { return c.Name })))
		case s.Kind == document.RestoreVolume:
			steps = append(steps, s.DataRestore.Name)
		case s.Await != nil && len(s.Await.Containers)+len(s.Await.Lacks) > 0:
			steps = append(steps, fmt.Sprintf("await %d, lacks %d", len(s.Await.Containers), len(s.Await.Lacks)))
		case s.Kind == document.Quiesce || s.Kind == document.Resume:
			steps = append(steps, string(s.Kind))
		}
	}
	return strings.Join(steps, ", ")
}

func TestWhichContainersABackupTakes(t *testing.T) {
	anonymous := strings.Repeat("a", 64)
	for lines, want := range map[string]string{
		"":                                      "container.db@w1 container.old@w1 volume.db:/data volume.logs directory./srv/compose.yml image.db:1",
		`containers = "none"`:                   "volume.logs",
		`exclude = ["container.db"]`:            "container.old@w1 volume.logs",
		`exclude = ["volume.db:/*", "image.*"]`: "container.db@w1 container.old@w1 volume.logs directory./srv/compose.yml",
	} {
		p, err := plan.Build(plantest.Given(t, plantest.Holding("containers", "", "applications {\n"+lines+"\n}\n", func(st *state.State) {
			plantest.Keep(st, plantest.Aged(30*time.Hour))
			st.Host("w1").Storage = &state.Storage{
				Volumes: []state.LocalVolume{{Name: anonymous, Driver: "local"}, {Name: "logs", Driver: "local"}},
				Images:  []state.LocalImage{{ID: "sha256:" + anonymous, Tags: []string{"db:1"}}},
				Paths:   []state.LocalPath{{Path: "/srv/.env", Kind: state.PathMissing}, {Path: "/srv/compose.yml", Kind: state.PathFile}},
				Containers: []state.LocalContainer{
					{Name: "db", Running: true, Image: "db:1", ImageID: "sha256:" + anonymous, ProjectFiles: []string{"/srv/compose.yml", "/srv/.env"},
						Mounts: append(volumeMount("logs"), state.DataMount{Type: state.MountVolume, Source: anonymous, AnonymousAt: "/data"})},
					{Name: "labelled", Running: true, Excluded: true},
					{Name: "old"},
					{Name: "passing", Running: true, Temporary: true},
					{Name: "web.1", Service: "web", Running: true},
				}}
		})))
		if err != nil {
			t.Fatal(err)
		}
		var containers, sources []string
		for _, s := range p.Steps {
			containers = append(containers, lists.Map(s.StoredContainers, state.BackupContainer.ID)...)
			if s.Kind == document.ArchiveData {
				sources = append(sources, lists.Map(s.Data.Sources, document.DataSource.ID)...)
			}
		}
		if have := strings.Join(slices.Concat(containers, sources), " "); have != want {
			t.Errorf("with %q the backup takes\n%s\nwant\n%s", lines, have, want)
		}
	}
}

func TestContainersInARecovery(t *testing.T) {
	for name, c := range map[string]struct {
		edit    func(newest *state.Backup)
		exclude []string
		want    string
	}{
		"after their data": {want: "notes, media, restore-containers[album proxy], resume, await 2, lacks 0"},
		"no proxy waits for a large volume": {edit: func(b *state.Backup) { b.Data[0].Bytes = 300 << 20 },
			want: "notes, restore-containers[proxy], media, restore-containers[album], resume, await 2, lacks 0"},
		"a stopped one is not waited for": {edit: func(b *state.Backup) { b.Containers[0].Running = false },
			want: "notes, media, restore-containers[album proxy], resume, await 1, lacks 0"},
		"nor is one that ended again and again": {edit: func(b *state.Backup) { b.Containers[0].Restarting = true },
			want: "notes, media, restore-containers[album proxy], resume, await 1, lacks 0"},
		"one is left out":      {exclude: []string{"container.album"}, want: "notes, media, restore-containers[proxy], resume, await 1, lacks 0"},
		"its data is left out": {exclude: []string{"volume.media"}, want: "notes, restore-containers[proxy], resume, await 1, lacks 0"},
		"an earlier backup has it": {edit: func(b *state.Backup) { b.Containers[0].Missing = true },
			want: "notes, media, restore-containers[album proxy], resume, await 2, lacks 0"},
		"no backup has it": {edit: func(b *state.Backup) { b.Containers[1].Missing = true },
			want: "notes, media, restore-containers[album], resume, await 1, lacks 1"},
		"no node replaces its own": {edit: func(b *state.Backup) { b.Containers[1].Node, b.Containers[1].NodeID = "w9", "" },
			want: "notes, media, restore-containers[album], resume, await 1, lacks 1"},
	} {
		g := plantest.Of(name, "", func(st *state.State) {
			newest, earlier := plantest.WithFound(st, time.Hour, "volume.media m1", "volume.notes m1"), plantest.WithFound(st, 25*time.Hour)
			newest.Data[0].Bytes = 1000
			newest.Containers = []state.BackupContainer{plantest.HeldContainer("album", "m1", volumeMount("media")), plantest.HeldContainer("proxy", "m1", volumeMount("notes"))}
			earlier.Containers = slices.Clone(newest.Containers[:1])
			newest.Opening = &state.Opening{Store: &state.Store{}}
			if c.edit != nil {
				c.edit(&newest)
			}
			plantest.Lost(st)
			for _, name := range []string{"m1", "m2", "m3"} {
				plantest.Wiped(st, name)
			}
			plantest.Keep(st, newest, earlier)
		}).With(plantest.Ruled(3, plantest.AllRungs, ""))
		g.Exclude = c.exclude
		if p := plantest.Protected(t, g, ""); containerSteps(p) != c.want {
			t.Errorf("%s: the steps are\n%s\nwant\n%s\nunmet: %+v", name, containerSteps(p), c.want, p.Unmet)
		}
	}
}

func TestAContainerFromAnEarlierBackupMountsTheRestoredAnonymousVolume(t *testing.T) {
	former, restored := strings.Repeat("a", 64), strings.Repeat("b", 64)
	mounting := func(name string) []state.BackupContainer {
		return []state.BackupContainer{plantest.HeldContainer("db", "m1", []state.DataMount{{Type: state.MountVolume, Source: name, AnonymousAt: "/data"}})}
	}
	p := plantest.Protected(t, plantest.Of("made anew", "", func(st *state.State) {
		newest, earlier := plantest.WithFound(st, time.Hour, "volume.db:/data m1"), plantest.WithFound(st, 25*time.Hour)
		newest.Data[0].Anonymous, newest.Data[0].Containers = restored, []string{"db"}
		newest.Containers, earlier.Containers = mounting(restored), mounting(former)
		newest.Containers[0].Missing, newest.Opening = true, &state.Opening{Store: &state.Store{}}
		plantest.Lost(st)
		for _, name := range []string{"m1", "m2", "m3"} {
			plantest.Wiped(st, name)
		}
		plantest.Keep(st, newest, earlier)
	}).With(plantest.Ruled(3, plantest.AllRungs, "")), "")
	made := lists.Find(p.Steps, func(s document.Step) bool { return s.Kind == document.RestoreContainers }).Containers
	if len(made) != 1 || made[0].Volumes[former] != restored {
		t.Errorf("the steps %s make %+v", containerSteps(p), made)
	}
}

func TestContainersInALivingSwarm(t *testing.T) {
	db := state.LocalContainer{ID: "1", Name: "db", Origin: "first db", Running: true, Mounts: volumeMount("pg")}
	for name, c := range map[string]struct {
		only    []string
		edit    func(*state.State, *state.Storage)
		want    string
		refusal string
	}{
		"its data":        {only: []string{"volume.pg"}, want: "quiesce, stop-containers[db], pg, resume, await 1, lacks 0"},
		"it is as it was": {only: []string{"container.db"}},
		"it was made anew": {only: []string{"container.db"}, edit: func(_ *state.State, s *state.Storage) { s.Containers[0].Origin = "second" },
			want: "quiesce, restore-containers[db], resume, await 1, lacks 0"},
		"its volume is gone with it": {only: []string{"container.db"}, edit: func(_ *state.State, s *state.Storage) { *s = state.Storage{} },
			want: "quiesce, pg, restore-containers[db], resume, await 1, lacks 0"},
		"another one runs in its network": {only: []string{"volume.pg"}, edit: func(_ *state.State, s *state.Storage) {
			s.Containers = append(s.Containers, state.LocalContainer{Name: "exporter", Running: true, GuestOf: "1"})
		}, want: "quiesce, stop-containers[db exporter], pg, resume, await 2, lacks 0"},
		"another one runs in the network of its successor": {only: []string{"container.db"}, edit: func(_ *state.State, s *state.Storage) {
			s.Containers[0].Origin = "second"
			s.Containers = append(s.Containers, state.LocalContainer{Name: "exporter", Running: true, GuestOf: "1"})
		}, refusal: diag.SharedPart},
		"a stop would remove it": {only: []string{"volume.pg"}, edit: func(_ *state.State, s *state.Storage) { s.Containers[0].Temporary = true }, want: "pg"},
		"its directory was not asked for": {only: []string{"container.db"}, edit: func(st *state.State, s *state.Storage) {
			b := plantest.WithFound(st, time.Hour, "directory./srv/db w1")
			b.Containers = []state.BackupContainer{plantest.HeldContainer("db", "w1", []state.DataMount{{Type: state.MountBind, Source: "/srv/db"}})}
			plantest.Keep(st, b)
			*s = state.Storage{}
		}, want: "quiesce, /srv/db, restore-containers[db], resume, await 1, lacks 0"},
		"the restore that was to make it ends with this one": {only: []string{"volume.pg"}, edit: func(st *state.State, s *state.Storage) {
			s.Containers = nil
			st.Swarm.Restores = []state.RestoreRecord{{ID: "20250309T020000Z-aaaaaa", Backup: st.Repositories[0].Backups[0].ID, Repository: "local", Sources: []string{"container.db@w1", "volume.pg"}}}
		}, want: "quiesce, pg, restore-containers[db], resume, await 1, lacks 0"},
		"an interrupted run has made it": {edit: func(st *state.State, s *state.Storage) {
			s.Containers[0].Running = false
			st.Swarm.Restores = []state.RestoreRecord{{ID: "20250309T020000Z-aaaaaa", Backup: st.Repositories[0].Backups[0].ID, Repository: "local", Sources: []string{"container.db@w1"}}}
		}, want: "quiesce, restore-containers[db], resume, await 1, lacks 0"},
		"an interrupted run was to make it on a node that is gone": {edit: func(st *state.State, _ *state.Storage) {
			b := &st.Repositories[0].Backups[0]
			b.Containers = []state.BackupContainer{plantest.HeldContainer("db", "w9", nil)}
			st.Swarm.Restores = []state.RestoreRecord{{ID: "20250309T020000Z-aaaaaa", Backup: b.ID, Repository: "local", Sources: []string{"container.db@w9"}}}
		}, want: "resume, await 0, lacks 1"},
		"somebody has started a service of the interrupted run": {edit: func(st *state.State, s *state.Storage) {
			s.Containers = nil
			st.Swarm.Services = []state.ServiceScale{{Name: "web", Mode: state.ModeReplicated, Replicas: 1}}
			sources := []string{"container.db@w1", "volume.pg"}
			st.Swarm.Restores = []state.RestoreRecord{{ID: "20250309T020000Z-aaaaaa", Backup: st.Repositories[0].Backups[0].ID, Repository: "local",
				Sources: sources, Gone: sources, Services: map[string]string{"web": "1"}, WithheldAt: st.ObservedAt}}
		}, want: "quiesce, pg, restore-containers[db], resume, await 1, lacks 0"},
		"an interrupted run has stopped it": {edit: func(st *state.State, s *state.Storage) {
			s.Containers[0].Running = false
			st.Swarm.Restores = []state.RestoreRecord{{ID: "20250309T020000Z-aaaaaa", Backup: st.Repositories[0].Backups[0].ID, Repository: "local", Replace: true,
				Sources: []string{"volume.pg"}, Stopped: []string{"container.db@w1"}}}
		}, want: "quiesce, pg, resume, await 1, lacks 0"},
	} {
		g := plantest.Of(name, "", func(st *state.State) {
			b := plantest.WithFound(st, time.Hour, "volume.pg w1")
			b.Containers = []state.BackupContainer{plantest.HeldContainer("db", "w1", volumeMount("pg"))}
			plantest.Keep(st, b)
			st.Host("w1").Storage = &state.Storage{Volumes: []state.LocalVolume{{Name: "pg"}}, Containers: []state.LocalContainer{db}}
			if c.edit != nil {
				c.edit(st, st.Host("w1").Storage)
			}
		}).With(plantest.Ruled(3, plantest.AllRungs, ""))
		if g.Only = c.only; len(c.only) > 0 {
			g.Restore = "latest"
		}
		if p := plantest.Protected(t, g, ""); containerSteps(p) != c.want || lists.Find(p.Unmet, func(cluster.Unmet) bool { return true }).Code != c.refusal {
			t.Errorf("%s: the steps are\n%s\nwant\n%s\nunmet: %+v", name, containerSteps(p), c.want, p.Unmet)
		}
	}
}

func TestAReplacedHostGetsItsContainers(t *testing.T) {
	p := plantest.Protected(t, plantest.ReplacedWorker(func(st *state.State) {
		st.Repositories[0].Backups[0].Containers = []state.BackupContainer{plantest.HeldContainer("agent", "w1", nil), plantest.HeldContainer("removed", "m1", nil)}
	}), "")
	if have, want := containerSteps(p), "pg, quiesce, restore-containers[agent], resume, await 1, lacks 0"; have != want {
		t.Errorf("the steps are %q, want %q", have, want)
	}
}

func TestComposeFilesThatCanNotBeFoundOutAreNamed(t *testing.T) {
	for lines, want := range map[string]bool{
		"applications {}\n":                          true,
		"applications {\ncontainers = \"none\"\n}\n": false,
		"applications {}\ndirectory \"app\" {\nnode = \"w1\"\npath = \"/srv\"\n}\n": false,
	} {
		p, err := plan.Build(plantest.Given(t, plantest.Holding("compose", "", lines, func(st *state.State) {
			st.Host("w1").Storage = &state.Storage{Containers: []state.LocalContainer{{Name: "app", ProjectDirectory: "/srv/app", ProjectGaps: []string{"compose.yml names ${STAGE}.env"}}}}
		})))
		if err != nil {
			t.Fatal(err)
		}
		if have := slices.ContainsFunc(p.Hazards, func(h document.Hazard) bool { return strings.Contains(h.Text, "${STAGE}.env") }); have != want {
			t.Errorf("with %q the hazards are %+v", lines, p.Hazards)
		}
	}
}
