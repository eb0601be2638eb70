package wal_test

import (
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/report/advice"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/plantest"
)

func TestFilesOfAnotherMajorVersionAreRefused(t *testing.T) {
	const program15, program17 = "/usr/lib/postgresql/15/bin/postgres", "/usr/lib/postgresql/17/bin/postgres"
	toTime, byID := state.TimeArgument(ago(3*time.Hour)), plantest.Aged(5*time.Hour).ID
	for name, test := range map[string]struct {
		restore, only          string
		was, now               string
		wasProgram, nowProgram string
		isRefused              bool
	}{
		"to a time":           {toTime, "database.db", "postgres:15", "postgres:17", "", "", true},
		"by ID":               {byID, "volume.pg", "postgres:15", "postgres:17", "", "", true},
		"behind the same tag": {toTime, "volume.pg", "postgres:latest", "postgres:latest", program15, program17, true},
		"a minor upgrade":     {toTime, "volume.pg", "postgres:15.3", "postgres:15.4", "", "", false},
		"own release numbers": {toTime, "volume.pg", "localhost/db:11", "localhost/db:12", program15, program15, false},
		"an unknown version":  {toTime, "volume.pg", "postgres:15", "postgres:alpine", "", "", false},
		"an upgrading image":  {byID, "volume.pg", "postgres:15", "localhost/pgautoupgrade:17", "", program17, false},
		"into another volume": {toTime, "volume.pg=copy", "postgres:15", "postgres:17", "", "", false},
	} {
		g := running(func(st *state.State, db *state.LocalDatabase) {
			b := &st.Repositories[0].Backups[0]
			b.TaskImages, b.Data[0].Databases[0].Program = []state.TaskImage{{Service: "db", Reference: test.was}}, test.wasProgram
			st.Swarm.Applications[0].Image, st.Host("w1").Storage.Containers[0].Image = test.now, test.now
			db.Program = test.nowProgram
		})
		g.Restore, g.Only = test.restore, []string{test.only}
		in := inputWith(t, g, pointInTimeBlock)
		p, err := advice.BuildPlan(in)
		if err != nil {
			t.Fatal(err)
		}
		refusal := plantest.UnmetWith(p, diag.OtherMajorVersion)
		if (refusal != nil) != test.isRefused || (len(p.Steps) == 0) != test.isRefused {
			t.Errorf("%s: the steps are %s; %s", name, plantest.StepsOf(p), plantest.UnmetText(p))
		} else if want := "-restore=" + test.restore + " -only=application.db"; test.isRefused && !strings.HasSuffix(refusal.Remedy, want) {
			t.Errorf("%s: the remedy lacks %q: %s", name, want, refusal.Remedy)
		}
	}
}

func TestTheVersionInTheFilesDecides(t *testing.T) {
	for name, test := range map[string]struct {
		image     string // in the backup
		was, now  int
		isRefused bool
	}{
		"only the files tell":            {"localhost/db:stable", 15, 17, true},
		"a backup of an earlier release": {"postgres:15", 0, 17, true},
		"the same version":               {"localhost/db:stable", 17, 17, false},
		"a misleading tag":               {"postgres:15", 17, 17, false},
	} {
		g := running(func(st *state.State, db *state.LocalDatabase) {
			b := &st.Repositories[0].Backups[0]
			b.TaskImages, b.Data[0].Databases[0].MajorVersion = []state.TaskImage{{Service: "db", Reference: test.image}}, test.was
			st.Swarm.Applications[0].Image, st.Host("w1").Storage.Containers[0].Image = "localhost/db:stable", "localhost/db:stable"
			db.MajorVersion = test.now
		})
		g.Restore, g.Only = plantest.Aged(5*time.Hour).ID, []string{"volume.pg"}
		if p := planWithBlock(t, g); (plantest.UnmetWith(p, diag.OtherMajorVersion) != nil) != test.isRefused {
			t.Errorf("%s: the steps are %s; %s", name, plantest.StepsOf(p), plantest.UnmetText(p))
		}
	}
}

func TestAdviceOnNewerWALKeepsTheScope(t *testing.T) {
	for _, only := range []string{"volume.pg", "database.db"} {
		g := running(nil)
		g.Restore, g.Only = plantest.Aged(5*time.Hour).ID, []string{only}
		text := plantest.AllWords(planWithBlock(t, g))
		if want := "-restore=" + g.Restore + "+wal -only=" + only; !strings.Contains(text, want) {
			t.Errorf("the plan lacks %q:\n%s", want, text)
		}
	}
}
