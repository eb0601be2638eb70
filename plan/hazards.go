package plan

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/words"
	"github.com/requeen/requeen/plan/internal/restore"
	"github.com/requeen/requeen/schema"
)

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

func (p *planner) hazard(code string, step int, node, format string, args ...any) {
	p.plan.Hazards = append(p.plan.Hazards, Hazard{Code: code, Step: step, Node: node,
		Text: words.Sentence(fmt.Sprintf(format, args...)), Remedy: diag.Remedy(code)})
}

// hostHazards tells what of the declared managers, and of the hosts of data that is backed up,
// could not be looked at, unless an unmet goal on that node does.
func (p *planner) hostHazards(needs []*cluster.Need) {
	for _, n := range p.cluster.Nodes {
		h, name := n.Host, n.Declared.Name
		if !n.IsManager() && !slices.ContainsFunc(needs, func(o *cluster.Need) bool { return o.HasDataOn(name) }) {
			continue
		}
		tell := func(of cluster.CauseOf, pr *state.Problem, code, what string) {
			if pr == nil || slices.ContainsFunc(p.plan.Unmet, func(u Unmet) bool { return u.Because == n.Cause(of) }) {
				return
			}
			if _, known := diag.Lookup(pr.Code); known {
				code = pr.Code
			}
			fix := cmp.Or(pr.Remedy, diag.Remedy(code))
			p.plan.Hazards = append(p.plan.Hazards, Hazard{Code: code, Node: name, Text: words.Sentence(what + pr.Text), Remedy: fix})
		}
		tell(cluster.HostProblem, h.Problem, diag.HostUnreachable, name+": ")
		if h.Looked != state.Present || !n.IsManager() {
			continue
		}
		if !h.Service.Stopped() && n.State.State != NodeStopped { // else it can't answer
			tell(cluster.EngineProblem, h.Engine.Problem, diag.EngineUnanswered, name+"'s engine: ")
		} else if d := n.Diagnosis(); d.Crashed && d.Repair != cluster.SetAsideFile && n.State.State != NodeDamaged {
			tell(cluster.LastWords, &state.Problem{Text: fmt.Sprintf("it stopped by itself, with the message %q", d.Words), Remedy: "If the cause is still there, fix it first. Otherwise the engine stops again."}, diag.EngineUnanswered, name+"'s engine: ")
		}
		tell(cluster.DiskProblem, h.SwarmDir.Problem, diag.DiskUnread, name+"'s swarm directory: ")
		tell(cluster.LogProblem, h.SwarmDir.RaftProblem, diag.DiskUnread, name+": ")
	}
}

// managerHazards tells of managers that are not declared, but for those that
// are to be removed, which the unmet goals tell. Of a swarm that does not answer
// the recovery tells them.
func (p *planner) managerHazards() {
	if p.cluster.Observed.Swarm == nil {
		return
	}
	pruned := p.cluster.Undeclared()
	for _, v := range p.cluster.Voters {
		if slices.Contains(pruned, v.Entry) {
			continue
		}
		if v.Node == nil && !p.cluster.MayBeDeclared(v.Entry) {
			p.hazard(diag.UndeclaredManager, 0, "", "Manager %s (%s, node %s) is not in the configuration. It counts for the quorum, but requeen can't check its host",
				cmp.Or(v.Entry.Hostname, "?"), cmp.Or(v.Entry.ManagerAddr, v.Entry.Addr), v.ID)
		}
	}
}

// runHazards tells what earlier runs left.
func (p *planner) runHazards() {
	for _, n := range p.cluster.Nodes {
		for _, r := range p.cluster.CutRuns(n) {
			p.hazard(diag.UnfinishedRun, 0, n.Declared.Name, "Run %s for backup %q was interrupted on %s in phase %s", r.ID, r.Backup, n.Declared.Name, r.Phase)
		}
	}
}

// stopHazard tells of what a stop for a backup costs. A running manager can be copied as well.
func (p *planner) stopHazard(code string, s Step, format string, args ...any) {
	p.hazard(code, s.ID, s.Node, format, args...)
	p.plan.Hazards[len(p.plan.Hazards)-1].Remedy = `To back up without stopping a manager, write in the backup's swarm block: consistency = "live"`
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

func (p *planner) stopHazards(s Step) {
	n := p.cluster.Node(s.Node)
	v := p.cluster.VoterOf(n)
	if v == nil || v.Entry == nil {
		v = &cluster.Voter{Node: n, Entry: &state.SwarmNode{}} // it joins before it is stopped
	}
	switch {
	case s.Margin.Managers == 1:
		p.stopHazard(diag.SingleManager, s, "%s is the only manager. While it is down, nothing can be deployed and failed containers are not replaced", s.Node)
	case s.Margin.Spare == 0:
		p.stopHazard(diag.NoSpareManager, s, "While %s is down, %d of %d managers are up, which is just enough. If one more fails, nothing can be deployed until it is back",
			s.Node, s.Margin.Up, s.Margin.Managers)
	}
	if count := v.Entry.RunningTasks; count > 0 {
		p.stopHazard(diag.TasksOnManager, s, "%s on %s and %s when its engine stops", words.Capital(words.Count(count, "task runs", "tasks run")), s.Node, words.Plural(count, "ends", "end"))
	}
	if p.cluster.Observed.Swarm == nil { // which would tell the tasks
		p.othersEnd(s.ID, n)
	} else {
		p.outsidersEnd(s.ID, n, v.Entry.RunningTasks)
	}
	if p.cluster.Autolocked(n) {
		p.hazard(diag.RebootWhileLocked, s.ID, s.Node, "The swarm is auto-locked. If %s reboots before this plan has unlocked it, it stays locked until someone unlocks it", s.Node)
	}
}

// outsidersEnd tells of containers outside the swarm, beside those of so many tasks.
func (p *planner) outsidersEnd(step int, n *cluster.Node, tasks int) {
	others := n.Host.Engine.Containers - tasks
	if others > 0 && n.Host.Service.NoClient {
		p.plan.Hazards = append(p.plan.Hazards, Hazard{Code: diag.TasksOnManager, Step: step, Node: n.Declared.Name,
			Text: fmt.Sprintf("%s on %s when its engine stops. Those without a restart policy stay down, because the host has no docker program to start them again.",
				words.Count(others, "container outside the swarm ends", "containers outside the swarm end"), n.Declared.Name),
			Remedy: "Install docker-ce-cli there, or give those containers the restart policy unless-stopped."})
		return
	}
	if others > 0 {
		p.hazard(diag.TasksOnManager, step, n.Declared.Name, "%s on %s when its engine stops. Those that were run with --rm are lost. The others are started again with the engine",
			words.Count(others, "container outside the swarm ends", "containers outside the swarm end"), n.Declared.Name)
	}
}

// storeHazards tells what is to be known of a backup once it is stored.
func (p *planner) storeHazards(s Step) {
	if p.cluster.Autolocked(p.cluster.Node(s.Node)) && !p.escrows(s) {
		p.hazard(diag.UnlockKeyElsewhere, s.ID, s.Node, "The swarm is auto-locked. Backup %q can be restored only with %s, which is not in the backup", s.Backup, p.keyWhen())
	}
	if r := p.cluster.Declared.Repository(s.Repository); r != nil && r.Plaintext {
		p.hazard(diag.PlaintextBackup, s.ID, s.Node, "Repository %q is not encrypted (plaintext): anyone who can read it gets the swarm's CA key, secrets and join tokens", s.Repository)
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

// backupHazards tells which of a block's backups that are newer than the one
// that counts are suspect or dated in the future.
func (p *planner) backupHazards(n *cluster.Need) {
	if n.Repo == nil {
		return
	}
	for _, r := range n.Places {
		p.doubtedIn(n, r)
	}
}

func (p *planner) doubtedIn(n *cluster.Need, r *state.Repository) {
	m := p.cluster.Measure(n.Block.Name, p.in.Now)
	for i := range r.Backups {
		b := &r.Backups[i]
		if _, concerns := m.Fault(b); !concerns || b.Problem != nil || n.Newest != nil && !b.TakenAt.After(n.Newest.TakenAt) {
			continue
		}
		if len(b.Suspect) > 0 {
			p.hazard(diag.SuspectBackup, 0, "", "Backup %s in repository %q is suspect: %s", b.ID, r.Name, strings.Join(trimmed(b.Suspect), "; "))
		}
		if ahead := b.TakenAt.Sub(p.in.Now); ahead > cluster.MaxSkew {
			p.hazard(diag.BackupFromFuture, 0, "", "Backup %s in repository %q is dated %s, which is %s in the future", b.ID, r.Name, words.Time(b.TakenAt), words.Span(ahead))
		}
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

func sameSet(a, b []string) bool {
	return slices.Equal(lists.Set(a), lists.Set(b))
}

// UnlockKeyNowhere tells whether an auto-locked swarm's unlock key is, as far as the
// configuration says, known to the live managers alone.
func UnlockKeyNowhere(cfg *schema.Config, st *state.State) bool {
	if st.Swarm == nil || !st.Swarm.Autolock || !st.Swarm.UnlockKeyKnown || cfg.Cluster.UnlockKey.Set() {
		return false
	}
	return !slices.ContainsFunc(cfg.Backups, func(b schema.Backup) bool { return b.KeyEscrow })
}

// lockNeeded is the unmet goal of a backup that is due while no lock may be taken.
func lockNeeded(n *cluster.Need) Unmet {
	return Unmet{Code: diag.LockNeeded, About: n.Goal(),
		Reason: fmt.Sprintf("%s. A new one needs the lock of repository %q, which -lock=false does not take: without it, two runs could stop two managers.", words.Capital(n.Reason), n.Block.Repository),
		Remedy: diag.Remedy(diag.LockNeeded)}
}

// withoutLock says of every plan that is made without the lock what that means.
func (p *planner) withoutLock() {
	if !p.in.NoLock || len(p.plan.Steps) == 0 {
		return
	}
	for _, h := range p.plan.Hazards {
		if h.Code == diag.NoSharedLock {
			return
		}
	}
	text := "Neither the cluster nor a repository is locked (-lock=false). Only the locks on the hosts keep a second run out"
	if r := p.plan.Recovery; r != nil && r.Backup != "" {
		text += fmt.Sprintf(". Repository %q is only read", r.Repository)
	}
	p.hazard(diag.NoSharedLock, 0, "", "%s", text)
}

// cloneHazard names the hosts that have one machine ID and are several machines.
func (p *planner) cloneHazard() {
	names := map[string][]string{}
	for _, n := range p.cluster.Nodes {
		if n.Host.Looked == state.Present && (n.Doubt == nil || n.Doubt.Code != diag.OneMachineTwice) {
			names[n.Host.MachineID] = append(names[n.Host.MachineID], n.Declared.Name)
		}
	}
	delete(names, "")
	for _, id := range slices.Sorted(maps.Keys(names)) {
		if len(names[id]) > 1 {
			p.hazard(diag.MachineIDShared, 0, "", "%s are different machines with the same machine ID, %s", words.List(names[id]), id)
		}
	}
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
