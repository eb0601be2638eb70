package backup_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/rules/keeping"
	"github.com/requeen/requeen/internal/rules/stale"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/plantest"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/schema"
)

// removed are the backups that a plan removes.
func removed(p *document.Plan) (ids []string) {
	for _, s := range p.Steps {
		if s.Prune != nil {
			for _, j := range s.Prune.Remove {
				ids = append(ids, j.ID)
			}
		}
	}
	return ids
}

// The volume's node died a week ago, and the nightly backups go on without it: the last
// that holds it outlives every rule, also where what came between was a recovery.
func TestTheLastBackupWithTheDataIsNotPruned(t *testing.T) {
	week := plantest.Nights(true)
	fresh, after, before := plantest.Aged(3*time.Hour), plantest.MadeWithout(2*time.Hour, true), plantest.MadeWith(26*time.Hour)
	fresh.Epoch, after.Epoch = "20250309T000000Z-abcdef", "20250309T000000Z-abcdef"
	for name, c := range map[string]struct {
		list  []state.Backup
		epoch string
		last  int
		gone  int
	}{
		"night after night": {week, "", 3, 4},
		"after a recovery":  {[]state.Backup{after, fresh, before}, fresh.Epoch, 1, 1},
	} {
		in := plantest.Database(t, c.last, c.list...)
		in.State.Swarm.Epoch = c.epoch
		holds := c.list[len(c.list)-1].ID
		p := plantest.Built(t, in.Config, in.State)
		if ids := removed(p); slices.Contains(ids, holds) || len(ids) != c.gone {
			t.Errorf("%s: %s holds the volume, and removed are %v", name, holds, ids)
		}
		if !slices.ContainsFunc(p.Hazards, func(h document.Hazard) bool {
			return h.Code == diag.KeptForData && strings.Contains(h.Text, holds) && strings.Contains(h.Text, "volume.pgdata")
		}) {
			t.Errorf("%s: that it stays for the volume is not told: %+v", name, p.Hazards)
		}
	}
}

// A plan that reads the volume may take what its own backup replaces off the list. Where
// the reading came to nothing, the step keeps the last that holds it.
func TestAPruneStepKeepsWhatTheNewBackupDoesNotHold(t *testing.T) {
	in := plantest.Database(t, 1, plantest.MadeWith(30*time.Hour), plantest.MadeWith(54*time.Hour))
	in.State = plantest.Observed(3)
	plantest.Keep(in.State, plantest.MadeWith(30*time.Hour), plantest.MadeWith(54*time.Hour), plantest.MadeWith(78*time.Hour))
	p := plantest.Built(t, in.Config, in.State)
	last := in.State.Repositories[0].Backups[0].ID
	step := p.Steps[len(p.Steps)-1]
	step.Prune.Remove = append(step.Prune.Remove, document.Judged{ID: last}) // an hour later it would be
	for _, tried := range []bool{true, false} {
		made := plantest.MadeWithout(0, false)
		if !tried {
			made = plantest.MadeWith(0)
		}
		later := *in.State
		later.ObservedAt = plantest.ObservedAt.Add(2 * time.Hour)
		later.Repositories = []state.Repository{in.State.Repositories[0]}
		later.Repositories[0].Backups = append([]state.Backup{made}, in.State.Repositories[0].Backups...)
		now, err := keeping.PruneNow(p, step, &later)
		if err != nil {
			t.Fatal(err)
		}
		stays := slices.ContainsFunc(now.Stay, func(j document.Judged) bool { return j.ID == last && strings.Contains(j.Reason, "volume.pgdata") })
		if stays != tried {
			t.Errorf("read in vain: %v; stays: %+v", tried, now.Stay)
		}
		if holder := map[bool]string{true: last, false: made.ID}[tried]; !slices.Equal(now.Holders[step.Prune.Remove[0].ID], []string{holder}) {
			t.Errorf("read in vain: %v; its data is in %v, want %s", tried, now.Holders, holder)
		}
	}
}

// A backup that somebody else made meanwhile meets a plan only where it has the data that
// the plan reads, or tried to.
func TestABackupOfTheSwarmAloneMeetsNoPlanThatReadsData(t *testing.T) {
	in := plantest.Database(t, 9, plantest.MadeWith(30*time.Hour))
	in.State = plantest.Observed(3)
	plantest.Keep(in.State, plantest.MadeWith(30*time.Hour))
	p := plantest.Built(t, in.Config, in.State)
	for what, c := range map[string]struct {
		made state.Backup
		met  bool
	}{
		"with the volume":           {plantest.MadeWith(0), true},
		"tried in vain":             {plantest.MadeWithout(0, false), true},
		"out of reach for it alone": {plantest.MadeWithout(0, true), false},
		"of the swarm alone":        {plantest.Aged(0), false},
	} {
		later := *in.State
		later.Repositories = []state.Repository{in.State.Repositories[0]}
		later.Repositories[0].Backups = append([]state.Backup{c.made}, in.State.Repositories[0].Backups...)
		if met := stale.Satisfied(p, &later, "state"); met != c.met {
			t.Errorf("%s: met is %v", what, met)
		}
	}
}

// The latest backup of data is the newest that holds all that is asked for, whatever other
// blocks have made since.
func TestTheLatestBackupOfData(t *testing.T) {
	data := func(names ...string) (list []state.BackupData) {
		for _, name := range names {
			list = append(list, state.BackupData{Kind: "volume", Name: name, Node: "w1", Object: "volume-" + name, Files: 3, Bytes: 10})
		}
		return list
	}
	for name, c := range map[string]struct {
		newest, older []state.BackupData
		other         bool   // the newest is another block's
		from          string // newest or older, "" where nothing is restored
		says          string
	}{
		"both in the newest":       {data("a", "b"), data("a", "b"), false, "newest", ""},
		"both in the older":        {data("a"), data("a", "b"), false, "older", "has no data for volume.b"},
		"another block's is newer": {nil, data("a", "b"), true, "older", ""},
		"in one each":              {data("a"), data("b"), false, "", "volume.a is in 2025"},
	} {
		in := plantest.Database(t, 9)
		in.State = plantest.Observed(3)
		in.Config.Repositories[0].Identity = "/id"
		in.Config.Backups[0].Data = []schema.Data{{Kind: "volume", Name: "a", Node: "w1", Volume: "a"}, {Kind: "volume", Name: "b", Node: "w1", Volume: "b"}}
		newest, older := plantest.Aged(time.Hour), plantest.Aged(30*time.Hour)
		newest.Data, older.Data = c.newest, c.older
		for _, b := range []*state.Backup{&newest, &older} {
			b.Stored = []state.StoredObject{{Name: "volume-a", Size: 1, SHA256: "aa"}, {Name: "volume-b", Size: 1, SHA256: "bb"}}
		}
		if c.other {
			newest.Backup = "weekly"
		}
		plantest.Keep(in.State, newest, older)
		in.Restore, in.Only = "latest", []string{"volume.a", "volume.b"}
		p, err := plan.Build(in)
		if err != nil {
			t.Fatal(err)
		}
		from := ""
		for _, s := range plantest.StepsWithoutUndo(p) {
			from = map[string]string{newest.ID: "newest", older.ID: "older"}[s.DataRestore.Backup]
		}
		said := ""
		for _, u := range p.Unmet {
			said += u.Reason
		}
		for _, h := range p.Hazards {
			if h.Code == diag.OlderHoldsData {
				said += h.Text
			}
		}
		if from != c.from || !strings.Contains(said, c.says) || c.says == "" && said != "" {
			t.Errorf("%s: out of the %q, said is %q", name, from, said)
		}
	}
}

// The clock here is a day behind the hosts': by it the newest backups are of the future, and the
// latest that counts is older than it seems. Data are not taken back to that one in silence.
func TestTheLatestDataByAClockThatIsBehind(t *testing.T) {
	for _, behind := range []bool{false, true} {
		in := plantest.Database(t, 9)
		in.State = plantest.Observed(3)
		in.Config.Repositories[0].Identity = "/id"
		in.Config.Backups[0].Data = []schema.Data{{Kind: "volume", Name: "a", Node: "w1", Volume: "a"}}
		newest, older := plantest.Aged(time.Hour), plantest.Aged(5*time.Hour)
		if behind {
			newest = plantest.Aged(-20 * time.Hour)
			for i := range in.State.Hosts {
				in.State.Hosts[i].ClockSkew = 24 * time.Hour
			}
		}
		for _, b := range []*state.Backup{&newest, &older} {
			b.Data = []state.BackupData{{Kind: "volume", Name: "a", Node: "w1", Object: "volume-a", Files: 3, Bytes: 10}}
			b.Stored = []state.StoredObject{{Name: "volume-a", Size: 1, SHA256: "aa"}}
		}
		plantest.Keep(in.State, newest, older)
		in.Restore, in.Only = "latest", []string{"volume.a"}
		p, err := plan.Build(in)
		if err != nil {
			t.Fatal(err)
		}
		if (len(p.Steps) == 0) != behind || plantest.Says(p, diag.ClockSkew, "The newest backups seem to be from the future") != behind {
			t.Errorf("behind %v: %s; %+v", behind, p.Summary, p.Unmet)
		}
	}
}

// A service was moved when its node was drained, and works with a volume of another node since. The
// old one is backed up night after night, and the plan says that this is not what the service writes.
func TestDataThatTheServiceHasLeft(t *testing.T) {
	for on, left := range map[string]bool{"w1": false, "m2": true} {
		in := plantest.Database(t, 9)
		in.State = plantest.Observed(3)
		plantest.Keep(in.State, plantest.MadeWith(time.Hour))
		in.Config.Backups[0].Data[0].Quiesce = []string{"db"}
		in.State.Swarm.Services = []state.ServiceScale{{ID: "s1", Name: "db", Mode: "replicated", Replicas: 1, Volumes: []string{"pgdata"}, RunsOn: []string{plantest.IDOf(on)}}}
		p := plantest.Built(t, in.Config, in.State)
		if plantest.Says(p, diag.DataNotFresh, "Service db runs on m2 and uses that node's volume pgdata, not the one on w1") != left || len(p.Steps) > 0 {
			t.Errorf("it runs on %s: steps %s, unmet %+v", on, plantest.StepsOf(p), p.Unmet)
		}
	}
}

// A plan made again and again while the node is gone makes the swarm's backups when they
// are due, and no others.
func TestABackupWithoutItsDataKeepsItsRhythm(t *testing.T) {
	in := plantest.Database(t, 9, plantest.MadeWithout(5*time.Hour, true))
	p := plantest.Built(t, in.Config, in.State)
	if len(p.Steps) > 0 || len(p.Unmet) != 1 || p.Unmet[0].Code != diag.DataNotFresh || !strings.Contains(p.Unmet[0].Reason, "No backup contains volume.pgdata") {
		t.Errorf("steps %s, unmet %+v", plantest.StepsOf(p), p.Unmet)
	}
	in.State.Repositories[0].Backups[0] = plantest.MadeWithout(25*time.Hour, true)
	if p = plantest.Built(t, in.Config, in.State); !strings.Contains(plantest.StepsOf(p), "stop m2") {
		t.Errorf("that of the swarm is a day old, and the steps are %s", plantest.StepsOf(p))
	}
}
