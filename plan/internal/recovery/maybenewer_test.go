package recovery_test

import (
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/plantest"
	"github.com/requeen/requeen/schema"
)

// TestWhatMayBeNewerThanABackupIsTold: no manager has the swarm's state in its place. Whoever approves
// that a backup of this night is restored reads where something newer may be.
func TestWhatMayBeNewerThanABackupIsTold(t *testing.T) {
	lostDisks := func(change func(*state.State)) (*schema.Config, *state.State) {
		cfg, st := allAllowed(3), plantest.Observed(3)
		plantest.Lost(st)
		for _, name := range []string{"m1", "m2", "m3"} {
			plantest.Wiped(st, name)
		}
		change(st)
		return cfg, st
	}
	aside := func(path string, age time.Duration) func(*state.State) {
		return func(st *state.State) {
			st.Host("m2").SetAsides = []state.SetAside{{Path: path, HasRaft: true, ChangedAt: plantest.ObservedAt.Add(-age)}}
		}
	}
	const back = "on m2: systemctl stop docker.service docker.socket && mv -T /var/lib/docker/swarm.left /var/lib/docker/swarm; then plan again"
	for name, c := range map[string]struct {
		change func(*state.State)
		says   string
	}{
		"moved by hand":           {aside("/var/lib/docker/swarm.left", time.Hour), back},
		"moved by hand long ago":  {aside("/var/lib/docker/swarm.old", 100*time.Hour), ""},
		"set aside by a recovery": {aside("/var/lib/docker/swarm.requeen-20250310T010000Z-5f0c9a", time.Hour), ""},
		"a NAS that is not up yet": {func(st *state.State) {
			st.Repositories = append(st.Repositories, state.Repository{Name: "nas", URL: "file:///mnt/nas", Looked: state.Absent})
		}, `A newer backup may be in repository "nas"`},
	} {
		cfg, st := lostDisks(c.change)
		plantest.Keep(st, plantest.BackedUp(5*time.Hour, ""))
		p := plantest.Build(t, cfg, st)
		text := ""
		for _, h := range p.Hazards {
			if h.Code == diag.StateGoesBack {
				text = h.Text
			}
		}
		_, more, told := strings.Cut(text, "All changes since then are lost.")
		if !told || (more == "") != (c.says == "") || !strings.Contains(more, c.says) {
			t.Errorf("%s: %s: told is %q", name, p.Summary, text)
		}
	}
	cfg, st := lostDisks(aside("/var/lib/docker/swarm.left", time.Hour))
	if p := plantest.Build(t, cfg, st); !plantest.Says(p, diag.NothingToRecover, back) {
		t.Errorf("without any backup: %+v", p.Unmet)
	}
}

// TestNoMemberOfALivingSwarmIsReplacedByHand: m2 was moved aside once and joined anew. Who asks for a
// backup is not told to stop it, and to put its old state in the place of what it is now.
func TestNoMemberOfALivingSwarmIsReplacedByHand(t *testing.T) {
	cfg, st := allAllowed(3), plantest.Observed(3)
	st.Host("m2").SetAsides = []state.SetAside{{Path: "/var/lib/docker/swarm.left", HasRaft: true, ChangedAt: plantest.ObservedAt.Add(-time.Hour)}}
	plantest.Keep(st, plantest.BackedUp(5*time.Hour, ""))
	p := plantest.Restoring(t, cfg, st, "latest", "")
	if !hazarded(p, diag.StateGoesBack, "m1") {
		t.Fatalf("planned: %s; %+v", p.Summary, p.Unmet)
	}
	for _, h := range p.Hazards {
		if strings.Contains(h.Text, "swarm.left") {
			t.Errorf("told: %s", h.Text)
		}
	}
}
