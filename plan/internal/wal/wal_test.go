package wal_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/rules/verdict"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/plantest"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/document"
)

const (
	pointInTimeBlock = "  point_in_time { databases = [\"database.db\"] }\n"
	segmentBytes     = 16 << 20
)

func ago(span time.Duration) time.Time { return plantest.ObservedAt.Add(-span) }

// positionAt returns the WAL position of a server that writes one segment in each hour.
func positionAt(age time.Duration) state.LSN { return state.LSN(1000-age/time.Hour) * segmentBytes }

func baseBackup(st *state.State, age time.Duration) state.Backup {
	b := plantest.WithFound(st, age, "volume.pg w1")
	b.Raft, b.OpenedAt = *plantest.Log("m2", 7, 940), ago(time.Hour)
	b.Data[0].Application = "db"
	b.Data[0].Databases = []state.Database{{Kind: state.PostgreSQL, Name: "db", Method: state.ByBaseBackup, Directory: ".",
		WAL: &state.WALBase{Timeline: 1, End: positionAt(age), EndedAt: ago(age - time.Minute)}}}
	return b
}

// hourlyStream has one batch for each hour between two ages.
func hourlyStream(id string, from, to time.Duration) state.WALStream {
	s := state.WALStream{Database: "db", ID: id, Mark: "one", Timeline: 1, SegmentBytes: segmentBytes, Machines: []string{"lost"}}
	for age := from; age > to; age -= time.Hour {
		s.Batches = append(s.Batches, state.WALBatch{Start: positionAt(age), End: positionAt(age - time.Hour), Until: ago(age - time.Hour)})
	}
	return s
}

// storeHistory stores backups from 5 and 29 hours ago, and the WAL from then until an hour ago.
func storeHistory(st *state.State) {
	plantest.Keep(st, baseBackup(st, 5*time.Hour), baseBackup(st, 29*time.Hour))
	st.Repositories[0].WAL = []state.WALStream{hourlyStream("a", 30*time.Hour, time.Hour)}
}

// damageBatch marks the batch of storeHistory as damaged that has the hour after an age.
func damageBatch(st *state.State, age time.Duration) {
	st.Repositories[0].WAL[0].Batches[30-age/time.Hour].IsDamaged = true
}

// running is a healthy swarm whose service db runs PostgreSQL on w1.
func running(edit func(*state.State, *state.LocalDatabase)) plantest.Golden {
	return plantest.Of("running", "", func(st *state.State) {
		for i := range st.Hosts {
			st.Hosts[i].Storage = &state.Storage{}
		}
		service := plantest.RunningOn("db", "w1")
		service.Mounts = []state.DataMount{{Type: state.MountVolume, Source: "pg"}}
		st.Swarm.Applications = []state.Application{service}
		const volume = "/var/lib/docker/volumes/pg/_data"
		storage := &state.Storage{
			Volumes:    []state.LocalVolume{{Name: "pg", Mountpoint: volume}},
			Containers: []state.LocalContainer{{ID: "c1", Name: "db.1", Service: "db", Running: true, Mounts: service.Mounts}},
			Databases: []state.LocalDatabase{{Kind: state.PostgreSQL, Container: "c1", Directory: "/data", Paths: []string{volume},
				HasWALSlot: true, WAL: &state.WALServer{Mark: "one", Timeline: 1, KeptFrom: positionAt(2 * time.Hour)}}},
		}
		st.Host("w1").Storage = storage
		storeHistory(st)
		if edit != nil {
			edit(st, &storage.Databases[0])
		}
	}).With(plantest.Ruled(3, plantest.AllRungs, ""))
}

// inputWith adds applications, a schedule and some lines to a case's backup block.
func inputWith(t *testing.T, g plantest.Golden, lines string) plan.Input {
	t.Helper()
	g.Config = strings.Replace(g.Config, "  swarm {", plantest.NightlyOnW1+lines+"  applications {}\n  swarm {", 1)
	return plantest.Given(t, g)
}

func planWithBlock(t *testing.T, g plantest.Golden) *document.Plan {
	t.Helper()
	return plantest.PlanOf(t, inputWith(t, g, pointInTimeBlock))
}

func has(p *document.Plan, kind document.Kind) bool {
	return slices.Contains(plantest.KindsOf(p), kind)
}

// onlyReplay returns the plan's replay with its base backup, or zero values.
func onlyReplay(p *document.Plan) (_ document.Replay, backup string) {
	for _, s := range p.Steps {
		if len(s.Replays()) > 0 {
			return s.Replays()[0], s.DataRestore.Backup
		}
	}
	return document.Replay{}, ""
}

func TestSlotsFollowTheBlock(t *testing.T) {
	if p := planWithBlock(t, running(nil)); has(p, document.CreateSlot) || has(p, document.DropSlot) || has(p, document.Verify) {
		t.Errorf("a server whose WAL is stored gets the steps %s", plantest.StepsOf(p))
	}
	justAdvanced := running(func(_ *state.State, db *state.LocalDatabase) { db.WAL.KeptFrom = positionAt(0) })
	if p := planWithBlock(t, justAdvanced); has(p, document.Verify) {
		t.Errorf("a run between the listing and the server's answer causes the steps %s", plantest.StepsOf(p))
	}
	withoutSlot := running(func(_ *state.State, db *state.LocalDatabase) { db.HasWALSlot, db.WAL.KeptFrom = false, 0 })
	if p := planWithBlock(t, withoutSlot); !has(p, document.CreateSlot) || !has(p, document.Verify) {
		t.Errorf("a server without a slot gets the steps %s; %s", plantest.StepsOf(p), plantest.UnmetText(p))
	}
	if p := plantest.Protected(t, running(nil), ""); !has(p, document.DropSlot) {
		t.Errorf("without the block, the steps are %s", plantest.StepsOf(p))
	}
	unlimited := running(func(_ *state.State, db *state.LocalDatabase) {
		db.WAL = &state.WALServer{Problem: &state.Problem{Code: diag.WALRefused, Text: "max_slot_wal_keep_size is not set"}}
	})
	if p := planWithBlock(t, unlimited); has(p, document.CreateSlot) || !plantest.Says(p, diag.WALRefused, "max_slot_wal_keep_size") {
		t.Errorf("a server without a limit gets the steps %s; %s", plantest.StepsOf(p), plantest.UnmetText(p))
	}
}

func TestOnlyDamageAfterTheNewestBackupMakesOneDue(t *testing.T) {
	for age, isDue := range map[time.Duration]bool{3 * time.Hour: true, 10 * time.Hour: false} {
		p := planWithBlock(t, running(func(st *state.State, _ *state.LocalDatabase) { damageBatch(st, age) }))
		if has(p, document.Verify) != isDue {
			t.Errorf("with damage from %s ago, the steps are %s", age, plantest.StepsOf(p))
		}
	}
}

func TestRestoreToATime(t *testing.T) {
	withGap := func(st *state.State, _ *state.LocalDatabase) {
		st.Repositories[0].WAL = []state.WALStream{
			hourlyStream("a", 30*time.Hour, 20*time.Hour), hourlyStream("b", 10*time.Hour, time.Hour),
		}
	}
	withDamage := func(st *state.State, _ *state.LocalDatabase) { damageBatch(st, 3*time.Hour) }
	for name, test := range map[string]struct {
		age, baseAge time.Duration // baseAge is 0 if the time must be refused.
		edit         func(*state.State, *state.LocalDatabase)
		storeFrom    string
	}{
		"after the newest backup":       {age: 3 * time.Hour, baseAge: 5 * time.Hour},
		"during the newest backup":      {age: 5*time.Hour - 30*time.Second, baseAge: 29 * time.Hour},
		"after the stored WAL":          {age: time.Minute, baseAge: 5 * time.Hour, storeFrom: "w1"},
		"before a gap":                  {age: 21 * time.Hour, baseAge: 29 * time.Hour, edit: withGap},
		"in a gap":                      {age: 15 * time.Hour, edit: withGap},
		"between a gap and next backup": {age: 7 * time.Hour, edit: withGap},
		"right before damage":           {age: 3 * time.Hour, baseAge: 5 * time.Hour, edit: withDamage},
		"after damage":                  {age: time.Minute, edit: withDamage},
		"in the future":                 {age: -time.Hour},
	} {
		g := running(test.edit)
		g.Restore, g.Only = ago(test.age).UTC().Format(time.DateTime)+" UTC", []string{"volume.pg"}
		p := planWithBlock(t, g)
		replay, backup := onlyReplay(p)
		if test.baseAge == 0 {
			if len(p.Steps) > 0 || plantest.UnmetWith(p, diag.TimeNotRestorable) == nil {
				t.Errorf("%s: the steps are %s; %s", name, plantest.StepsOf(p), plantest.UnmetText(p))
			}
		} else if !replay.Target.Equal(ago(test.age)) || backup != plantest.Aged(test.baseAge).ID || replay.StoreFrom != test.storeFrom {
			t.Errorf("%s: the replay is %+v on backup %q; %s", name, replay, backup, plantest.UnmetText(p))
		}
	}
}

func TestReplayWarnsOfTablesThatBecameUnlogged(t *testing.T) {
	toTime, byID := ago(3*time.Hour).UTC().Format(time.DateTime)+" UTC", plantest.Aged(5*time.Hour).ID
	for _, test := range []struct {
		restore            string
		hasUnlogged, warns bool
	}{{toTime, true, true}, {toTime, false, false}, {byID, true, false}} {
		g := running(func(_ *state.State, db *state.LocalDatabase) { db.WAL.HasUnloggedTables = test.hasUnlogged })
		g.Restore, g.Only = test.restore, []string{"volume.pg"}
		if p := planWithBlock(t, g); plantest.Warns(p, diag.DatabaseLacks, "unlogged") != test.warns {
			t.Errorf("%+v:\n%s", test, plantest.AllWords(p))
		}
	}
}

func TestRestoreByIDReplaysNothing(t *testing.T) {
	g := running(nil)
	g.Restore, g.Only = plantest.Aged(5*time.Hour).ID, []string{"volume.pg"}
	p := planWithBlock(t, g)
	if _, backup := onlyReplay(p); backup != "" || !plantest.Warns(p, diag.NewerWALUnused, "without the commits") {
		t.Errorf("%s\n%s", plantest.AllWords(p), plantest.UnmetText(p))
	}
}

func TestRestoreOfTheSwarmNeedsStoredWAL(t *testing.T) {
	g := running(nil)
	g.Restore = "1m"
	p := planWithBlock(t, g)
	refusal := plantest.UnmetWith(p, diag.TimeNotRestorable)
	if len(p.Steps) > 0 || refusal == nil || !strings.Contains(refusal.Remedy, "requeen backup wal state") {
		t.Errorf("%s\n%s", plantest.AllWords(p), plantest.UnmetText(p))
	}
}

func TestLostHostsGetAllStoredWAL(t *testing.T) {
	recovery := plantest.AllWiped("recovery", "")
	storeHistory(recovery.State)
	for _, g := range []plantest.Golden{plantest.ReplacedWorker(storeHistory), recovery} {
		p := planWithBlock(t, g)
		if replay, _ := onlyReplay(p); !replay.StoredUntil.Equal(ago(time.Hour)) || !replay.Target.IsZero() {
			t.Errorf("%s: the replay is %+v\n%s\n%s", g.Name, replay, plantest.AllWords(p), plantest.UnmetText(p))
		}
		if _, backup := onlyReplay(plantest.Protected(t, g, "")); backup != "" {
			t.Errorf("%s: a configuration without the block replays WAL", g.Name)
		}
	}
}

func TestLostHostsGetTheIntactWALWithAnApproval(t *testing.T) {
	for name, test := range map[string]struct {
		edit          func(*state.State)
		until         time.Time
		needsApproval bool
	}{
		"damage before the backup": {func(st *state.State) { damageBatch(st, 10*time.Hour) }, ago(time.Hour), false},
		"damage after the backup":  {func(st *state.State) { damageBatch(st, 3*time.Hour) }, ago(3 * time.Hour), true},
		"damage in the last batch": {func(st *state.State) { damageBatch(st, 2*time.Hour) }, ago(2 * time.Hour), true},
		"no intact WAL":            {func(st *state.State) { damageBatch(st, 5*time.Hour) }, time.Time{}, true},
		"a lost slot": {func(st *state.State) {
			st.Repositories[0].WAL = []state.WALStream{hourlyStream("a", 30*time.Hour, 4*time.Hour), hourlyStream("b", 2*time.Hour, 0)}
		}, ago(4 * time.Hour), true},
	} {
		store := func(st *state.State) {
			storeHistory(st)
			test.edit(st)
		}
		recovery := plantest.AllWiped("recovery", "")
		store(recovery.State)
		for _, g := range []plantest.Golden{plantest.ReplacedWorker(store), recovery} {
			p := planWithBlock(t, g)
			replay, _ := onlyReplay(p)
			needsApproval := slices.Contains(document.CodesNeedingApproval(p), diag.OlderCopyUsed)
			if !replay.StoredUntil.Equal(test.until) || needsApproval != test.needsApproval || !has(p, document.RestoreVolume) {
				t.Errorf("%s, %s: the replay is %+v\n%s\n%s", name, g.Name, replay, plantest.AllWords(p), plantest.UnmetText(p))
			}
		}
	}
}

func TestUnlistedWALIsNotTakenForNone(t *testing.T) {
	p := planWithBlock(t, plantest.ReplacedWorker(func(st *state.State) {
		storeHistory(st)
		st.Repositories[0].WAL, st.Repositories[0].WALProblem = nil, &state.Problem{Text: "timeout"}
	}))
	if _, backup := onlyReplay(p); backup == "" {
		t.Errorf("the plan replays nothing:\n%s", plantest.AllWords(p))
	}
}

func TestPruneKeepsTheBaseOfTheWindow(t *testing.T) {
	g := running(func(st *state.State, _ *state.LocalDatabase) {
		plantest.Keep(st, baseBackup(st, 5*time.Hour), baseBackup(st, 29*time.Hour), baseBackup(st, 53*time.Hour))
		st.Repositories[0].WAL = []state.WALStream{hourlyStream("a", 54*time.Hour, time.Hour)}
	})
	in := inputWith(t, g, `
  keep { last = 1 }
  point_in_time {
    databases = ["database.db"]
    keep      = "1d"
  }
`)
	in.Prune = true
	p := plantest.PlanOf(t, in)
	var deleted []string
	var expiredEnd state.LSN
	for _, s := range p.Steps {
		if s.Kind == document.PruneWAL {
			expiredEnd = s.WAL.Expired[0].End
		} else if s.Prune != nil {
			deleted = lists.Map(s.Prune.Remove, func(b document.Judged) string { return b.ID })
		}
	}
	if !slices.Equal(deleted, []string{plantest.Aged(53 * time.Hour).ID}) || expiredEnd != positionAt(30*time.Hour) {
		t.Errorf("the plan deletes the backups %v, and the WAL up to %s\n%s", deleted, expiredEnd, plantest.AllWords(p))
	}
}

func TestLateWALAndGapsAreAlarms(t *testing.T) {
	storedUntil := func(age time.Duration) func(*state.State, *state.LocalDatabase) {
		return func(st *state.State, _ *state.LocalDatabase) {
			batches := st.Repositories[0].WAL[0].Batches
			batches[len(batches)-1].Until = ago(age)
		}
	}
	for name, test := range map[string]struct {
		edit func(*state.State, *state.LocalDatabase)
		code string
	}{
		"two intervals":    {storedUntil(10 * time.Minute), ""},
		"four intervals":   {storedUntil(20 * time.Minute), diag.WALNotStored},
		"a stopped server": {func(st *state.State, _ *state.LocalDatabase) { st.Host("w1").Storage.Databases = nil }, ""},
		"a first backup of half an hour": {func(st *state.State, _ *state.LocalDatabase) {
			plantest.Keep(st, baseBackup(st, 30*time.Minute))
			st.Repositories[0].WAL = []state.WALStream{hourlyStream("a", 2*time.Hour, time.Hour)}
		}, ""},
		"damage": {func(st *state.State, db *state.LocalDatabase) {
			storedUntil(time.Minute)(st, db)
			damageBatch(st, 3*time.Hour)
		}, diag.WALGap},
		"a gap": {func(st *state.State, _ *state.LocalDatabase) {
			st.Repositories[0].WAL = []state.WALStream{hourlyStream("a", 30*time.Hour, 4*time.Hour), hourlyStream("b", 2*time.Hour, 0)}
		}, diag.WALGap},
	} {
		in := inputWith(t, running(test.edit), pointInTimeBlock)
		c := cluster.Join(in.Config, in.State)
		report := verdict.Judge(verdict.Input{Cluster: c, Needs: c.DueBackups.Needs(in.Now, nil), Now: in.Now})
		flaw := lists.Find(report.Flaws, func(f verdict.Flaw) bool { return f.Kind == verdict.WALBehind || f.Kind == verdict.WALGap })
		if flaw.Code != test.code {
			t.Errorf("%s: the alarm has the code %q, want %q", name, flaw.Code, test.code)
		}
	}
}

func TestOlderFilesOfOtherServicesNeedApproval(t *testing.T) {
	for directory, isWarned := range map[string]bool{"pg": true, ".": false} {
		g := running(func(st *state.State, _ *state.LocalDatabase) {
			web := plantest.RunningOn("web", "w1")
			web.Mounts = st.Swarm.Applications[0].Mounts
			st.Swarm.Applications = append(st.Swarm.Applications, web)
			st.Repositories[0].Backups[0].Data[0].Databases[0].Directory = directory
		})
		g.Restore, g.Only = "3h", []string{"volume.pg"}
		p := planWithBlock(t, g)
		if _, backup := onlyReplay(p); backup == "" || plantest.Warns(p, diag.OtherDataOlder, "web in volume.pg") != isWarned {
			t.Errorf("with the database in %q:\n%s\n%s", directory, plantest.AllWords(p), plantest.UnmetText(p))
		}
	}
}

func TestCopyGetsItsWALAndAWarningWhateverItsVolumesHold(t *testing.T) {
	for _, exists := range []bool{false, true} {
		g := running(func(st *state.State, _ *state.LocalDatabase) {
			newest := &st.Repositories[0].Backups[0]
			withUploads := plantest.WithFound(st, 5*time.Hour, "volume.pg w1", "volume.uploads w1")
			withUploads.Data[0], withUploads.Data[1].Application = newest.Data[0], "db"
			newest.Data, newest.Stored = withUploads.Data, withUploads.Stored
			if storage := st.Host("w1").Storage; exists {
				storage.Volumes = append(storage.Volumes, state.LocalVolume{Name: "pg2"}, state.LocalVolume{Name: "uploads2"})
			}
		})
		g.Restore, g.Only = "latest", []string{"volume.pg=pg2", "volume.uploads=uploads2"}
		p := planWithBlock(t, g)
		replay, _ := onlyReplay(p)
		if !replay.StoredUntil.Equal(ago(time.Hour)) || !plantest.Warns(p, diag.OtherDataOlder, "volume.uploads=uploads2 is up to 4 h") {
			t.Errorf("if the volumes exist (%t), the replay is %+v\n%s\n%s", exists, replay, plantest.AllWords(p), plantest.UnmetText(p))
		}
	}
}

func TestRepositoryWhoseWALIsBehindIsAnAlarm(t *testing.T) {
	g := running(func(st *state.State, _ *state.LocalDatabase) {
		second := st.Repositories[0]
		st.Repositories[0].WAL = []state.WALStream{hourlyStream("a", 30*time.Hour, 0)}
		second.Name = "second"
		st.Repositories = append(st.Repositories, second)
	})
	in := inputWith(t, g, pointInTimeBlock)
	second := in.Config.Repositories[0]
	in.Config.Backups[0].Copies, second.Name = []string{second.Name, "second"}, "second"
	in.Config.Repositories = append(in.Config.Repositories, second)
	c := cluster.Join(in.Config, in.State)
	report := verdict.Judge(verdict.Input{Cluster: c, Needs: c.DueBackups.Needs(in.Now, nil), Now: in.Now})
	if !slices.ContainsFunc(report.Flaws, func(f verdict.Flaw) bool { return f.Kind == verdict.WALBehind && !f.RaisesNoAlarm }) {
		t.Errorf("the flaws are %+v", report.Flaws)
	}
}

func TestRecoveryRepeatsARestoreAfterWhichNothingWasStored(t *testing.T) {
	for name, test := range map[string]struct {
		edit          func(*state.RestoreNote)
		base          time.Duration
		target        time.Time
		needsApproval bool
	}{
		"to a time":        {edit: func(*state.RestoreNote) {}, base: 29 * time.Hour, target: ago(20 * time.Hour)},
		"by ID":            {edit: func(n *state.RestoreNote) { n.ReplayTarget = time.Time{} }},
		"an unsigned note": {edit: func(n *state.RestoreNote) { n.Doubt = "it is not signed" }, base: 5 * time.Hour, needsApproval: true},
		"another epoch":    {edit: func(n *state.RestoreNote) { n.Epoch = "trial" }, base: 5 * time.Hour, needsApproval: true},
		"single files":     {edit: func(n *state.RestoreNote) { n.From, n.IsComplete = "", false }, base: 5 * time.Hour, needsApproval: true},
		"a later backup":   {edit: func(n *state.RestoreNote) { n.OutdatedAt = ago(6 * time.Hour) }, base: 5 * time.Hour},
	} {
		g := plantest.AllWiped("recovery", "")
		storeHistory(g.State)
		backups := g.State.Repositories[0].Backups
		note := state.RestoreNote{At: ago(time.Hour), Epoch: backups[0].Epoch, ReplayTarget: ago(20 * time.Hour),
			RevertedPart: state.RevertedPart{ID: "volume.pg", From: backups[1].ID, IsComplete: true, OutdatedAt: backups[0].TakenAt}}
		test.edit(&note)
		g.State.Repositories[0].Restores = []state.RestoreNote{note}
		p := planWithBlock(t, g)
		replay, backup := onlyReplay(p)
		isOnBase := test.base == 0 && backup == "" && has(p, document.RestoreVolume) || backup == plantest.Aged(test.base).ID
		needsApproval := slices.Contains(document.CodesNeedingApproval(p), diag.OlderCopyUsed)
		if !isOnBase || !replay.Target.Equal(test.target) || needsApproval != test.needsApproval {
			t.Errorf("%s: the replay is %+v on backup %q\n%s\n%s", name, replay, backup, plantest.AllWords(p), plantest.UnmetText(p))
		}
	}
}
