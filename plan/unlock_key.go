package plan

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/words"
)

// rotateKey makes the unlock key anew where a restore has brought an old one back,
// which others may know since (safety rule 14), or where a forced cluster asks for
// it. Nobody but the engine can choose a key, so it is made only where there is a
// place for it: a new key that nobody kept locks every manager out for good.
func (p *planner) rotateKey(target *cluster.Node, survivors []*cluster.Node) {
	r := p.plan.Recovery
	want := r.Rung == RungRestore
	if asked := p.cluster.Rules().RotateUnlockKey; asked != nil {
		want = *asked
	}
	if !want || !r.Autolock && !autolockedBefore(survivors) {
		return
	}
	old, why := "the old key", "as recovery { rotate_unlock_key } says"
	if r.Rung == RungRestore {
		old, why = "the key from the backup's time", "because others may know the one from the backup's time"
	}
	to, lacking := p.keyTo()
	if to == nil {
		p.hazard(diag.UnlockKeyKept, 0, target.Declared.Name, "The unlock key is not replaced, because %s. Anyone who has %s can still unlock the managers", lacking, old)
		return
	}
	s := p.step(target, RotateUnlockKey, Safe, keyTimeout, "Replaces the unlock key, %s. The new key is not printed; it %s. After that, cluster.unlock_key must give the new key", why, keyGoes(to))
	s.KeyTo = to
}

// keyGoes says where the key goes, as the end of a sentence.
func keyGoes(to *KeyTo) string {
	if to.Command != "" {
		return "goes to the standard input of this command, on the machine that runs requeen: `" + to.Command + "`"
	}
	return fmt.Sprintf("is written to %s, encrypted for the recipients of repository %q", to.File, to.Repository)
}

// autolockedBefore tells whether what a recovery is made of was of an auto-locked
// swarm: a prepared directory, which a cut run has put in place, is not sealed.
func autolockedBefore(survivors []*cluster.Node) bool {
	for _, s := range survivors {
		if log := s.Host.SwarmDir.Raft; log != nil && log.Autolock {
			return true
		}
	}
	return false
}

// keyTo is where a rotated unlock key goes, nil with the reason where there is no
// place. In clear it is written nowhere, so a file needs a repository with
// recipients: the one that the recovery uses, else another.
func (p *planner) keyTo() (to *KeyTo, lacking string) {
	declared := p.cluster.Rules().UnlockKeyTo
	switch {
	case declared.Command != "":
		return &KeyTo{Command: declared.Command}, ""
	case declared.File == "":
		return nil, "recovery { unlock_key_to } is not set"
	}
	var names []string
	if p.plan.Recovery != nil {
		names = append(names, p.plan.Recovery.Repository)
	}
	for _, r := range p.cluster.Declared.Repositories {
		names = append(names, r.Name)
	}
	for _, name := range names {
		if r := p.cluster.Declared.Repository(name); r != nil && !r.Plaintext && len(r.Recipients) > 0 {
			return &KeyTo{File: within(p.cluster.Declared.Dir, declared.File), Repository: name}, ""
		}
	}
	return nil, "no repository has recipients for whom the key's file could be encrypted"
}

// deliverKey plans the delivery of a key that a recovery made anew before it was cut:
// until then only the live managers know it. Under that recovery's own ID it is not
// made anew once more.
func (p *planner) deliverKey() {
	cut := p.cluster.Observed.Swarm.KeyUndelivered
	v := p.cluster.Leader()
	if cut == "" || v == nil || v.Node == nil {
		return
	}
	leader := v.Node
	if p.sim.Margin().Spare < 0 {
		p.unmet(Unmet{Code: diag.KeyNotDelivered, About: cluster.Goal{Value: "the unlock key is saved"},
			Reason: "Recovery " + cut + " replaced the unlock key and was then interrupted. Only the running managers know the new key, and too few of them are up to continue.",
			Remedy: "Bring the other managers back, then plan again. Until then, keep what this prints on a manager: docker swarm unlock-key"})
		return
	}
	if p.plan.Recovery == nil {
		p.begin(RungGrow, "").ID = cut
	}
	to, lacking := p.keyTo()
	if to == nil {
		p.plan.Recovery = p.onlyWithSteps()
		p.unmet(Unmet{Code: diag.KeyNotDelivered, About: cluster.Goal{Value: "the unlock key is saved"},
			Reason: words.Sentence("Recovery " + cut + " replaced the unlock key and was then interrupted. Only the running managers know the new key, and it can't be saved, because " + lacking),
			Remedy: "Set recovery { unlock_key_to }, then apply. Until then, keep what this prints on a manager: docker swarm unlock-key"})
		return
	}
	s := p.step(leader, RotateUnlockKey, Safe, keyTimeout, "Saves the new unlock key. Recovery %s was interrupted before it did so, and only the running managers know the key. It %s", cut, keyGoes(to))
	s.KeyTo = to
}

// onlyWithSteps is the plan's recovery, nil where no step belongs to it.
func (p *planner) onlyWithSteps() *Recovery {
	for _, s := range p.plan.Steps {
		if s.OfRecovery() {
			return p.plan.Recovery
		}
	}
	return nil
}

// keyWhen names the key that seals a backup of this plan.
func (p *planner) keyWhen() string {
	for _, s := range p.plan.Steps {
		if s.Kind == RotateUnlockKey {
			return "the unlock key that this plan makes"
		}
	}
	return "the current unlock key"
}

// within gives a path relative to the directory where it lies in it, so that the
// plan is the same in another checkout.
func within(dir, path string) string {
	rel, err := filepath.Rel(dir, path)
	if dir == "" || err != nil || rel == ".." || strings.HasPrefix(rel, "../") {
		return path
	}
	return rel
}

// keyBeside says where the unlock key of a backup's time lies, where it is kept with the backups: the
// managers may be sealed with it still, and a restore would go back to that time. It is "" without one.
func (p *planner) keyBeside() string {
	c := p.restores.NewestUsable((*state.Backup).KeyEscrowed)
	if c == nil {
		return ""
	}
	b := c.Backup
	at := slices.IndexFunc(b.Stored, func(o state.StoredObject) bool { return strings.HasPrefix(o.Name, state.EscrowObject) })
	return fmt.Sprintf(" The key of %s is stored with backup %s, in %s/%s of repository %q. To print it: age -d -i IDENTITY %s | zstd -d | tar -xO",
		words.Time(b.TakenAt), b.ID, b.Cluster, b.ID, c.Repository, b.Stored[at].Name)
}

// escrows tells whether the backup that a step makes holds the unlock key of its
// time, too.
func (p *planner) escrows(s Step) bool {
	b, r := p.cluster.Declared.Backup(s.Backup), p.cluster.Declared.Repository(s.Repository)
	return b != nil && b.KeyEscrow && r != nil && !r.Plaintext
}

// otherKey tells whether the unlock key at hand is not the one of a backup's time: a
// fingerprint is enough to know, before anything is fetched.
func (p *planner) otherKey(b *state.Backup) bool {
	have := p.in.Here.UnlockKey
	return b.Autolocked && !b.KeyEscrowed() && have != "" && b.KeySHA256 != "" && have != b.KeySHA256
}
