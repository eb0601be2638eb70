package wal_test

import (
	"regexp"
	"slices"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/base/cmdline"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/rules/verdict"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/plantest"
	"github.com/requeen/requeen/plan/document"
)

func TestRemedyForLostDataKeepsTheWAL(t *testing.T) {
	recovery := plantest.AllWiped("recovery", "")
	storeHistory(recovery.State)
	for i := range recovery.State.Hosts {
		recovery.State.Hosts[i].Storage = nil // The plan can't tell whether the volume has data, and explains both cases.
	}
	remedyOf := func(p *document.Plan) string {
		match := regexp.MustCompile(`-restore=(\S+) -only=volume.pg`).FindStringSubmatch(plantest.AllWords(p))
		if match == nil {
			t.Fatalf("the plan offers no restore:\n%s\n%s", plantest.AllWords(p), plantest.UnmetText(p))
		}
		return match[1]
	}
	later := running(nil)
	later.Restore, later.Only = remedyOf(planWithBlock(t, recovery)), []string{"volume.pg"}
	if replay, _ := onlyReplay(planWithBlock(t, later)); !replay.Target.IsZero() || !replay.StoredUntil.Equal(ago(time.Hour)) {
		t.Errorf("-restore=%s has the replay %+v", later.Restore, replay)
	}
	if restore := remedyOf(plantest.Protected(t, recovery, "")); restore != plantest.Aged(5*time.Hour).ID {
		t.Errorf("without the block, the remedy has -restore=%s", restore)
	}
}

func TestRemedyGivesEachLostDatabaseItsOwnWAL(t *testing.T) {
	const block = "  point_in_time { databases = [\"database.db\", \"database.wiki\"] }\n"
	named := plantest.Aged(5 * time.Hour).ID
	withWAL := cmdline.WithWAL(named)
	for name, test := range map[string]struct {
		wikiEndsEarlier time.Duration
		edit            func(r *state.Repository, wiki *state.BackupData)
		want            string
	}{
		"one run has stored both": {wikiEndsEarlier: 2 * time.Second, want: withWAL},
		"one has stopped earlier": {wikiEndsEarlier: 30 * time.Minute, want: withWAL},
		"one has no WAL":          {edit: func(r *state.Repository, _ *state.BackupData) { r.WAL = r.WAL[:1] }, want: withWAL},
		"one is in an older backup": {
			edit: func(r *state.Repository, wiki *state.BackupData) {
				r.Backups[1].Data = append(r.Backups[1].Data, *wiki)
				wiki.Missing = true
			},
			wikiEndsEarlier: time.Second, want: withWAL,
		},
		"one has lost rows since": {
			edit: func(r *state.Repository, wiki *state.BackupData) {
				later := plantest.Aged(2 * time.Hour)
				later.SwarmID, later.Cluster, later.Data = r.Backups[0].SwarmID, r.Backups[0].Cluster, []state.BackupData{*wiki}
				later.Data[0].LostSince = named
				r.Backups = append(r.Backups, later)
			},
			want: named,
		},
	} {
		in := inputWith(t, running(func(st *state.State, _ *state.LocalDatabase) {
			r, wiki, stream := &st.Repositories[0], baseBackup(st, 5*time.Hour).Data[0], hourlyStream("b", 30*time.Hour, time.Hour)
			wiki.Name, wiki.Databases[0].Name, stream.Database = "wiki", "wiki", "wiki"
			stream.Batches[len(stream.Batches)-1].Until = ago(time.Hour + test.wikiEndsEarlier)
			r.Backups[0].Data, r.WAL = append(r.Backups[0].Data, wiki), append(r.WAL, stream)
			if test.edit != nil {
				test.edit(r, &r.Backups[0].Data[1])
			}
		}), block)
		history := cluster.Join(in.Config, in.State).History
		if got := history.RestoreArgumentForLostData(named, "volume.pg", "volume.wiki"); got != test.want {
			t.Errorf("%s: the remedy has -restore=%s, want %s", name, got, test.want)
		}
	}
}

func TestRemedyFollowsARestoreToBeforeTheNewestBackup(t *testing.T) {
	g := running(func(st *state.State, _ *state.LocalDatabase) {
		forked := hourlyStream("b", 20*time.Hour, 0)
		forked.Timeline, forked.History = 2, []state.WALFork{{Timeline: 1, At: positionAt(20 * time.Hour)}}
		st.Repositories[0].WAL = append(st.Repositories[0].WAL, forked)
	})
	in := inputWith(t, g, pointInTimeBlock)
	g.Restore = cluster.Join(in.Config, in.State).History.RestoreArgumentForLostData(plantest.Aged(5*time.Hour).ID, "volume.pg")
	g.Only = []string{"volume.pg"}
	replay, backup := onlyReplay(planWithBlock(t, g))
	if !replay.StoredUntil.Equal(ago(0)) || backup != plantest.Aged(29*time.Hour).ID {
		t.Errorf("-restore=%s has the replay %+v on backup %q, want the end of the new timeline", g.Restore, replay, backup)
	}
}

func TestRestoreOfLostDataKeepsItsScope(t *testing.T) {
	named := plantest.Aged(5 * time.Hour).ID
	for isLeftBehind, want := range map[bool]string{false: cmdline.WithWAL(named), true: named} {
		in := inputWith(t, running(func(st *state.State, _ *state.LocalDatabase) {
			st.Repositories[0].Backups[0].Data[0].IsLeftBehind = isLeftBehind
		}), pointInTimeBlock)
		asked := cmdline.ApplyRestore(named, "application.db").Excluding("volume.shared")
		got := cluster.Join(in.Config, in.State).History.WithStoredCommits(asked, "volume.pg")
		if got.String() != asked.From(want).String() {
			t.Errorf("the restore is %s, want %s", got, asked.From(want))
		}
	}
}

func TestAdviceForLostRowsKeepsTheCommitsBeforeTheLoss(t *testing.T) {
	good := plantest.Aged(5 * time.Hour).ID
	instances := []state.Instance{{Kind: state.PostgreSQL, Directory: ".", Mark: "one"}}
	loseRows := func(st *state.State, _ *state.LocalDatabase) {
		suspect, before := baseBackup(st, 2*time.Hour), baseBackup(st, 5*time.Hour)
		suspect.Data[0].Suspect, suspect.Data[0].LostSince = "has lost rows", good
		suspect.Data[0].Instances, before.Data[0].Instances = instances, instances
		plantest.Keep(st, suspect, before)
		st.Repositories[0].WAL = []state.WALStream{hourlyStream("a", 30*time.Hour, time.Hour)}
	}
	dropped := ago(3 * time.Hour).Add(1500 * time.Microsecond)
	found := []state.WALLoss{{Source: "volume.pg", Backup: good, Deed: "dropped a table", CommittedAt: dropped, RestoreTo: dropped}}
	for _, test := range []struct {
		block  string
		losses []state.WALLoss
		want   []string
	}{
		{pointInTimeBlock, nil, []string{cmdline.AnyTime, good}},
		{pointInTimeBlock, found, []string{dropped.Format("2006-01-02T15:04:05.0000Z"), good}},
		{"", nil, []string{good}},
	} {
		block, want := test.block, test.want
		in := inputWith(t, running(loseRows), block)
		in.State.WALLosses = test.losses
		c := cluster.Join(in.Config, in.State)
		var got []string
		for _, f := range verdict.Judge(verdict.Input{Cluster: c, Needs: c.DueBackups.Needs(in.Now, nil), Now: in.Now}).Flaws {
			for _, match := range regexp.MustCompile(`-restore=(\S+) -only=volume.pg`).FindAllStringSubmatch(f.Remedy(), -1) {
				got = append(got, match[1])
			}
		}
		if !slices.Equal(got, want) {
			t.Errorf("with the block %q, the advice restores %q, want %q", block, got, want)
		}
	}
}

func TestTargetKeepsItsMicroseconds(t *testing.T) {
	g, target := running(nil), ago(3*time.Hour).Add(1500*time.Microsecond)
	g.Restore, g.Only = state.TimeArgument(target), []string{"volume.pg"}
	if replay, _ := onlyReplay(planWithBlock(t, g)); !replay.Target.Equal(target) {
		t.Errorf("the target is %s, want %s", replay.Target, target)
	}
}
