package progress_test

import (
	"slices"
	"testing"

	"github.com/requeen/requeen/apply/internal/progress"
	"github.com/requeen/requeen/internal/runfiles/journal"
	"github.com/requeen/requeen/plan/document"
)

// nightly makes a backup with a database, copies it into another repository, and removes an old one there.
func nightly() *document.Plan {
	database := &document.DataWork{Sources: []document.DataSource{{Kind: "volume", Name: "db"}}}
	return &document.Plan{Cluster: "prod", Steps: []document.Step{
		{ID: 1, Kind: document.Quiesce, Node: "m1", Backup: "state", Repository: "nas", Data: database},
		{ID: 2, Kind: document.ArchiveData, Node: "m1", Backup: "state", Repository: "nas", Data: database},
		{ID: 3, Kind: document.Resume, Node: "m1", Backup: "state", Repository: "nas", Data: database},
		{ID: 4, Kind: document.Stop, Node: "m2", Backup: "state", Repository: "nas"},
		{ID: 5, Kind: document.Archive, Node: "m2", Backup: "state", Repository: "nas"},
		{ID: 6, Kind: document.Start, Node: "m2", Backup: "state", Repository: "nas"},
		{ID: 7, Kind: document.Verify, Node: "m2", Backup: "state", Repository: "nas"},
		{ID: 8, Kind: document.CopyBackup, Backup: "state", Repository: "bucket", Copy: &document.Copying{From: "nas"}},
		{ID: 9, Kind: document.PruneBackups, Backup: "state", Repository: "bucket", Prune: &document.Prune{}},
	}}
}

func track(t *testing.T, p *document.Plan, records ...journal.Record) *progress.Tracker {
	t.Helper()
	of, err := progress.Group(p)
	if err != nil {
		t.Fatal(err)
	}
	by, err := journal.Open(t.TempDir(), p.Cluster, "sha256:0", nil, of.StepsFrom)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(by.Close)
	for _, r := range append([]journal.Record{{Type: journal.Begin}}, records...) {
		if err := by.Append(r); err != nil {
			t.Fatal(err)
		}
	}
	return progress.Track(p, of, by)
}

func done(steps ...int) (records []journal.Record) {
	for _, id := range steps {
		records = append(records, journal.Record{Type: journal.Intent, Step: id, Run: "20260301T120000Z-0a1b2c"}, journal.Record{Type: journal.Outcome, Step: id})
	}
	return records
}

func TestWhichStepsBelongTogether(t *testing.T) {
	of, err := progress.Group(nightly())
	if err != nil {
		t.Fatal(err)
	}
	if len(of.Backups) != 1 || len(of.Backups[0].Data) != 1 || of.ByStep[2].Of != of.Backups[0] || of.ByStep[8] == of.ByStep[9] {
		t.Fatalf("the sequences are %+v", of)
	}
	for first, want := range map[int][]int{4: {4, 5, 6, 7, 1, 2, 3}, 1: {1, 2, 3}, 8: nil} {
		if have := of.StepsFrom(first); !slices.Equal(have, want) {
			t.Errorf("with step %d begin anew %v, want %v", first, have, want)
		}
	}
	p := nightly()
	p.Steps = p.Steps[:3]
	if _, err := progress.Group(p); err == nil {
		t.Error("data are read for a backup that nothing makes")
	}
}

// A backup that was cut is open from its first step to its last, and keeps its ID.
func TestHowFarARunIs(t *testing.T) {
	for _, x := range []struct {
		name                       string
		steps                      []int
		next                       int
		open, makesRoom, storesNot bool
	}{
		{"not begun", nil, 1, false, false, false},
		{"the data are read", []int{1, 2, 3}, 4, false, false, false},
		{"the manager is stopped", []int{1, 2, 3, 4}, 5, true, false, false},
		{"the backup is made", []int{1, 2, 3, 4, 5, 6, 7}, 8, false, false, false},
		{"it is copied", []int{1, 2, 3, 4, 5, 6, 7, 8}, 9, false, true, true},
	} {
		t.Run(x.name, func(t *testing.T) {
			run := track(t, nightly(), done(x.steps...)...)
			run.RecallIDs()
			if next, left := run.Next(); !left || next.ID != x.next {
				t.Errorf("the next step is %d, want %d", next.ID, x.next)
			}
			if run.AnyOpen() != x.open || run.MayBeDown() != x.open {
				t.Errorf("something is open: %v, may be down: %v, want %v", run.AnyOpen(), run.MayBeDown(), x.open)
			}
			if run.MakesRoom("bucket") != x.makesRoom || run.StoresNothing("bucket") != x.storesNot {
				t.Errorf("only removes from the bucket: %v, stores nothing there: %v", run.MakesRoom("bucket"), run.StoresNothing("bucket"))
			}
			if run.OnlyOnRepositories() != (x.next >= 8) || run.AllDone() {
				t.Errorf("only repositories are left: %v, all is done: %v", run.OnlyOnRepositories(), run.AllDone())
			}
			if id := run.Backups[0].ID; (id != "") != (len(x.steps) > 0) {
				t.Errorf("the backup's ID is %q", id)
			}
		})
	}
	if run := track(t, nightly(), done(1, 2, 3, 4, 5, 6, 7, 8, 9)...); !run.AllDone() || run.OnlyOnRepositories() {
		t.Error("a run whose steps are all done has something left")
	}
}
