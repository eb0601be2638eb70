package backup_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/plantest"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/schema"
)

// A run was cut before its copy was stored. While a storage does not give the manifest by
// which it is known whether that copy is needed, it stays: else a manager is stopped again.
func TestACopyStaysWhileItIsNotKnownToBeStored(t *testing.T) {
	run := plantest.CutRun(10 * time.Minute)
	itself := plantest.Ungiven(10*time.Minute, "the server is too busy")
	itself.ID = run.ID
	for name, c := range map[string]struct {
		list []state.Backup
		goes bool
	}{
		"a younger backup can't be looked at": {[]state.Backup{plantest.Ungiven(5*time.Minute, "the server is too busy"), plantest.Aged(26 * time.Hour)}, false},
		"the run's own can't be looked at":    {[]state.Backup{itself, plantest.Aged(2 * time.Hour)}, false},
		"a fresh one is there":                {[]state.Backup{plantest.Aged(5 * time.Minute)}, true},
		"only an old one can't be looked at":  {[]state.Backup{plantest.Aged(5 * time.Minute), plantest.Ungiven(100*time.Hour, "cold storage")}, true},
	} {
		st := plantest.Observed(3)
		st.Host("m2").Runs = []state.HostRun{run}
		plantest.Keep(st, c.list...)
		if kinds := plantest.KindsOf(plantest.Built(t, plantest.Literal(3, "state"), st)); slices.Contains(kinds, document.CleanUp) != c.goes || slices.Contains(kinds, document.Stop) {
			t.Errorf("%s: planned is %v", name, kinds)
		}
	}
}

// inBoth declares a block that is kept in two repositories, with a volume whose node is gone.
func inBoth(t *testing.T, keep *schema.Keep, local, nas []state.Backup) *document.Plan {
	t.Helper()
	in := plantest.Database(t, 9, local...)
	in.Config.Repositories = append(in.Config.Repositories, schema.Repository{Name: "nas", URL: "file:///mnt/nas", Recipients: []string{"age1"}})
	in.Config.Backups[0].Repository, in.Config.Backups[0].Copies, in.Config.Backups[0].Keep = "", []string{"local", "nas"}, keep
	in.State.Repositories = append(in.State.Repositories, state.Repository{Name: "nas", URL: "file:///mnt/nas", Looked: state.Present, Backups: nas})
	for _, r := range in.State.Repositories {
		for i := range r.Backups {
			r.Backups[i].Recipients = []string{"age1"}
		}
	}
	return plantest.Built(t, in.Config, in.State)
}

// The newest backup that holds a volume goes into each repository, unless it may be there, or
// is to be forgotten: else it would be copied and removed for ever.
func TestOldDataIsCopiedOnce(t *testing.T) {
	fresh, old := plantest.MadeWithout(time.Hour, true), plantest.MadeWith(100*time.Hour)
	cold := plantest.Ungiven(100*time.Hour, "the object was moved to cold storage")
	empty := plantest.MadeWith(time.Hour)
	empty.Data[0].Files = 1
	for name, c := range map[string]struct {
		keep       *schema.Keep
		local, nas []state.Backup
		copied     bool
	}{
		"it is missing":                   {nil, []state.Backup{fresh, old}, []state.Backup{fresh}, true},
		"its manifest is in cold storage": {nil, []state.Backup{fresh, old}, []state.Backup{fresh, cold}, false},
		"it is to be forgotten":           {&schema.Keep{Last: 1, Forget: []string{"volume.pgdata"}}, []state.Backup{fresh, old}, []state.Backup{fresh}, false},
		"a later one holds it empty":      {nil, []state.Backup{empty, old}, []state.Backup{empty}, true},
	} {
		p := inBoth(t, c.keep, slices.Clone(c.local), slices.Clone(c.nas))
		copied := slices.ContainsFunc(p.Steps, func(s document.Step) bool {
			return s.Kind == document.CopyBackup && s.Repository == "nas" && s.Copy.ID == old.ID
		})
		refused := slices.ContainsFunc(p.Unmet, func(u cluster.Unmet) bool { return u.Code == diag.BackupNotCopied })
		if copied != c.copied || refused {
			t.Errorf("%s: planned is %s; not reached is %+v", name, strings.TrimSpace(p.Summary), p.Unmet)
		}
	}
}

// busy has the storage not give the manifest of the newest backup. It gives the one of an older backup, with a stack.
func busy(st *state.State) (newest, older state.Backup) {
	r := &st.Repositories[0]
	older = r.Backups[0]
	older.ID, older.TakenAt = "20250301T000000Z-0a1b2c", older.TakenAt.Add(-9*24*time.Hour)
	newest = state.Backup{ID: r.Backups[0].ID, TakenAt: r.Backups[0].TakenAt, Problem: &state.Problem{Code: diag.BackupUnread, Text: "503 Slow Down"}}
	r.Backups = []state.Backup{newest, older}
	st.Parts = []state.Parts{{Repository: r.Name, Backup: older.ID, Held: plantest.Shop(), Live: plantest.AlsoNode(nil)}}
	return newest, older
}

// TestTheRemedyForAPartRestoresNoSwarm: somebody wants one service back, or one volume, and the newest backup can't be
// read now. The command that he is told to type must not replace the swarm, which is well, with that of the older one.
func TestTheRemedyForAPartRestoresNoSwarm(t *testing.T) {
	for _, part := range []string{"service.shop_web", "volume.pgdata"} {
		t.Run(part, func(t *testing.T) {
			in := plantest.Given(t, plantest.HeldCase("objects", "", []string{part}, nil))
			_, older := busy(in.State)
			p, err := plan.Build(in)
			if err != nil {
				t.Fatal(err)
			}
			if have := plantest.InLines(p); strings.Contains(have, "requeen plan -restore="+older.ID) && !strings.Contains(have, "requeen plan -restore="+older.ID+" -only="+part) {
				t.Errorf("%s was asked for, and the command restores the whole swarm:\n%s", part, have)
			}
		})
	}
}

// TestLatestWaitsForAManifestThatCouldNotBeRead: a storage that is busy does not give the manifest of the newest
// backup. The service in the older one is of an older release, and nobody has asked for that.
func TestLatestWaitsForAManifestThatCouldNotBeRead(t *testing.T) {
	in := plantest.Given(t, plantest.HeldCase("objects", "", []string{"service.shop_web"}, nil))
	newest, older := busy(in.State)
	p, err := plan.Build(in)
	if err != nil {
		t.Fatal(err)
	}
	if have := plantest.InLines(p); len(p.Steps) > 0 || !strings.Contains(have, newest.ID) {
		t.Errorf("%s can't be read now, and the plan takes %s:\n%s", newest.ID, older.ID, have)
	}
}

// TestTheRemedyKeepsTheChosenManager: somebody restores the swarm onto m1, since the disk of m2 fails, on which the
// backups were made. The newest backup can't be read now. The command that he is told to type must not restore onto m2.
func TestTheRemedyKeepsTheChosenManager(t *testing.T) {
	in := plantest.Given(t, plantest.HeldCase("onto", "", nil, nil))
	in.Onto = "m1"
	r := &in.State.Repositories[0]
	older := r.Backups[0]
	older.ID, older.TakenAt = "20250301T000000Z-0a1b2c", older.TakenAt.Add(-9*24*time.Hour)
	newest := state.Backup{ID: r.Backups[0].ID, TakenAt: r.Backups[0].TakenAt, Problem: &state.Problem{Code: diag.BackupUnread, Text: "503 Slow Down"}}
	r.Backups = []state.Backup{newest, older}
	p, err := plan.Build(in)
	if err != nil {
		t.Fatal(err)
	}
	have := plantest.InLines(p)
	if !strings.Contains(have, "requeen plan -restore="+older.ID) {
		t.Fatalf("no command is told:\n%s", have)
	}
	if !strings.Contains(have, "-onto=m1") {
		t.Errorf("the command leaves -onto=m1 out:\n%s", have)
	}
}

// TestABackupThatOneRepositoryGivesIsRead: both repositories have the newest backup, which was made without the volume.
// One gives its manifest, the other has moved it to cold storage. The backup of before has the volume.
func TestABackupThatOneRepositoryGivesIsRead(t *testing.T) {
	in := plantest.Given(t, plantest.HeldCase("cold", "", []string{"volume.pgdata"}, nil))
	r := &in.State.Repositories[0]
	older := plantest.HeldData(29 * time.Hour)
	older.ID = "20250301T000000Z-0a1b2c"
	r.Backups[0].Data[0] = state.BackupData{Kind: "volume", Name: "pgdata", Node: "w1", Missing: true, Failure: "w1 could not be reached"}
	newest := r.Backups[0]
	r.Backups = append(r.Backups, older)
	in.State.Repositories = append(in.State.Repositories, state.Repository{Name: "cold", URL: "s3://cold", Looked: state.Present, Backups: []state.Backup{
		{ID: newest.ID, Cluster: newest.Cluster, TakenAt: newest.TakenAt, Problem: &state.Problem{Code: diag.BackupUnread, Text: "the object was moved to cold storage"}}}})
	p, err := plan.Build(in)
	if err != nil {
		t.Fatal(err)
	}
	if len(p.Steps) == 0 {
		t.Errorf("%s holds the volume, and what %s holds is known:\n%s", older.ID, newest.ID, plantest.InLines(p))
	}
}
