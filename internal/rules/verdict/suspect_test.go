package verdict

import (
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/state"
)

func TestMarkSuspect(t *testing.T) {
	const mib = 1 << 20
	type change = func(*state.BackupData)
	copyWith := func(bytes int64, changes ...change) state.BackupData {
		d := state.BackupData{Kind: state.DataVolume, Name: "db", Node: "m1", Found: true, Bytes: bytes}
		for _, c := range changes {
			c(&d)
		}
		return d
	}
	rabbitNodes := func(n int) change { return func(d *state.BackupData) { d.RabbitNodes = n } }
	lasting := func(files, bytes int64, rule string) change {
		return func(d *state.BackupData) { d.Lasting = &state.Lasting{Files: files, Bytes: bytes, Rule: rule} }
	}
	instance := func(directory, mark string) change {
		return func(d *state.BackupData) {
			d.Instances = append(d.Instances, state.Instance{Kind: state.PostgreSQL, Directory: directory, Mark: mark})
		}
	}
	server := func(directory string) change {
		return func(d *state.BackupData) {
			d.Databases = []state.Database{{Kind: state.PostgreSQL, Name: "db", Method: state.ByBaseBackup, Directory: directory}}
		}
	}
	released := func(d *state.BackupData) { d.ShrunkFrom = 10 * mib }
	replaced := func(d *state.BackupData) { d.Suspect, d.Replaces = "holds a new PostgreSQL", d.ID() }
	onW1 := func(d *state.BackupData) { d.Node = "w1" }
	type copies = []state.BackupData
	for name, c := range map[string]struct {
		earlier copies // of one night each, the oldest first
		now     state.BackupData
		want    string
	}{
		"the first":                       {nil, copyWith(1), ""},
		"half is left":                    {copies{copyWith(10 * mib)}, copyWith(5 * mib), ""},
		"compacted":                       {copies{copyWith(10 * mib)}, copyWith(mib), ""},
		"emptied":                         {copies{copyWith(10 * mib)}, copyWith(1024), "from 10.0 MiB to 1.0 KiB"},
		"a small one":                     {copies{copyWith(1000)}, copyWith(1), ""},
		"the newest counts":               {copies{copyWith(10 * mib), copyWith(6 * mib)}, copyWith(4 * mib), ""},
		"a release found it suspect":      {copies{copyWith(10 * mib), copyWith(mib, released)}, copyWith(mib), "from 10.0 MiB"},
		"a rotated log":                   {copies{copyWith(10*mib, lasting(5, 900, "a"))}, copyWith(1000, lasting(5, 900, "a")), ""},
		"a growing log hides no loss":     {copies{copyWith(10*mib, lasting(5, 9*mib, "a"))}, copyWith(10*mib, lasting(2, mib, "a")), "from 9.0 MiB"},
		"small files":                     {copies{copyWith(mib, lasting(502, 9000, "a"))}, copyWith(mib, lasting(21, 400, "a")), "from 502 files to 21"},
		"the first measure":               {copies{copyWith(10 * mib)}, copyWith(10*mib, lasting(5, 900, "a")), ""},
		"a new pattern":                   {copies{copyWith(10*mib, lasting(5, 9*mib, "a"))}, copyWith(10*mib, lasting(1, 900, "b")), ""},
		"a second RabbitMQ folder":        {copies{copyWith(mib, rabbitNodes(1))}, copyWith(mib, rabbitNodes(2)), "has a new folder rabbit@HOSTNAME"},
		"RabbitMQ folders, first counted": {copies{copyWith(mib)}, copyWith(mib, rabbitNodes(2)), ""},
		"a cache":                         {copies{copyWith(10 * mib)}, copyWith(0, func(d *state.BackupData) { d.MayShrink = true }), ""},
		"a larger new database":           {copies{copyWith(mib, instance(".", "a"))}, copyWith(9*mib, instance(".", "b")), "holds a new PostgreSQL"},
		"after a night without a mark":    {copies{copyWith(mib, instance(".", "a")), copyWith(mib)}, copyWith(mib, instance(".", "b")), "holds a new PostgreSQL"},
		"a new data directory": {copies{copyWith(mib, instance("./17", "a"), server("./17"))},
			copyWith(2*mib, instance("./17", "a"), instance("./18", "b"), server("./18")), "holds a new PostgreSQL of db"},
		"a renamed data directory":                 {copies{copyWith(mib, instance("./17", "a"), server("./17"))}, copyWith(mib, instance("./pg", "a"), server("./pg")), ""},
		"a database is gone from many uploads":     {copies{copyWith(9*mib, instance("./db", "a"), server("./db"))}, copyWith(8*mib, lasting(9, 8*mib, "a")), "no longer holds its PostgreSQL"},
		"a wiped database in a volume called logs": {copies{copyWith(9*mib, instance(".", "a"), server("."))}, copyWith(0, lasting(0, 0, "a"), func(d *state.BackupData) { d.MayShrink = true }), "no longer holds"},
		"an unused data directory is removed":      {copies{copyWith(9*mib, instance("./old", "a"))}, copyWith(8*mib, lasting(9, 8*mib, "a")), ""},
		"back on the old data directory": {copies{copyWith(mib, instance("./17", "a"), server("./17")), copyWith(mib, instance("./17", "a"), instance("./18", "b"), server("./18"), replaced)},
			copyWith(mib, instance("./17", "a"), instance("./18", "b"), server("./17")), ""},
		"uploads beside a large file": {copies{copyWith(mib, lasting(502, 325*mib, "a"))}, copyWith(mib, lasting(21, 301*mib, "a")), "from 502 files"},
		"packed files":                {copies{copyWith(mib, lasting(3000, mib, "a"))}, copyWith(mib, lasting(9, mib, "a")), ""},
		"moved with its data":         {copies{copyWith(9000)}, copyWith(9000, onW1), ""},
	} {
		var earlier []state.Backup
		for night, d := range c.earlier {
			earlier = append(earlier, state.Backup{Backup: "state", TakenAt: time.Unix(int64(night)*86400, 0), Data: copies{d}})
		}
		got := MarkSuspectCopies(copies{c.now}, "state", earlier, func(string) bool { return false })[0]
		if got.IsSuspect() != (c.want != "") || !strings.Contains(got.Suspect, c.want) {
			t.Errorf("%s: %q, want %q", name, got.Suspect, c.want)
		}
	}
}

func TestADatabaseFromAnotherSourceIsNoRuin(t *testing.T) {
	volume := func(name, mark string) state.BackupData {
		return state.BackupData{Kind: state.DataVolume, Name: name, Instances: []state.Instance{{Kind: state.PostgreSQL, Directory: ".", Mark: mark}}}
	}
	earlier := []state.Backup{{Data: []state.BackupData{volume("shop", "production"), volume("stage", "empty")}}}
	for mark, want := range map[string]state.Grade{"production": state.GradeGood, "new": state.GradeRuined} {
		if d := MarkSuspectCopies([]state.BackupData{volume("stage", mark)}, "", earlier, func(string) bool { return false })[0]; d.Grade() != want {
			t.Errorf("%s: %+v", mark, d)
		}
	}
}

func TestOnlyTheCopiesOfOneHomeAreCompared(t *testing.T) {
	large := state.BackupData{Kind: state.DataVolume, Name: "db", Node: "w1", Found: true, Bytes: 9 << 20}
	small := large
	small.Node, small.Bytes = "m1", 200
	accepted, left := small, small
	accepted.IsAccepted, left.IsLeftBehind = true, true
	earlier := []state.Backup{{Backup: "all", Data: []state.BackupData{large}}}
	marked := MarkSuspectCopies([]state.BackupData{small, accepted, left}, "all", earlier, func(string) bool { return false })
	if !marked[0].IsSuspect() || marked[1].IsSuspect() || marked[2].IsSuspect() {
		t.Errorf("suspect are %q, %q and %q", marked[0].Suspect, marked[1].Suspect, marked[2].Suspect)
	}
	if !marked[1].AcceptedAt.After(earlier[0].TakenAt) {
		t.Error("later backups would be compared with the data that were given up")
	}
}
