package verdict

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
)

// backUpInTurn makes a backup of each described copy. "restored" before one marks a quick backup that follows the
// restore of the first copy, and "reverted" that of the copy before the last. With keepsLast only the first and the
// newest backup stay after each regular one.
func backUpInTurn(copies string, keepsLast bool) (newest state.Backup) {
	var earlier []state.Backup
	for i, text := range strings.Split(copies, ", ") {
		text, isRestored := strings.CutPrefix(text, "restored ")
		text, isReverted := strings.CutPrefix(text, "reverted ")
		b := state.Backup{ID: fmt.Sprint(i), Backup: "state", Kind: state.KindRegular, TakenAt: time.Unix(0, 0).Add(time.Duration(i) * 25 * time.Hour)}
		d := describedCopy(text)
		if d.TakenAt = b.TakenAt.Add(-time.Minute); isRestored {
			b.Kind, d.RestoredFrom = state.KindQuick, "0"
		} else if isReverted {
			b.Kind, d.RestoredFrom = state.KindQuick, fmt.Sprint(i-2)
		}
		b.Data = MarkSuspectCopies([]state.BackupData{d}, "state", earlier, func(string) bool { return false })
		if strings.Contains(text, "RELEASED") { // 682e5215 recorded no time
			b.Data[0].RestoredAsOf = time.Time{}
		}
		if b.Kind == state.KindRegular {
			b.Changes = DataChangesForManifest(b.Data, "state", earlier, b.TakenAt)
			MarkRepairedDataLosses(&b, b.Data, earlier)
			if newest = b; keepsLast {
				earlier = earlier[:min(1, len(earlier))]
			}
		}
		earlier = append(earlier, b)
	}
	return newest
}

func TestTheNewestManifestKnowsWhichLossesAreOpen(t *testing.T) {
	for name, c := range map[string]struct{ copies, openSince string }{
		"dropped":                    {"a=9000 b=900, a=9000, a=9000", "0"},
		"restored":                   {"a=9000 b=900, a=9000, restored a=9000 b=900, a=9000 b=901, a=9000 b=902", ""},
		"loaded by hand":             {"a=9000 b=900, a=9000, a=9000 b=900, a=9000 b=910", ""},
		"partly loaded":              {"a=9000 b=900, a=9000, a=9000 b=500", "0"},
		"only new rows":              {"a=9000 b=900, a=9000 b=200, a=9000 b=400, a=9000 b=600, a=9000 b=800, a=9000 b=1000", "0"},
		"restored after new rows":    {"a=9000 b=900, a=9000 b=300, a=9000 b=500, a=9000 b=700, restored a=9000 b=900, a=9000 b=900", ""},
		"restored by a release":      {"b=900, b=300, b=500, b=700, restored RELEASED b=900, b=900", ""},
		"restored, and lost again":   {"a=9000 b=900, a=9000 b=200, restored a=9000 b=900, a=9000 b=200", "2"},
		"one of two tables":          {"a=9000 b=900 c=800, a=9000, a=9000 b=900", "0"},
		"bytes copied back":          {"MIB=100, MIB=40, MIB=100, MIB=101", ""},
		"bytes grow again":           {"MIB=100, MIB=40, MIB=60, MIB=80, MIB=100", "0"},
		"lost again much later":      {"a=900 b=50000, a=900 b=10000, restored a=900 b=50000, a=900 b=50000, a=900 b=50000, a=900 b=10000", "4"},
		"refilled, and purged again": {"a=900 b=50000, a=900 b=10000, a=900 b=50000, a=900 b=50000, a=900 b=10000", ""},
		"new rows are restored":      {"b=900, b=300, b=500, b=700, b=900, b=910, reverted b=900, b=905", "0"},
		"new rows after no count":    {"b=900, b=300, b=500, b=700, PAUSED, b=800", "0"},
		"new rows, one count fails":  {"a=90 b=900, a=90 b=300, a=90 b=500, a=90 b=700, a=90 b=?, a=90 b=800", "0"},
		"counted again":              {"a=9000, PAUSED, a=9000, a=9000", ""},
	} {
		for _, keepsLast := range []bool{false, true} {
			changes := backUpInTurn(c.copies, keepsLast).Changes
			open := lists.Filter(changes, func(c state.DataChange) bool { return c.RepairedAt.IsZero() })
			got := strings.Join(lists.Map(open, func(c state.DataChange) string { return c.Before }), ",")
			if got != c.openSince || len(changes) == 0 {
				t.Errorf("%s (pruned: %t): open since %q, want %q: %+v", name, keepsLast, got, c.openSince, changes)
			}
		}
	}
}

func TestARepairIsComparedWithTheNewestCountedCopy(t *testing.T) {
	for _, keepsLast := range []bool{false, true} {
		purge := backUpInTurn("b=900, b=300, PAUSED, b=900", keepsLast).Changes[0]
		if isOpen := purge.RepairedAt.IsZero(); isOpen != keepsLast {
			t.Errorf("the counted copy is pruned: %t, and the loss is open: %t", keepsLast, isOpen)
		}
	}
}

func TestRewrittenFilesThatOnlyAgeAreNotRepaired(t *testing.T) {
	backup := func(day int, old int64) *state.Backup {
		d := state.BackupData{Kind: state.DataVolume, Name: "uploads", Lasting: &state.Lasting{Files: 700, Bytes: 1 << 20, Old: old}}
		return &state.Backup{TakenAt: time.Unix(0, 0).AddDate(0, 0, day), Data: []state.BackupData{d}}
	}
	before := backup(0, 700)
	l := dataLoss{state.DataChange{Kind: state.FilesRewritten, Source: "volume.uploads"}, pastCopy{&before.Data[0], before}}
	after := func(last *state.Backup) copyHistory {
		return newCopyHistory("", []state.Backup{*last}, func(string) bool { return false })
	}
	if !l.isRepairedIn(backup(2, 700), after(backup(1, 0))) {
		t.Error("the old files are back, and the loss is open")
	}
	if l.isRepairedIn(backup(8, 700), after(backup(7, 0))) {
		t.Error("the rewritten files count as the old ones after a week")
	}
	l.At = backup(1, 0).TakenAt
	for day, want := range map[int]bool{0: true, 1: false, 5: false} {
		restored := backup(9, 700)
		restored.Data[0].RestoredAsOf = backup(day, 0).TakenAt
		if got := l.isRepairedIn(restored, after(backup(8, 700))); got != want {
			t.Errorf("the restore of day %d repairs the loss of day 1: %t", day, got)
		}
	}
}
