package plan

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/words"
	"github.com/requeen/requeen/plan/internal/restore"
	"github.com/requeen/requeen/schema"
)

// unsignedHazard tells of the backups in a repository whose signature does not hold.
func (p *planner) unsignedHazard(r *state.Repository) {
	var list []string
	for _, b := range r.Backups {
		if cluster.Unsigned(&b) {
			list = append(list, fmt.Sprintf("%s (%s)", b.ID, words.Clause(b.Problem.Text)))
		}
	}
	if len(list) > 0 {
		p.hazard(diag.BackupNotSigned, 0, "", "Repository %q has backups without a valid signature. They are ignored: %s", r.Name, words.List(list))
	}
}

// unreadHazard tells of the backups that the storage did not give.
func (p *planner) unreadHazard(r *state.Repository) {
	var list []string
	var first *state.Problem
	for i := range r.Backups {
		if b := &r.Backups[i]; cluster.Unread(b) {
			list = append(list, b.ID)
			if first == nil {
				first = b.Problem
			}
		}
	}
	if first == nil {
		return
	}
	p.plan.Hazards = append(p.plan.Hazards, Hazard{Code: diag.BackupUnread, Remedy: cmp.Or(first.Remedy, diag.Remedy(diag.BackupUnread)),
		Text: words.Sentence(fmt.Sprintf("%s in repository %q can't be read now, so %s neither used nor deleted: %s (%s)",
			words.Count(len(list), "backup", "backups"), r.Name, words.Plural(len(list), "it is", "they are"), words.Some(list), words.Clause(first.Text)))})
}

// hazards gathers what to know before approving, ordered by step, code and
// node; what is about the whole plan comes first.
func (p *planner) hazards(needs []*cluster.Need) {
	if len(needs) > 0 || p.shapes() || !p.cluster.Usable() {
		p.hostHazards(p.wanted(needs))
		p.managerHazards()
		p.runHazards()
	}
	p.lockHazard()
	p.leftHazards()
	p.strangerHazard()
	p.zoneHazard()
	p.cloneHazard()
	for _, s := range p.plan.Steps {
		p.stepHazards(s)
		p.helperHazards(s)
		p.scheduledResticHazards(s)
	}
	for _, r := range p.cluster.UsedRepositories() {
		p.repositoryHazards(r)
	}
	for _, n := range needs {
		p.backupHazards(n)
	}
	p.data.ProtectionHazards(needs)
	p.openableHazards(needs)
	p.strayScheduleHazards()
	p.withoutLock()
	slices.SortStableFunc(p.plan.Hazards, func(a, b Hazard) int {
		return cmp.Or(cmp.Compare(a.Step, b.Step), cmp.Compare(a.Code, b.Code), cmp.Compare(a.Node, b.Node))
	})
}

// stepHazards tells what a step costs. What a recovery does to nodes and data, its own part tells.
func (p *planner) stepHazards(s Step) {
	switch s.Kind {
	case Stop:
		p.stopHazards(s)
	case Verify:
		p.storeHazards(s)
	case Quiesce:
		p.data.QuiesceHazards(s)
	case ArchiveData:
		p.data.ArchiveHazards(s)
	case Resume:
		p.data.ResumeHazard(s)
	case PruneBackups:
		p.pruneHazards(s)
	case CopyBackup:
		p.copyHazards(s)
	case Join, Promote, Demote:
		p.spareHazard(s)
		p.snapshotHazard(s)
	case Leave:
		p.leaveHazard(s)
	case RemoveNode:
		p.removalHazard(s)
	case UpdateSwarm:
		p.settingsHazards(s)
	}
}

// locks tells whether an apply of the plan waits for the lock of a repository before it begins.
// Of one that no step uses, or that only gets copies, it does so where nothing else tells whether
// its holder is at work on the cluster.
func (p *planner) locks(r *state.Repository) bool {
	copies := r.Lock.Cluster && p.cluster.Observed.Swarm != nil && !p.shapes()
	uses, elsewhere := false, false
	for _, s := range p.plan.Steps {
		if s.Repository == r.Name && (!copies || !s.OnRepository()) {
			return true
		}
		uses = uses || s.Repository == r.Name
		elsewhere = elsewhere || s.Repository != "" && s.Repository != r.Name && !s.OnRepository()
	}
	if uses {
		return !elsewhere
	}
	return (p.shapes() || p.plan.Recovery != nil) && (!r.Lock.Cluster || p.cluster.Observed.Swarm == nil)
}

func (p *planner) repositoryHazards(r *state.Repository) {
	if l := r.Lock; l != nil && !p.cluster.SameRun(l) {
		then := "Until that run ends, apply refuses to start"
		if !p.locks(r) {
			then = "This plan does not wait for that run"
		}
		if p.in.NoLock {
			then = "With -lock=false, apply does not wait for that run, which may be at work on the same hosts"
		}
		p.held(l, "%s has locked repository %q since %s. %s", cmp.Or(l.Owner, "Another run"), r.Name, words.Time(l.CreatedAt), then)
	}
	var damaged []string
	readable := false
	for _, b := range r.Backups {
		if cluster.Unsigned(&b) || cluster.Unread(&b) {
			continue
		}
		if b.Problem != nil {
			damaged = append(damaged, fmt.Sprintf("%s (%s)", cmp.Or(b.ID, "one without an ID"), strings.TrimSuffix(b.Problem.Text, ".")))
		} else {
			readable = true
		}
	}
	p.unsignedHazard(r)
	p.unreadHazard(r)
	p.standingHazards(r)
	if len(damaged) > 0 {
		p.hazard(diag.BackupDamaged, 0, "", "Repository %q has damaged backups. They are ignored: %s", r.Name, words.List(damaged))
	}
	if c := p.cluster.Declared.Repository(r.Name); c != nil && restore.NeverOpened(c) && readable {
		p.hazard(diag.NeverOpened, 0, "", "Repository %q has no identity here, so its backups can't be test-decrypted. Check that you still have the key", r.Name)
	}
}

// openableHazards tell what could keep the backups from ever being opened (safety
// rule 24): nobody has shown that an identity of their recipients exists, it lies in
// the swarm itself, or the unlock key is kept nowhere but there.
func (p *planner) openableHazards(needs []*cluster.Need) {
	if !p.in.Here.Known {
		return
	}
	for _, n := range needs {
		if n.Newest != nil && n.Repo != nil && NeverOpenedSet(n.Newest, n.Holder.Backups, p.in.Now) && !restore.NeverOpened(p.cluster.Declared.Repository(n.Holder.Name)) {
			p.hazard(diag.NeverOpened, 0, "", "No %q backup for the current recipients has ever been test-decrypted. Check that you still have the key", n.Block.Name)
		}
	}
	for _, r := range p.cluster.Declared.Repositories {
		if node := p.in.Here.IdentityOn[r.Name]; node != "" {
			p.hazard(diag.IdentityOnNode, 0, node, "The identity of repository %q is on this machine, which is node %s of the swarm", r.Name, node)
		}
		if keys := p.in.Here.OpensNone[r.Name]; len(keys) > 0 {
			p.plan.Hazards = append(p.plan.Hazards, Hazard{Code: diag.NeverOpened,
				Text:   fmt.Sprintf("The identity of repository %q matches none of its recipients: it can't decrypt the backups that are stored there.", r.Name),
				Remedy: fmt.Sprintf("Put the identity's public key into recipients (%s), and plan again. If backups are stored there already, make a new one: requeen apply -backup", strings.Join(keys, ", "))})
		}
	}
	if len(needs) > 0 && UnlockKeyNowhere(p.cluster.Declared, p.cluster.Observed) {
		p.hazard(diag.UnlockKeyNowhere, 0, "", "Only the running managers know the swarm's unlock key: cluster.unlock_key is not set, and no backup block has unlock_key_escrow")
	}
}

// NeverOpenedSet tells whether no backup with the recipients of this one was ever
// opened with an identity; one that is stored in clear needs none.
func NeverOpenedSet(b *state.Backup, all []state.Backup, now time.Time) bool {
	return !b.PlainStored && LastOpened(b, all, now).OpenedAt.IsZero()
}

// LastOpened is the backup with the recipients of this one that was opened last, or
// one that never was. What was opened in the future, by a clock that was wrong or by
// nobody, says nothing of the time since: it would never be long ago.
func LastOpened(b *state.Backup, all []state.Backup, now time.Time) (last state.Backup) {
	for _, o := range all {
		if o.Problem == nil && !o.OpenedAt.After(now.Add(cluster.MaxSkew)) && o.Cluster == b.Cluster && o.OpenedAt.After(last.OpenedAt) && sameSet(o.Recipients, b.Recipients) {
			last = o
		}
	}
	return last
}

// UnlockKeyNowhere tells whether an auto-locked swarm's unlock key is, as far as the
// configuration says, known to the live managers alone.
func UnlockKeyNowhere(cfg *schema.Config, st *state.State) bool {
	if st.Swarm == nil || !st.Swarm.Autolock || !st.Swarm.UnlockKeyKnown || cfg.Cluster.UnlockKey.Set() {
		return false
	}
	return !slices.ContainsFunc(cfg.Backups, func(b schema.Backup) bool { return b.KeyEscrow })
}

// standingHazards tells what is to be known of a repository before it is used.
func (p *planner) standingHazards(r *state.Repository) {
	if first := r.FirstUse; first != nil && first.Root {
		p.hazard(diag.FirstUseOnRoot, 0, "", "Repository %q has never been used, and %s is on the root file system of the machine that runs requeen. If a disk or a share belongs at %s, it is not mounted",
			r.Name, first.Directory, first.Disk)
	}
	if r.NoConditionalWrites {
		p.hazard(diag.NoConditionalWrites, 0, "", "The storage of repository %q has no conditional writes, so it can't hold the lock", r.Name)
	}
}
