package backup_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/plantest"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/document"
)

const verifyKeyLine = "  verify_key = [\"ed25519:AAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8=\"]\n"

// signed is the repository block with a verify key and more.
func signed(more string) string {
	return strings.Replace(plantest.LocalRepository, "  identity", verifyKeyLine+more+"  identity", 1)
}

func hasHazard(p *document.Plan, code string) bool {
	for _, h := range p.Hazards {
		if h.Code == code {
			return true
		}
	}
	return false
}

// A backup that could not be signed is not begun: no manager is stopped for one that
// would count for nothing.
func TestBackupThatCanNotBeSigned(t *testing.T) {
	t.Parallel()
	key := "  sign_key = \"/etc/requeen/sign.key\"\n"
	for name, c := range map[string]struct {
		more string
		here plan.Here
		says string // "" where the backup is planned
	}{
		"no key declared": {says: "no sign_key"},
		"key at hand":     {more: key},
		"key not at hand": {more: key, here: plan.Here{CannotSign: map[string]string{"local": "the key can't be read: no such file."}}, says: "no such file"},
		"another's":       {more: key, here: plan.Here{CannotSign: map[string]string{"other": "x"}}},
	} {
		p := plantest.PlanOf(t, plan.Input{Config: plantest.LoadText(t, plantest.Config(3, signed(c.more), plantest.StateBackup)), State: plantest.Observed(3), Now: plantest.ObservedAt, Here: c.here})
		u := plantest.UnmetWith(p, diag.NoSignKey)
		if (u != nil) != (c.says != "") || (len(p.Steps) == 0) != (c.says != "") {
			t.Errorf("%s: %+v, %d steps", name, p.Unmet, len(p.Steps))
		} else if u != nil && !strings.Contains(u.Reason, c.says) {
			t.Errorf("%s: %s", name, u.Reason)
		}
	}
}

// A backup whose signature does not hold counts for nothing, whatever it says of
// itself: it is not fresh, is not restored by its ID, and says nothing of the swarm.
func TestBackupThatIsNotSigned(t *testing.T) {
	t.Parallel()
	st := plantest.Observed(3)
	b := state.Backup{ID: "20250310T020000Z-0a1b2c", FormatVersion: 1, Kind: state.KindRegular, Cluster: "prod", Backup: "state", SwarmID: "another00000000000000000",
		Epoch: "20250101T000000Z-ffffff", Node: "m2", TakenAt: plantest.ObservedAt.Add(-1), Verified: "raft",
		Problem: &state.Problem{Code: diag.BackupNotSigned, Text: "its manifest is not signed", Remedy: "x"}}
	st.Repositories[0].Backups = []state.Backup{b}
	cfg := plantest.LoadText(t, plantest.Config(3, signed("  sign_key = \"/etc/requeen/sign.key\"\n"), plantest.StateBackup)+"\nrecovery {\n  allow = [\"restore\"]\n  restore_onto = \"m1\"\n}\n")
	p := plantest.PlanOf(t, plan.Input{Config: cfg, State: st, Now: plantest.ObservedAt})
	if !hasHazard(p, diag.BackupNotSigned) || hasHazard(p, diag.BackupDamaged) || len(p.Steps) == 0 || len(p.Unmet) > 0 || p.Condition.Name != cluster.Healthy {
		t.Errorf("%+v\n%+v", p.Hazards, p.Unmet)
	}
	for _, ask := range []string{b.ID, "latest"} {
		p = plantest.PlanOf(t, plan.Input{Config: cfg, State: st, Now: plantest.ObservedAt, Restore: ask})
		if p.Recovery != nil || len(p.Unmet) == 0 {
			t.Errorf("%s is restored: %+v", ask, p.Recovery)
		}
	}
}

// What could keep every backup from being opened is named.
func TestOpenableHazards(t *testing.T) {
	t.Parallel()
	st := plantest.Observed(3)
	st.Swarm.Autolock, st.Swarm.UnlockKeyKnown = true, true
	one := state.Backup{ID: "20250309T020000Z-0a1b2c", FormatVersion: 1, Kind: state.KindRegular, Cluster: "prod", Backup: "state", SwarmID: plantest.SwarmID,
		Node: "m2", TakenAt: plantest.ObservedAt.Add(-1000), Verified: "raft", Recipients: []string{"age1b", "age1a"}}
	old := one
	old.ID, old.TakenAt, old.OpenedAt, old.Recipients = "20250308T020000Z-0a1b2c", plantest.ObservedAt.Add(-2000), plantest.ObservedAt, []string{"age1old"}
	st.Repositories[0].Backups, st.Repositories[0].IdentityOnlyOn = []state.Backup{one, old}, []string{"m1"}
	build := func(text string) *document.Plan {
		return plantest.PlanOf(t, plan.Input{Config: plantest.LoadText(t, text), State: st, Now: plantest.ObservedAt, Here: plan.Here{Known: true}})
	}
	p := build(plantest.Config(3))
	for _, code := range []string{diag.NeverOpened, diag.IdentityOnNode, diag.UnlockKeyNowhere} {
		if !hasHazard(p, code) {
			t.Errorf("%s is not told", code)
		}
	}
	st.Repositories[0].Backups[1].Recipients = []string{"age1a", "age1b"}
	p = build(plantest.Config(3, plantest.LocalRepository, strings.Replace(plantest.StateBackup, "  max_age", "  unlock_key_escrow = true\n  max_age", 1)))
	if hasHazard(p, diag.NeverOpened) || hasHazard(p, diag.UnlockKeyNowhere) {
		t.Errorf("%+v", p.Hazards)
	}
}

// Whoever copies the recipient of an example is told before the first backup is made, which nobody
// could open.
func TestAnIdentityOfNoRecipientIsTold(t *testing.T) {
	t.Parallel()
	p := plantest.PlanOf(t, plan.Input{Config: plantest.LoadText(t, plantest.Config(3)), State: plantest.Observed(3), Now: plantest.ObservedAt, Here: plan.Here{Known: true, OpensNone: map[string][]string{"local": {"age1own"}}}})
	if !slices.ContainsFunc(p.Hazards, func(h document.Hazard) bool {
		return h.Code == diag.NeverOpened && strings.Contains(h.Remedy, "age1own")
	}) {
		t.Errorf("%+v", p.Hazards)
	}
}

// A backup of an auto-locked swarm is restored with the key of its time: another is
// told by its fingerprint while it is planned, and one that lies beside it serves.
func TestUnlockKeyOfItsTime(t *testing.T) {
	t.Parallel()
	st := plantest.Observed(3)
	b := state.Backup{ID: "20250310T020000Z-0a1b2c", FormatVersion: 1, Kind: state.KindRegular, Cluster: "prod", Backup: "state", SwarmID: plantest.SwarmID,
		Node: "m1", Address: "10.0.0.11", TakenAt: plantest.ObservedAt.Add(-1), Verified: "raft", EngineVersion: "28.5.2", Autolocked: true, KeySHA256: "aa",
		Stored: []state.StoredObject{{Name: "swarm.tar.zst.age", Size: 1}}}
	beside := []state.StoredObject{{Name: "swarm.tar.zst.age", Size: 1}, {Name: "unlock-key.tar.zst.age", Size: 1}}
	recovery := "\nrecovery {\n  allow = [\"restore\"]\n  restore_onto = \"m1\"\n}\n"
	with := strings.Replace(plantest.Config(3), "cluster \"prod\" {\n", "cluster \"prod\" {\n  unlock_key = env(\"KEY\")\n", 1)
	for name, c := range map[string]struct {
		text   string
		have   string
		stored []state.StoredObject
		fits   bool
	}{
		"no key":              {plantest.Config(3), "", b.Stored, false},
		"no key, but escrow":  {plantest.Config(3), "", beside, true},
		"another key":         {with, "bb", b.Stored, false},
		"another, but escrow": {with, "bb", beside, true},
		"its key":             {with, "aa", b.Stored, true},
		"a key not seen here": {with, "", b.Stored, true},
	} {
		one := b
		one.Stored = c.stored
		st.Repositories[0].Backups = []state.Backup{one}
		p := plantest.PlanOf(t, plan.Input{Config: plantest.LoadText(t, c.text+recovery), State: st, Now: plantest.ObservedAt, Restore: b.ID, Here: plan.Here{UnlockKey: c.have}})
		if fits := p.Recovery != nil && p.Recovery.Backup == b.ID; fits != c.fits || c.fits == (plantest.UnmetWith(p, diag.NoUnlockKey) != nil) {
			t.Errorf("%s: %+v %+v", name, p.Recovery, p.Unmet)
		}
	}
}
