package wal_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/plantest"
	"github.com/requeen/requeen/plan/document"
)

func TestNoRestoreDropsStoredCommitsSilently(t *testing.T) {
	id := plantest.Aged(5 * time.Hour).ID
	idle := func(st *state.State, _ *state.LocalDatabase) {
		stream := hourlyStream("a", 30*time.Hour, 5*time.Hour)
		stream.Batches = append(stream.Batches, state.WALBatch{Start: stream.End(), End: stream.End(), Until: ago(time.Hour)})
		st.Repositories[0].WAL = []state.WALStream{stream}
	}
	damaged := func(st *state.State, _ *state.LocalDatabase) { damageBatch(st, 3*time.Hour) }
	unlisted := func(st *state.State, _ *state.LocalDatabase) {
		st.Repositories[0].WAL, st.Repositories[0].WALProblem = nil, &state.Problem{Text: "timeout"}
	}
	withGap := func(st *state.State, _ *state.LocalDatabase) {
		st.Repositories[0].WAL = []state.WALStream{hourlyStream("a", 30*time.Hour, 20*time.Hour), hourlyStream("b", 10*time.Hour, time.Hour)}
	}
	undone := func(st *state.State, _ *state.LocalDatabase) {
		newest := st.Repositories[0].Backups[0]
		st.Repositories[0].Restores = []state.RestoreNote{{At: ago(time.Minute), Epoch: newest.Epoch,
			RevertedPart: state.RevertedPart{ID: "volume.pg", From: newest.ID, IsComplete: true, OutdatedAt: newest.TakenAt}}}
	}
	lostRows := func(st *state.State, _ *state.LocalDatabase) {
		suspect := baseBackup(st, 2*time.Hour)
		suspect.Data[0].Suspect, suspect.Data[0].LostSince = "has lost rows", id
		plantest.Keep(st, suspect, baseBackup(st, 5*time.Hour))
	}
	stoppedInBackup := func(st *state.State, _ *state.LocalDatabase) {
		st.Repositories[0].Backups[0].Data[0].Databases[0].WAL = nil
	}
	for name, test := range map[string]struct {
		restore       string
		edit          func(*state.State, *state.LocalDatabase)
		until         time.Time
		needsApproval bool
		offers        []string
	}{
		"latest":                  {restore: "latest", needsApproval: true, offers: []string{id, "latest+wal"}},
		"latest of an idle one":   {restore: "latest", edit: idle},
		"latest with unknown WAL": {restore: "latest", edit: unlisted, needsApproval: true, offers: []string{id}},
		"an ID":                   {restore: id},
		"latest+wal":              {restore: "latest+wal", until: ago(time.Hour)},
		"ID+wal":                  {restore: id + "+wal", until: ago(time.Hour)},
		"an older ID+wal":         {restore: plantest.Aged(29*time.Hour).ID + "+wal", until: ago(time.Hour)},
		"an ID+wal before a gap": {restore: plantest.Aged(29*time.Hour).ID + "+wal", edit: withGap, until: ago(20 * time.Hour),
			needsApproval: true},
		"+wal with a loss of rows": {restore: "latest+wal", edit: lostRows, until: ago(time.Hour), needsApproval: true},
		"+wal after a restore":     {restore: "latest+wal", edit: undone, until: ago(time.Hour)},
		"+wal up to damage":        {restore: id + "+wal", edit: damaged, until: ago(3 * time.Hour), needsApproval: true},
		"ID+wal without a base":    {restore: id + "+wal", edit: stoppedInBackup, until: ago(time.Hour)},
		"latest+wal without one":   {restore: "latest+wal", edit: stoppedInBackup, until: ago(time.Hour)},
	} {
		g := running(test.edit)
		g.Restore, g.Only = test.restore, []string{"volume.pg"}
		p := planWithBlock(t, g)
		replay, _ := onlyReplay(p)
		needsApproval := slices.Contains(document.CodesNeedingApproval(p), diag.OlderCopyUsed)
		if !has(p, document.RestoreVolume) || !replay.StoredUntil.Equal(test.until) || needsApproval != test.needsApproval {
			t.Errorf("%s: the replay is %+v\n%s\n%s", name, replay, plantest.AllWords(p), plantest.UnmetText(p))
		}
		remedy := lists.Find(p.Hazards, func(h document.Hazard) bool { return h.Code == diag.OlderCopyUsed }).Remedy
		for _, argument := range test.offers {
			if !strings.Contains(remedy, "-restore="+argument+" -only=volume.pg") {
				t.Errorf("%s: the remedy lacks -restore=%s: %s", name, argument, remedy)
			}
		}
	}
}

func TestBothEndsOfAPrintedWindowCanBeRestored(t *testing.T) {
	const fraction = 430 * time.Millisecond
	for name, edit := range map[string]func(*state.Backup){
		"the copy ends last":   func(b *state.Backup) { b.Data[0].Databases[0].WAL.EndedAt = b.TakenAt.Add(fraction) },
		"the backup ends last": func(b *state.Backup) { b.TakenAt = b.Data[0].Databases[0].WAL.EndedAt.Add(2 * time.Second) },
	} {
		g := running(func(st *state.State, _ *state.LocalDatabase) { edit(&st.Repositories[0].Backups[1]) })
		in := inputWith(t, g, pointInTimeBlock)
		window := cluster.WALArchive(in.Config, in.State, "db").SelectableWindows()[0]
		for _, end := range []time.Time{window.From, window.To} {
			g.Restore, g.Only = end.UTC().Format(time.DateTime)+" UTC", []string{"volume.pg"}
			p := planWithBlock(t, g)
			if replay, _ := onlyReplay(p); !replay.Target.Equal(end) {
				t.Errorf("%s: -restore=%s has the replay %+v; %s", name, g.Restore, replay, plantest.UnmetText(p))
			}
		}
	}
}
