package status_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/report/status"
	"github.com/requeen/requeen/internal/state"
)

// The swarm's backups are young, and a volume is in none of them, or in an old one: it is
// named, with its newest copy and with what to type.
func TestDataThatBackupsAreMadeWithout(t *testing.T) {
	const old, newest = "20250302T220000Z-0a1b2c", "20250309T220000Z-0a1b2c"
	for name, c := range map[string]struct {
		backup, says, remedy string // of the volume: the newest that holds it, what is said, what to type
		late                 bool
	}{
		"data-fresh":    {newest, "", "", false},
		"data-left-out": {"", "made without volume.pgdata on w1", "requeen apply -backup", true},
		"data-away":     {old, "w1 can't be reached", "requeen plan -restore=latest -only=volume.pgdata", true},
		"data-back":     {old, "made without volume.pgdata on w1", "To make a backup now", true},
	} {
		r := judged(t, name, nil)
		sources := r.Backups[0].Sources
		if len(sources) != 2 || sources[0].Name != "swarm" || sources[0].BackupID != newest || sources[0].Late ||
			sources[1].Name != "volume.pgdata" || sources[1].Node != "w1" || sources[1].BackupID != c.backup || sources[1].Late != c.late || sources[1].TakenAt.IsZero() != (c.backup == "") {
			t.Errorf("%s: the sources are %+v", name, sources)
		}
		var said []status.Finding
		for _, f := range r.Findings {
			if f.Code == diag.DataNotFresh {
				said = append(said, f)
			}
		}
		if c.says == "" && len(said) == 0 {
			continue
		}
		if len(said) != 1 || said[0].Severity != status.NeedsHand || !strings.Contains(said[0].Text, "volume.pgdata is not backed up") || !strings.Contains(said[0].Text, c.says) || !strings.Contains(said[0].Remedy, c.remedy) {
			t.Errorf("%s: want %q, have %+v", name, c.says, said)
		}
	}
}

// The service works on another node by now: backups of the volume that it has left are no backups
// of its data, however young they are.
func TestDataThatTheServiceHasLeft(t *testing.T) {
	r := judged(t, "data-fresh", func(in *status.Input) {
		db := in.State.Swarm.Service("db_postgres")
		db.Volumes, db.RunsOn = []string{"pgdata"}, []string{in.State.Swarm.Nodes[1].ID}
	})
	if !slices.ContainsFunc(r.Findings, func(f status.Finding) bool {
		return f.Severity == status.NeedsHand && f.Code == diag.DataNotFresh && strings.Contains(f.Text, "db_postgres runs on m2")
	}) || !r.Backups[0].Sources[1].Late {
		t.Errorf("%+v, %+v", r.Backups[0].Sources, r.Findings)
	}
}

// A volume that was empty last night counts as read, and the backup that holds something
// of it is named.
func TestDataThatIsEmptyNow(t *testing.T) {
	r := judged(t, "data-fresh", func(in *status.Input) {
		last := &in.State.Repositories[0].Backups[0]
		before := *last
		before.ID, before.TakenAt = "20250301T030000Z-0a1b2c", last.TakenAt.AddDate(0, 0, -3)
		before.Data = []state.BackupData{last.Data[0]}
		before.Data[0].Files, last.Data[0].Files = 1204, 1
		in.State.Repositories[0].Backups = append(in.State.Repositories[0].Backups, before)
	})
	if !slices.ContainsFunc(r.Findings, func(f status.Finding) bool {
		return f.Severity == status.Note && strings.Contains(f.Text, "volume.pgdata was empty") && strings.Contains(f.Text, "20250301T030000Z-0a1b2c")
	}) || r.Verdict != status.Fine {
		t.Errorf("%s: %+v", r.Verdict, r.Findings)
	}
}

// While the newest backup can't be looked at, nothing is said to be late: it may hold all.
func TestNothingIsLateThatCantBeJudged(t *testing.T) {
	r := judged(t, "data-away", func(in *status.Input) {
		r := &in.State.Repositories[0]
		for i := range r.Backups {
			r.Backups[i].TakenAt = r.Backups[i].TakenAt.AddDate(0, 0, -7)
		}
		r.Backups = append(r.Backups, state.Backup{ID: "20250310T020000Z-0a1b2c", Cluster: in.Config.Cluster.Name, TakenAt: in.Now.Add(-time.Hour),
			Problem: &state.Problem{Code: diag.BackupUnread, Text: "503"}})
	})
	for _, s := range r.Backups[0].Sources {
		if s.Late {
			t.Errorf("%+v", s)
		}
	}
	if slices.ContainsFunc(r.Findings, func(f status.Finding) bool { return f.Code == diag.DataNotFresh }) {
		t.Errorf("%+v", r.Findings)
	}
}
