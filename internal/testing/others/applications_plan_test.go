package others

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/schema"
)

// planned returns the plan for the world as edit changes its observation.
func planned(t *testing.T, s *scene, in plan.Input, edit func(*state.State)) *document.Plan {
	t.Helper()
	in.Config, in.State = s.cfg, s.user("operator").look()
	in.Now = s.w.Clock.Now()
	edit(in.State)
	p, err := plan.Build(in)
	if err != nil {
		t.Fatal(err)
	}
	return p
}

func TestWhatARecoveryForecasts(t *testing.T) {
	backup := func(st *state.State) *state.Backup { return &st.Repository("offsite").Backups[0] }
	for _, c := range []struct {
		code, text string
		edit       func(*state.State)
	}{
		{diag.ServiceAdapted, "node.hostname==new-w1 in place of node.hostname==w1", func(*state.State) {}},
		{diag.OtherArchitecture, "is built for linux/arm64, but w1 is linux/amd64", func(st *state.State) {
			st.Host("m1").System = "linux/arm64"
			backup(st).Source("image.db:1").Image.Platform = "linux/arm64"
		}},
		{diag.ContainersNotRestored, "cron", func(st *state.State) { backup(st).Source("volume.pgdata").Containers = []string{"cron"} }},
		{diag.DataNotHeld, "volume.pgdata is not restored", func(st *state.State) { backup(st).Source("volume.pgdata").Missing = true }},
		{diag.DataShrunk, "volume.pgdata", func(st *state.State) { backup(st).Source("volume.pgdata").ShrunkFrom = 1 << 30 }},
		{diag.ConstraintDropped, "node.hostname==elsewhere", func(st *state.State) {
			backup(st).Opening.Store.Applications[0].Constraints = []string{"node.hostname==elsewhere"}
		}},
	} {
		p := planned(t, totalLoss.scene(t, journalRoot(t)), plan.Input{}, c.edit)
		if !slices.ContainsFunc(p.Hazards, func(h document.Hazard) bool { return h.Code == c.code && strings.Contains(h.Text, c.text) }) {
			t.Errorf("no hazard %s with %q: %s", c.code, c.text, notReached(p))
		}
		if wait := p.Steps[len(p.Steps)-1].Await; wait == nil || !slices.Equal(wait.Services, []string{"db", "proxy", "web"}) {
			t.Errorf("%s: the last step waits for %+v", c.code, wait)
		}
	}
}

func TestAShrunkSourcePushesOutNoGoodCopy(t *testing.T) {
	s := foundBackup.scene(t, journalRoot(t))
	for range 3 {
		if _, err := s.user("schedule").apply(wish{backup: true}); err != nil {
			t.Fatal(err)
		}
		s.w.Clock.Advance(time.Hour)
	}
	s.cfg.Backup("state").Keep = &schema.Keep{Last: 1}
	ids := s.w.Backups("offsite")
	shrink := func(st *state.State) {
		st.Repository("offsite").Backups[0].Source("volume.pgdata").ShrunkFrom = 1 << 30
	}
	restore := planned(t, s, plan.Input{Restore: "latest", Only: []string{"volume.pgdata"}}, shrink)
	if !strings.Contains(restore.Summary, ids[1]) || !strings.Contains(notReached(restore), "has shrunk") {
		t.Errorf("latest is not the good copy %s, or does not say why: %s%s", ids[1], restore.Summary, notReached(restore))
	}
	prune := planned(t, s, plan.Input{Prune: true}, shrink)
	if _, err := s.user("operator").runPlan(prune); err != nil || !slices.Equal(s.w.Backups("offsite"), ids[1:]) {
		t.Errorf("%v; of %q are left: %q", err, ids, s.w.Backups("offsite"))
	}
}
