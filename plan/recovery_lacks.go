package plan

import (
	"fmt"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/cluster/lineage"
	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/words"
	"github.com/requeen/requeen/plan/internal/data"
	"github.com/requeen/requeen/schema"
)

// isRecoveryRefused reports whether the swarm needs a recovery, and the plan has said why it has none.
func (p *planner) isRecoveryRefused() bool { return p.judged && p.plan.Recovery == nil }

// keyLacks returns the keys and the rights that the restore of a backup needs, and that this machine lacks.
func (p *planner) keyLacks(c *lineage.Candidate) (lacks []Unmet) {
	b, key := c.Backup, p.cluster.Declared.Cluster.UnlockKey
	if why := p.restores.IdentityLack(c); why != "" {
		lacks = append(lacks, Unmet{Code: diag.BackupUnfit, About: cluster.Goal{Value: "decrypt backup " + b.ID}, Reason: why,
			Remedy: fmt.Sprintf("Put a readable copy of the identity there, or correct identity in repository %q. Then plan again.", c.Repository)})
	}
	if why := p.in.Here.CannotStore[c.Repository]; why != "" && !p.in.NoLock {
		lacks = append(lacks, Unmet{Code: diag.RepositoryUnusable, About: cluster.Goal{Value: fmt.Sprintf("lock repository %q", c.Repository)},
			Reason: words.Sentence(fmt.Sprintf("This machine can read repository %q, but %s", c.Repository, why)),
			Remedy: "Use a login that may write there, then plan again. To restore without a lock, and without a new backup: requeen apply -lock=false"})
	}
	if p.in.Here.Known && b.Autolocked && !b.KeyEscrowed() && isMissing(key) {
		lacks = append(lacks, Unmet{Code: diag.NoUnlockKey, About: cluster.Goal{Value: "unlock backup " + b.ID},
			Reason: fmt.Sprintf("Backup %s is from an auto-locked swarm, and cluster.unlock_key has no value here.", b.ID),
			Remedy: "Set its variable to the key from the backup's time, then plan again."})
	}
	return lacks
}

// programLacks returns the stored images that no host can run, and the hosts whose engines can't be reached for
// want of requeen's program.
func (p *planner) programLacks(c *lineage.Candidate) (lacks []Unmet) {
	for _, n := range p.cluster.Nodes {
		if n.Doubt == nil && n.Fresh() && p.isUnrelayed(n) { // decideWithHelpers finds the others by their steps
			lacks = append(lacks, p.helperUnmet(cluster.Goal{Value: "reach the engine of " + n.Declared.Name}, n))
		}
	}
	images := lists.Filter(c.Backup.Data, func(d state.BackupData) bool { return d.Image != nil && !d.Missing })
	foreign := lists.Filter(images, func(d state.BackupData) bool {
		return p.wantsPart(d.ID()) && !slices.ContainsFunc(images, func(variant state.BackupData) bool {
			return variant.Image.Reference == d.Image.Reference && p.canRun(variant.Image.Platform)
		})
	})
	if len(foreign) == 0 {
		return lacks
	}
	ids := lists.Set(lists.Map(foreign, state.BackupData.ID))
	platforms := lists.Set(lists.Map(foreign, func(d state.BackupData) string { return d.Image.Platform }))
	systems := lists.Set(lists.Map(p.cluster.Nodes, func(n *cluster.Node) string { return n.Host.System }))
	return append(lacks, Unmet{Code: diag.OtherArchitecture, About: cluster.Goal{Value: "run the images of backup " + c.Backup.ID},
		Reason: fmt.Sprintf("%s %s for %s, but the hosts are %s.", words.Few(ids, 8), words.Plural(len(ids), "is", "are"), words.List(platforms), words.List(systems)),
		Remedy: "Use hosts of the old architecture. Or leave the stored images out, and build those that no registry has on the new hosts: requeen apply" + data.Flags("exclude", ids)})
}

// olderSystems are the 32-bit systems whose programs a host runs, too.
var olderSystems = map[string]string{"linux/amd64": "linux/386", "linux/arm64": "linux/arm"}

// canRun reports whether a declared host may run an image of a platform. What is not known may, and so may
// a host that is not new: it may have run the image in an emulator.
func (p *planner) canRun(platform string) bool {
	return platform == "" || slices.ContainsFunc(p.cluster.Nodes, func(n *cluster.Node) bool {
		system := n.Host.System
		return system == "" || !n.Fresh() || strings.HasPrefix(platform+"/", system+"/") || strings.HasPrefix(platform+"/", olderSystems[system]+"/")
	})
}

// LoginLack is the access to a repository, by a login or a mount, that a new host will not have.
type LoginLack struct {
	Backup, Repository, Node string // the labels of the blocks
	IsDirect                 bool   // the host writes data there itself; else only the schedule needs the login
	Reason                   string // a clause
	Remedy                   string // a sentence or more
}

// loginLacks names the logins that the backups after a recovery need. The recovery needs none: what a host can't
// read itself comes through requeen.
func (p *planner) loginLacks() {
	for _, l := range p.in.Here.LoginLacks {
		u := Unmet{Code: diag.ScheduleUnplaced, About: cluster.Goal{Value: fmt.Sprintf("schedule backup %q after the recovery", l.Backup)}, Node: l.Node, Remedy: l.Remedy}
		consequence := "its schedule can't store backups"
		if l.IsDirect {
			u.Code, u.About.Value, consequence = diag.RepositoryUnusable, fmt.Sprintf("make backup %q after the recovery", l.Backup), "the data of "+l.Node+" can't be backed up"
		}
		u.Reason = fmt.Sprintf("%s has no access to repository %q: %s A recovery works all the same, but then %s.", l.Node, l.Repository, words.Sentence(l.Reason), consequence)
		p.unmet(u)
	}
}

func isMissing(s schema.Secret) bool { return s.Set() && !s.Known() }

// scheduleLacks names the variables and logins without which a schedule can't be installed after a recovery. They
// hold no recovery up: the applications matter more.
func (p *planner) scheduleLacks() {
	p.loginLacks()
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
