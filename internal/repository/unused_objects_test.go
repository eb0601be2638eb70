package repository

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/state"
)

// storeCounted stores the backup of a day with the reasons that 682e5215 gave.
func storeCounted(t *testing.T, r *Repository, day int, objects state.Objects, suspect ...string) {
	t.Helper()
	w, err := r.Create(ctx, dayID(day))
	if err == nil {
		_, err = w.Put(ctx, "swarm.tar", strings.NewReader("x"), nil)
	}
	m := manifest()
	m.TakenAt, m.Raft.Objects, m.Suspect = time.Date(2026, 3, day, 0, 0, 0, 0, time.UTC), objects, suspect
	if err == nil {
		err = w.Commit(ctx, m)
	}
	if err != nil {
		t.Fatal(err)
	}
}

func TestBackupsMarkedForUnusedObjectsCountAgain(t *testing.T) {
	for name, c := range map[string]struct {
		services                     int
		other                        []string
		isBaselineGone, staysSuspect bool
	}{
		"all services remain":       {services: 10},
		"one service is gone":       {services: 9},
		"six of ten are gone":       {services: 4, staysSuspect: true},
		"most services are gone":    {services: 1, staysSuspect: true},
		"it has also gone back":     {services: 10, other: []string{"its log ends at term 1, index 2"}, staysSuspect: true},
		"the baseline was pruned":   {services: 10, isBaselineGone: true},
		"empty, without a baseline": {isBaselineGone: true, staysSuspect: true},
	} {
		r, _ := newRepository(t)
		if !c.isBaselineGone {
			storeCounted(t, r, 1, state.Objects{Services: 10, Secrets: 300})
		}
		reason := fmt.Sprintf("it holds %d services, secrets and configs, backup %s held 310", c.services, dayID(1))
		for day := 2; day <= 3; day++ {
			storeCounted(t, r, day, state.Objects{Services: c.services}, append(c.other, reason)...)
		}
		list, err := r.List(ctx)
		if err != nil {
			t.Fatal(err)
		}
		single, err := r.GetBackup(ctx, dayID(3))
		if err != nil {
			t.Fatal(err)
		}
		for _, b := range []state.Backup{list[0], list[1], single} {
			if isSuspect := len(b.Suspect) > 0; isSuspect != c.staysSuspect {
				t.Errorf("%s: backup %s is suspect for %q", name, b.ID, b.Suspect)
			}
		}
	}
}
