package review

import (
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/plan/document"
)

func drainAndRestore() *document.Plan {
	return &document.Plan{
		Steps: []document.Step{
			{ID: 1, Kind: document.UpdateNode, Node: "w1", Entry: "id1", Change: &document.NodeChange{Availability: "drain"}},
			{ID: 2, Kind: document.RestoreVolume, Node: "w2",
				DataRestore: &document.DataRestore{ID: "r1", Backup: "b1", Kind: "volume", Name: "pg"}},
		},
		Applications: []document.Forecast{{Name: "web", Outcome: document.Restarts, Before: []string{"w1"}, After: []string{"w2"}}},
	}
}

func TestCompare(t *testing.T) {
	down := document.Forecast{Name: "pay", Outcome: document.NoNode}
	for name, c := range map[string]struct {
		edit func(*document.Plan)
		want string
	}{
		"other IDs":          {func(p *document.Plan) { p.Steps[1].ID, p.Steps[1].DataRestore.ID = 7, "r2" }, ""},
		"a backup is due":    {func(p *document.Plan) { p.Steps = append(p.Steps, document.Step{Kind: document.Verify}) }, ""},
		"a service is gone":  {func(p *document.Plan) { p.Applications = nil }, ""},
		"drained by hand":    {func(p *document.Plan) { p.Steps = p.Steps[1:] }, ""},
		"a new service":      {func(p *document.Plan) { p.Applications = append(p.Applications, down) }, "pay would have no node"},
		"a worse outcome":    {func(p *document.Plan) { p.Applications[0].Outcome = document.WithoutData }, "web would run without"},
		"another backup":     {func(p *document.Plan) { p.Steps[1].DataRestore.Backup = "b2" }, "other values: restore-volume volume.pg"},
		"data have appeared": {func(p *document.Plan) { p.Steps[1].DataRestore.Replace = true }, "other values"},
		"nothing to restore": {func(p *document.Plan) { p.Steps = p.Steps[:1] }, "No longer planned: restore-volume"},
		"data are given up":  {func(p *document.Plan) { p.GivenUp = []string{"volume.x"} }, "gives up volume.x"},
		"a broken deployment": {func(p *document.Plan) {
			p.Applications, p.Troubles = append(p.Applications, down), []document.Trouble{{Name: "pay"}}
		}, ""},
		"a backup stops a service": {func(p *document.Plan) {
			p.Steps = append(p.Steps, document.Step{Kind: document.Quiesce, Data: &document.DataWork{Services: []string{"db"}}})
		}, "stops db for a backup"},
		"a backup stops a manager": {func(p *document.Plan) {
			p.Steps = append(p.Steps, document.Step{Kind: document.Stop, Node: "m1"})
		}, "stops Docker on a manager"},
		"a crashing service loses its node": {func(p *document.Plan) {
			p.Applications, p.Troubles = append(p.Applications, down), []document.Trouble{{Name: "pay", State: "crashes"}}
		}, "pay would have no node"},
		"the drain is refused": {func(p *document.Plan) {
			p.Steps, p.Unmet = p.Steps[1:], []cluster.Unmet{{Code: "RQ188", Goal: "drain w1"}}
		}, "No longer planned: update-node on w1"},
	} {
		now := drainAndRestore()
		c.edit(now)
		reviewed := EffectsOf(drainAndRestore())
		got := strings.Join(DescribeUnapprovedEffects(reviewed, EffectsOf(now)), " ")
		if !strings.Contains(got, c.want) || (got == "") != (c.want == "") {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
		if got != "" && reviewed.Digest() == EffectsOf(now).Digest() {
			t.Errorf("%s: the digest has not changed", name)
		}
	}
}

func TestABackupMayStopAnotherManager(t *testing.T) {
	stopping := func(node string) Effects {
		return EffectsOf(&document.Plan{Steps: []document.Step{{Kind: document.Stop, Node: node}}})
	}
	if got := DescribeUnapprovedEffects(stopping("m2"), stopping("m3")); len(got) > 0 {
		t.Error(got)
	}
}

func TestFollowingInterruptions(t *testing.T) {
	current := &document.Plan{Steps: []document.Step{{Kind: document.Stop, Node: "m1"}}, BackupStops: []string{"db"}}
	got := InterruptionsOfFollowUpBackups(&document.Plan{FirstBackups: []string{"main"}}, current)
	if len(got) != 1 || got[0] != "stops db for a backup" {
		t.Errorf("got %q", got)
	}
	if got := InterruptionsOfFollowUpBackups(&document.Plan{}, current); len(got) > 0 {
		t.Errorf("no backup follows, but got %q", got)
	}
}

func TestALabelChangeKeepsItsStoredID(t *testing.T) {
	for name, c := range map[string]struct {
		labels     map[string]string
		storedRisk document.Risk
	}{
		"removed": {map[string]string{}, document.Interrupts},
		"changed": {map[string]string{"spare": "no"}, document.Interrupts},
		"added":   {map[string]string{"spare": "yes", "zone": "a"}, document.Safe},
	} {
		stored := document.Step{Kind: document.UpdateNode, Node: "w1", Entry: "id1", Risk: c.storedRisk,
			Change: &document.NodeChange{Labels: c.labels}}
		now := stored
		now.Risk, now.OldNode = document.Safe, &document.NodeChange{Labels: map[string]string{"spare": "yes"}}
		if changeOf(now) != changeOf(stored) {
			t.Errorf("%s: the change is %+v, want %+v", name, changeOf(now), changeOf(stored))
		}
	}
}
