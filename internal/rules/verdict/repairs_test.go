package verdict

import (
	"testing"

	"github.com/requeen/requeen/internal/state"
)

func TestRowsAreCountedAgainOnceEveryDatabaseIs(t *testing.T) {
	both := &state.BackupData{Contents: []state.Contents{{Kind: state.PostgreSQL, Name: "shop"}, {Kind: state.SQLite, Name: "wiki"}}}
	if !hasRowCountsAgain(both, both) {
		t.Error("the note stays although all rows are counted")
	}
	if hasRowCountsAgain(both, &state.BackupData{Contents: both.Contents[:1]}) || hasRowCountsAgain(both, nil) {
		t.Error("the note ends although a database is not counted")
	}
}

func TestWhenACopyHasItsLostDataAgain(t *testing.T) {
	before := describedCopy("orders=20000 users=50 MIB=100")
	purge := state.DataChange{Kind: state.RowsPurged, Part: state.NewTable("orders", 0).Mark, Had: 20000}
	shrinking := state.DataChange{Kind: state.SourceShrunk}
	for _, c := range []struct {
		change state.DataChange
		copy   string
		want   bool
	}{
		{purge, "orders=~19000 users=50", true},
		{purge, "orders=400 users=30000", false},
		{purge, "orders=? users=50", false},
		{purge, "users=50", false},
		{purge, "DOWN", false},
		{shrinking, "MIB=95", true},
		{shrinking, "MIB=55", false},
	} {
		if got := (dataLoss{c.change, pastCopy{BackupData: &before}}).isMostlyPresentIn(new(describedCopy(c.copy))); got != c.want {
			t.Errorf("%s, and then %s: the data are back is %t, want %t", c.change.Kind, c.copy, got, c.want)
		}
	}
	fewFiles := describedCopy("MIB=95")
	fewFiles.Lasting.Files = 9
	if (dataLoss{shrinking, pastCopy{BackupData: &before}}).isMostlyPresentIn(&fewFiles) {
		t.Error("a copy with most bytes but few files counts as whole")
	}
}

func TestUnmeasuredPathIsNoBaselineForRegrowth(t *testing.T) {
	copyWith := func(owned ...state.OwnedPath) *state.BackupData {
		return &state.BackupData{Kind: state.DataDirectory, Name: state.DiscoveredSourceName("/srv", ""), Path: "/srv", Owned: owned}
	}
	measured := func(files int64) *state.BackupData {
		return copyWith(state.OwnedPath{Path: "shop", Lasting: &state.Lasting{Files: files, Bytes: files << 20}})
	}
	before := measured(1000)
	loss := dataLoss{state.DataChange{Kind: state.SourceShrunk, Part: before.InnerID("shop")}, pastCopy{BackupData: before}}
	for name, unmeasured := range map[string]*state.BackupData{
		"the application was not deployed": copyWith(),
		"the files were not counted":       copyWith(state.OwnedPath{Path: "shop"}),
	} {
		if loss.hasRegrownAtOnce([]pastCopy{{BackupData: unmeasured}, {BackupData: measured(790)}}, measured(810)) {
			t.Errorf("%s: gradual growth counts as a repair", name)
		}
		if !loss.hasRegrownAtOnce([]pastCopy{{BackupData: unmeasured}, {BackupData: measured(10)}}, measured(1000)) {
			t.Errorf("%s: the return of all files does not count as a repair", name)
		}
		if loss.isMostlyPresentIn(unmeasured) {
			t.Errorf("%s: the lost files count as present", name)
		}
	}
}
