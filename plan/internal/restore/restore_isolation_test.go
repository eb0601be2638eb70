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

const failedRestore = "20250309T020000Z-aaaaaa"

func dataRestoreInput(t *testing.T, name string) plan.Input {
	return lists.Find(plantest.DataRestoreCases(), func(g plantest.Golden) bool { return g.Name == name }).Input(t)
}

// twoFailedApplications has one record for the stack db, with volume.pgdata and the container adminer, and for the
// service proxy, with directory.traefik and the container edge.
func twoFailedApplications(t *testing.T) plan.Input {
	in := dataRestoreInput(t, "data-restore-cut")
	b, swarm := &in.State.Repositories[0].Backups[0], in.State.Swarm
	b.Data[0].Containers = []string{"adminer"}
	in.Config.Backups[0].Data[1].Quiesce = []string{"proxy"}
	in.State.Host("w1").Storage = &state.Storage{Containers: []state.LocalContainer{{Name: "adminer"}, {Name: "edge"}}}
	r := state.RestoreRecord{ID: failedRestore, Backup: b.ID, Repository: "local", Sources: []string{"directory.traefik", "volume.pgdata"},
		Stopped: []string{"container.adminer@w1", "container.edge@w1"}, Services: map[string]string{}, WithheldAt: in.Now.Add(-time.Hour)}
	swarm.Services, swarm.Applications = nil, []state.Application{{Name: "db_postgres", Stack: "db"}, {Name: "db_web", Stack: "db"}, {Name: "proxy"}}
	for _, a := range swarm.Applications {
		r.Services[a.Name] = "1"
		swarm.Services = append(swarm.Services, state.ServiceScale{ID: a.Name, Name: a.Name, Mode: "replicated", Scale: "1", Waits: r.Waits()})
	}
	swarm.Restores = []state.RestoreRecord{r}
	return in
}

func TestOneOfTwoFailedApplicationsIsRestoredAlone(t *testing.T) {
	in := twoFailedApplications(t)
	in.Restore, in.Only = "latest", []string{"volume.pgdata"}
	p, err := plan.Build(in)
	if err != nil || plantest.StepsOf(p) != "archive m2, quiesce m1, stop-containers w1, archive-data w1, verify m2, restore-volume w1, resume m1, await-services m1" {
		t.Fatalf("%v: %s %+v", err, plantest.StepsOf(p), p.Unmet)
	}
	r := p.Steps[1].DataRestore
	got := fmt.Sprint(r.Services, r.InPlaceOf, r.TakesOver[failedRestore], lists.Map(p.Steps[2].Containers, func(c document.ContainerWork) string { return c.Name }))
	if want := "[db_postgres db_web] [] [volume.pgdata container.adminer@w1] [adminer]"; got != want || len(p.Unmet) > 0 {
		t.Errorf("got %s, want %s; unmet: %+v", got, want, p.Unmet)
	}
}

func TestAFailedApplicationNeedsAllItsData(t *testing.T) {
	for name, edit := range map[string]func(*state.Swarm){
		"of the same stack": func(s *state.Swarm) { s.Applications[2].Stack = "db" },
		"in no backup":      func(s *state.Swarm) { s.Restores[0].Sources[0] = "directory.unknown" },
		"mounted by both": func(s *state.Swarm) {
			s.Applications[2].Mounts = []state.DataMount{{Type: state.MountVolume, Source: "db_pgdata"}}
		},
	} {
		in := twoFailedApplications(t)
		in.Restore, in.Only = "latest", []string{"volume.pgdata"}
		edit(in.State.Swarm)
		if p, err := plan.Build(in); err != nil || len(p.Steps) > 0 || !plantest.Says(p, diag.DataUnfit, "-only=directory.") {
			t.Errorf("%s: %v: %s %+v", name, err, plantest.StepsOf(p), p.Unmet)
		}
	}
}

func TestLackOfRoomKeepsNoOtherApplicationDown(t *testing.T) {
	for name, c := range map[string]struct {
		in       plan.Input
		restores bool
	}{
		"a lost swarm":            {dataRestoreInput(t, "data-restore-lost"), true},
		"two failed applications": {twoFailedApplications(t), true},
		"a working swarm":         {dataRestoreInput(t, "data-restore-swarm"), false},
		"nothing else to restore": {dataRestoreInput(t, "data-restore-cut"), false},
	} {
		c.in.State.Host("w1").SwarmDir.FreeBytes = 2_000_000_000
		p, err := plan.Build(c.in)
		if err != nil {
			t.Fatal(err)
		}
		const lack = "volume.pgdata needs"
		warns := slices.ContainsFunc(p.Hazards, func(h document.Hazard) bool { return h.Code == diag.DataMayNotFit && strings.Contains(h.Text, lack) })
		refuses := slices.ContainsFunc(p.Unmet, func(u cluster.Unmet) bool { return strings.Contains(u.Reason, lack) })
		hasBoth := lists.Count(p.Steps, document.Step.RestoresSource) == 2 // the failing step keeps its service stopped
		if warns != c.restores || hasBoth != c.restores || refuses == c.restores {
			t.Errorf("%s: %s\n%+v\n%+v", name, plantest.StepsOf(p), p.Hazards, p.Unmet)
		}
	}
}

func TestANodeThatIsAwayLeavesACommandForTheOtherApplication(t *testing.T) {
	in := twoFailedApplications(t)
	plantest.Lose(in.State, "w1")
	backup := in.State.Swarm.Restores[0].Backup
	if p, err := plan.Build(in); err != nil || !plantest.Says(p, diag.LeftoverStuck, "-restore="+backup+" -only=directory.traefik.") {
		t.Fatalf("%v: %+v", err, p.Unmet)
	}
	in.Restore, in.Only = backup, []string{"directory.traefik"}
	if p, err := plan.Build(in); err != nil || len(p.Steps) < 2 || !slices.Equal(p.Steps[1].DataRestore.Services, []string{"proxy"}) {
		t.Errorf("%v: %s %+v", err, plantest.StepsOf(p), p.Unmet)
	}
}
