package verdict

import (
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
)

// countedHistory makes a backup every two days, so that no copy is compared only for being recent.
type countedHistory struct {
	t       *testing.T
	backups []state.Backup
	made    int
}

// backUp adds a backup. Its copies are separated by " & ", and each has the words of describedCopy and these:
//
//	!, +     the copy must be suspect; it must have a new message
//	<N       it must name backup N as the last before its loss
//	FROM=N   it is the first after the restore of backup N
//	REGULAR  the backup is a regular one despite FROM=N
//	WAL      its server's WAL is stored
//	DUMP     it is a dump
//	MISSING  it could not be read
//	RENAMED  its server has another name
//	ALONE    retention then deletes all other backups
//	| WORDS  the tables of a second server in the source
func (h *countedHistory) backUp(text string) {
	h.t.Helper()
	b := state.Backup{ID: strconv.Itoa(h.made), Backup: "state", Kind: state.KindRegular,
		TakenAt: time.Date(2026, 3, 1+2*h.made, 0, 0, 0, 0, time.UTC)}
	h.made++
	texts := strings.Split(text, " & ")
	copies := lists.Map(texts, func(text string) state.BackupData { return copyAt(b.TakenAt, text) })
	copies = MarkSuspectCopies(copies, "state", h.backups, func(string) bool { return strings.Contains(text, "ACCEPT") })
	if strings.Contains(text, "FROM=") && !strings.Contains(text, "REGULAR") {
		b.Kind = state.KindQuick
	} else {
		b.Changes = DataChangesForManifest(copies, "state", h.backups, b.TakenAt)
	}
	for i, d := range copies {
		_, since, namesBackup := strings.Cut(texts[i], "<")
		if d.IsSuspect() != strings.HasPrefix(texts[i], "!") || namesBackup && d.LostSince != since {
			h.t.Errorf("backup %s (%s) has the doubt %q since %q", b.ID, texts[i], d.Suspect, d.LostSince)
		}
		isNew := func(c state.DataChange) bool { return c.Source == d.ID() && c.At.Equal(b.TakenAt) }
		if slices.ContainsFunc(b.Changes, isNew) != strings.Contains(texts[i], "+") {
			h.t.Errorf("backup %s (%s) has the changes %+v", b.ID, texts[i], b.Changes)
		}
	}
	if b.Data = lists.Map(copies, state.BackupData.Public); strings.Contains(text, "ALONE") {
		h.backups = nil
	}
	h.backups = append(h.backups, b)
}

func copyAt(at time.Time, text string) state.BackupData {
	text, _, _ = strings.Cut(strings.TrimLeft(text, "!+"), "<")
	text, second, hasSecond := strings.Cut(text, "|")
	isOwnWord := func(word string) bool {
		own := []string{"REGULAR", "WAL", "DUMP", "MISSING", "RENAMED", "ALONE"}
		return slices.Contains(own, word) || strings.HasPrefix(word, "FROM=")
	}
	d := describedCopy(strings.Join(slices.DeleteFunc(strings.Fields(text), isOwnWord), " "))
	for word := range strings.FieldsSeq(text) {
		switch name, value, _ := strings.Cut(word, "="); name {
		case "FROM":
			d.RestoredFrom = value
		case "WAL":
			d.Databases[0].WAL = &state.WALBase{}
		case "DUMP":
			d.Kind, d.Databases, d.Dump = state.DataDatabase, nil, &state.Dump{Service: "db", Kind: state.PostgreSQL}
		case "MISSING":
			d.Missing = true
		case "RENAMED":
			d.Databases[0].Name, d.Contents[0].Name = "renamed", "renamed"
		}
	}
	if hasSecond {
		other := describedCopy(second)
		other.Databases[0].Name, other.Databases[0].Directory, other.Contents[0].Name = "other", "other", "other"
		d.Databases, d.Contents = append(d.Databases, other.Databases...), append(d.Contents, other.Contents...)
		if other.Instances != nil {
			d.Instances = append(d.Instances, state.Instance{Kind: state.PostgreSQL, Directory: "other", Mark: "two"})
		}
	}
	d.TakenAt = at
	return d
}

func TestBackupsWithoutCountsHideNoLoss(t *testing.T) {
	for name, backups := range map[string]string{
		"stopped":                           "a=5000, DOWN, DOWN, !a=0 <0",
		"not read":                          "a=5000, MISSING, !a=0 <0",
		"a failed dump":                     "DUMP a=5000, DUMP MISSING, !DUMP a=0 <0",
		"stopped for longer than retention": "a=5000, DOWN, DOWN ALONE, DOWN, !a=0 <2, !a=0 <2, a=5000",
		"a locked table":                    "a=5000 b=9000, a=? b=9000, a=? b=9000, !a=0 b=9000 <0",
		"one of two servers is stopped":     "a=5000 | b=9000, DOWN | b=9000, !a=0 | b=9000 <0",
		"a purge in the other server":       "a=5000 | b=9000, +DOWN | b=2000, !a=0 | b=2000 <1",
		"stopped during an alarm":           "a=5000 b=9000, !a=0 b=9000, !DOWN, !a=0 b=0 <2",
		"accepted while stopped":            "a=5000 b=9000, !a=0 b=9000, !DOWN, ACCEPT DOWN, !a=0 b=0 <3",
		"restored while stopped":            "a=5000, a=6000, FROM=0 DOWN, !a=0 <2, !a=0 <2, a=5000",
		"and stays stopped":                 "a=5000, a=6000, FROM=0 DOWN, DOWN, DOWN, !a=0 <2",
		"the restored backup is deleted":    "a=5000, a=6000, FROM=0 DOWN, DOWN ALONE, !a=0 <3",
		"the restored backup has no counts": "a=5000, DOWN, a=6000, FROM=1 DOWN, !a=0 <3",
		"restored after an alarm":           "a=5000, !a=0, FROM=0 DOWN, !a=0 <2",
		"restored to a time before one":     "WAL a=5000, !WAL a=0, FROM=0 DOWN, !a=0 <2",
		"restored after a purge":            "a=5000, +a=900, FROM=0 DOWN, !a=0 <2",
		"a purge after the restore":         "a=5000, a=6000, FROM=0 DOWN, +a=900, a=900",
	} {
		t.Run(name, func(t *testing.T) { makeBackups(t, backups) })
	}
}

func TestFewerRowsOnPurposeRaiseNoAlarm(t *testing.T) {
	for name, backups := range map[string]string{
		"an older backup":                "a=20, a=9000, FROM=0 DOWN, DOWN, a=20, a=21",
		"an older backup without counts": "DOWN, a=9000, FROM=0 DOWN, a=20",
		"a time after an accepted loss":  "WAL a=5000 b=9000, !a=0 b=9000, ACCEPT a=0 b=9000, FROM=0 DOWN, a=0 b=9000",
		"a time after a purge":           "WAL a=5000 b=9000, +a=900, FROM=0 DOWN, a=900",
		"an accepted loss":               "a=5000, !a=0, !DOWN, ACCEPT DOWN, a=0",
		"lost files are accepted":        "a=5000, !DOWN MIB=0, ACCEPT DOWN MIB=0, a=0 MIB=0",
		"a new home":                     "a=5000, NEWHOME DOWN, DOWN, a=0",
	} {
		t.Run(name, func(t *testing.T) { makeBackups(t, backups) })
	}
}

func TestARestoredDumpHidesNoOtherLoss(t *testing.T) {
	const (
		grown   = "a=5000 | b=20 & DUMP a=5000, a=5000 | b=9000 & DUMP a=5000, "
		emptied = grown + "!a=5000 | b=0 & DUMP a=5000, "
		failed  = " & FROM=0 REGULAR DUMP MISSING"
		failing = "a=20 & DUMP a=20, a=30 & DUMP a=30, a=20" + failed + ", a=9000" + failed
	)
	for name, backups := range map[string]string{
		"of another server":        emptied + "!a=5000 | b=0 & FROM=0 DUMP a=5000",
		"that is stopped":          emptied + "!a=5000 & FROM=0 DUMP a=5000",
		"and was in the last copy": emptied + "!a=5000 & DUMP a=5000, !a=5000 & FROM=0 DUMP a=5000",
		"of files": "a=50 MIB=0 & DUMP a=50, a=50 & DUMP a=50, !DOWN MIB=0 & DUMP MISSING, " +
			"!a=50 MIB=0 & FROM=0 DUMP a=50",
		"while the dump fails":      failing + ", !a=0" + failed + ", !a=0" + failed,
		"when it works again":       failing + ", !a=0 & FROM=0 REGULAR DUMP a=0",
		"and the files were unread": failing + ", MISSING & FROM=0 REGULAR DUMP a=9000, !a=0 & !DUMP a=0",
		"of files that had no counts": "PAUSED & DUMP a=5000, a=5000 & DUMP a=5000, FROM=0 DUMP a=5000, " +
			"!a=0 & DUMP MISSING",
		"after the dump has grown": "a=20 & DUMP a=20, a=5000 & DUMP a=5000, FROM=0 DUMP a=20, " +
			"MISSING & DUMP a=9000, !a=0 & DUMP MISSING",
	} {
		t.Run(name, func(t *testing.T) { makeBackups(t, backups) })
	}
}

func TestRepeatedCountsConcernOnlyTheirDatabase(t *testing.T) {
	for name, backups := range map[string]string{
		"the other's alarm ends":  "a=5000 | b=9000, a=5000, a=5000, a=5000, !a=0, a=5000, a=5000",
		"although it was counted": "a=5000 | b=9000, a=5000, !a=0 | b=9000, a=5000, a=5000",
		"also after a stop":       "a=5000 | b=9000, a=5000, !a=0, !DOWN, !DOWN, a=5000",
		"its own alarm lasts": "a=5000 | b=9000, +DOWN | b=2000, !a=0 | b=2000 <1, !DOWN | b=2000, !DOWN | b=2000, " +
			"a=5000 | b=2000",
		"the other shrinks slowly":    "a=5000 | b=9000, a=5000, a=3000, a=1800",
		"it returns after retention":  "a=5000 | b=9000, a=5000 ALONE, a=3000, a=1800 | b=9000",
		"it returns":                  "a=5000 | b=9000, a=5000, a=3000, a=1800 | b=9000",
		"its files have left":         "FILES a=500 | FILES b=90000, FILES a=500, FILES RENAMED a=500",
		"its files are still present": "FILES a=5000 | FILES b=9000, FILES DOWN ALONE | FILES b=9000, !FILES a=0 | FILES b=9000",
	} {
		t.Run(name, func(t *testing.T) { makeBackups(t, backups) })
	}
}

func makeBackups(t *testing.T, backups string) {
	t.Helper()
	h := countedHistory{t: t}
	for text := range strings.SplitSeq(backups, ", ") {
		h.backUp(text)
	}
}
