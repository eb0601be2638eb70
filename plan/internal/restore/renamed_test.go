package restore_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/plantest"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/document"
)

// intoAnother plans a restore on a swarm in which each of the volumes db_pgdata, stage and sidecar has a service.
func intoAnother(t *testing.T, part string, isInterrupted bool) *document.Plan {
	t.Helper()
	user := func(name string, volumes ...string) state.Application {
		return state.Application{Name: name, Mode: state.ModeReplicated, Replicas: 1, Tasks: []state.PlannedTask{{NodeID: plantest.IDOf("w1"), Running: true}},
			Mounts: lists.Map(volumes, func(v string) state.DataMount { return state.DataMount{Type: state.MountVolume, Source: v} })}
	}
	in := plantest.Given(t, plantest.HeldCase("renamed", "", []string{part}, func(st *state.State, _ *state.Backup) {
		st.Swarm.Applications = []state.Application{user("db_postgres", "db_pgdata"), user("sidecar", "db_pgdata", "sidecar"), user("stage", "stage")}
		st.Host("w1").Storage = &state.Storage{Volumes: []state.LocalVolume{{Name: "alias", Device: "/srv/pg"}, {Name: "db_pgdata", Device: "/srv/pg"}, {Name: "stage"}}}
		st.Host("m1").Storage = &state.Storage{Paths: []state.LocalPath{{Path: "/srv/file", Kind: state.PathFile}, {Path: "/srv/link", Kind: state.PathDirectory, Real: "/etc/traefik"}}}
	}))
	if isInterrupted {
		in.Restore, in.Only = "", nil
		in.State.Swarm.Restores = []state.RestoreRecord{{ID: "r1", Backup: in.State.Repositories[0].Backups[0].ID, Sources: []string{part}, Replace: true}}
	}
	p, err := plan.Build(in)
	if err != nil {
		t.Fatal(err)
	}
	return p
}

func TestARestoreIntoAnotherPlaceStopsOnlyItsUsers(t *testing.T) {
	for part, want := range map[string]string{
		"volume.pgdata=stage":        "stage on w1 [stage] destructive",
		"volume.pgdata=fresh":        "fresh on w1 [] safe",
		"volume.pgdata=fresh@m1":     "fresh on m1 [] safe",
		"directory.traefik=/srv/new": "/srv/new on m1 [] destructive",
	} {
		for _, isInterrupted := range []bool{false, true} {
			p := intoAnother(t, part, isInterrupted)
			have := lists.Map(lists.Filter(p.Steps, document.Step.RestoresSource), func(s document.Step) string {
				return fmt.Sprintf("%s on %s %v %s", s.DataRestore.Volume+s.DataRestore.Path, s.Node, s.DataRestore.Services, s.Risk)
			})
			if !slices.Equal(have, []string{want}) {
				t.Errorf("%s, interrupted %v: %q; %s", part, isInterrupted, have, plantest.UnmetText(p))
			}
		}
	}
}

func TestARestoreIntoAnUnfitPlaceIsRefused(t *testing.T) {
	for part, want := range map[string]string{
		"volume.pgdata=db_pgdata":            "the same location",
		"volume.pgdata=pgdata":               "the same location",
		"volume.pgdata=alias":                "the same location",
		"volume.pgdata=sidecar":              "sidecar uses both",
		"volume.pgdata=stage@w9":             "no node w9",
		"volume.typo=stage":                  "does not hold volume.typo",
		"directory.traefik=/etc/traefik/old": "is inside the other",
		"directory.traefik=/srv/link":        "the same location",
		"directory.traefik=/srv/file":        "is a file",
		"directory.traefik=/usr":             "belongs to the host",
	} {
		if p := intoAnother(t, part, false); len(p.Steps) > 0 || !plantest.Says(p, diag.DataUnfit, want) {
			t.Errorf("%s: %s; %s", part, p.Summary, plantest.UnmetText(p))
		}
	}
}
