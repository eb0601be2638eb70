package plan

import (
	"fmt"
	"slices"

	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/cluster/lineage"
	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/lists"
	"github.com/requeen/requeen/internal/words"
	"github.com/requeen/requeen/schema"
)

// isRecoveryRefused reports whether the swarm needs a recovery, and the plan has said why it has none.
func (p *planner) isRecoveryRefused() bool { return p.judged && p.plan.Recovery == nil }

// identityLack says why this machine's identity file can't decrypt a backup, "" where nothing of the kind is known.
func (p *planner) identityLack(c *lineage.Candidate) string {
	why := p.in.Here.CannotDecrypt[c.Repository]
	if why == "" || c.Backup.PlainStored {
		return ""
	}
	return words.Sentence(fmt.Sprintf("Backup %s can't be decrypted here: %s", c.Backup.ID, why))
}

// keyLacks returns the keys that the configuration names for the restore of a backup, and that this machine lacks.
func (p *planner) keyLacks(c *lineage.Candidate) (lacks []Unmet) {
	b, key := c.Backup, p.cluster.Declared.Cluster.UnlockKey
	if why := p.identityLack(c); why != "" {
		lacks = append(lacks, Unmet{Code: diag.BackupUnfit, About: cluster.Goal{Value: "decrypt backup " + b.ID}, Reason: why,
			Remedy: fmt.Sprintf("Put a readable copy of the identity there, or correct identity in repository %q. Then plan again.", c.Repository)})
	}
	if p.in.Here.Known && b.Autolocked && !b.KeyEscrowed() && isMissing(key) {
		lacks = append(lacks, Unmet{Code: diag.NoUnlockKey, About: cluster.Goal{Value: "unlock backup " + b.ID},
			Reason: fmt.Sprintf("Backup %s is from an auto-locked swarm, and cluster.unlock_key has no value here.", b.ID),
			Remedy: "Set its variable to the key from the backup's time, then plan again."})
	}
	return lacks
}

func isMissing(s schema.Secret) bool { return s.Set() && !s.Known() }

// scheduleLacks names the variables without which a schedule can't be installed after a recovery. They hold no
// recovery up: the applications matter more.
func (p *planner) scheduleLacks() {
	for _, b := range cluster.SortedBackups(p.cluster.Declared) {
		if b.Schedule == nil || p.in.NoLock {
			continue
		}
		on := p.cluster.Node(b.Schedule.On)
		if on.Host.Schedule(p.cluster.Declared.Cluster.Name, b.Name) != nil {
			continue // it has its values
		}
		lacksURL := b.Notify != nil && (slices.ContainsFunc(b.Notify.URLs, isMissing) || isMissing(b.Notify.Heartbeat))
		unset := lists.Filter(p.in.Here.Unset, func(name string) bool {
			return slices.Contains(b.Schedule.Environment, name) || lacksURL && slices.Contains(p.cluster.Declared.Outside.Environment, name)
		})
		if len(unset) > 0 {
			p.unmet(Unmet{Code: diag.ScheduleUnplaced, About: cluster.Goal{Value: fmt.Sprintf("schedule backup %q after the recovery", b.Name)}, Node: b.Schedule.On,
				Reason: fmt.Sprintf("%s %s not set here. A recovery works all the same, but then fails to install the schedule.", words.List(unset), words.Plural(len(unset), "is", "are")),
				Remedy: fmt.Sprintf("Set %s in the environment, then plan again.", words.List(unset))})
		}
	}
}
