package plan

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/plan/internal/backup"
	"github.com/requeen/requeen/plan/internal/latest"
	"github.com/requeen/requeen/plan/internal/maintenance"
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
		p.AddHazard(diag.BackupNotSigned, 0, "", "Repository %q has backups without a valid signature. They are ignored: %s", r.Name, words.List(list))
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
	p.Plan.Hazards = append(p.Plan.Hazards, document.Hazard{Code: diag.BackupUnread, Remedy: cmp.Or(first.Remedy, diag.Remedy(diag.BackupUnread)),
		Text: words.Sentence(fmt.Sprintf("%s in repository %q can't be read now, so %s neither used nor deleted: %s (%s)",
			words.Count(len(list), "backup", "backups"), r.Name, words.Plural(len(list), "it is", "they are"), words.Some(list), words.Clause(first.Text)))})
}

// hazards gathers what to know before approving, ordered by step, code and
// node; what is about the whole plan comes first.
func (p *planner) hazards() {
	if len(p.BackupNeeds) > 0 || p.ChangesClusterShape() || !p.Cluster.Quorum.IsSwarmUsable() {
		p.hostHazards(p.TargetedBackupNeeds())
		p.managerHazards()
		p.backups.WarnOfInterruptedBackupLeftovers()
	}
	p.lockHazard()
	p.recovery.WarnOfInterruptedRecoveries()
	p.shape.StrangerHazard()
	p.shape.ZoneHazard()
	p.shape.VersionHazard()
	maintenance.WarnOfSplitOverlays(p.Draft)
	p.cloneHazard()
	for _, s := range p.Plan.Steps {
		p.stepHazards(s)
		p.helperHazards(s)
		p.scheduledResticHazards(s)
	}
	for _, r := range p.Cluster.History.UsedRepositories() {
		p.repositoryHazards(r)
	}
	for _, n := range p.BackupNeeds {
		p.backups.WarnOfNewerSuspectBackups(n)
	}
	p.backups.Data.WarnOfDataNotBackedUp()
	p.openableHazards()
	p.strayScheduleHazards()
	p.schedules.NoteKeptCredentials()
	p.withoutLock()
	slices.SortStableFunc(p.Plan.Hazards, func(a, b document.Hazard) int {
		return cmp.Or(cmp.Compare(a.Step, b.Step), cmp.Compare(a.Code, b.Code), cmp.Compare(a.Node, b.Node))
	})
}

// stepHazards tells what a step costs. What a recovery does to nodes and data, its own part tells.
func (p *planner) stepHazards(s document.Step) {
	if s.IsForUndo() { // it stops nothing, and reads data that nobody writes to
		return
	}
	switch s.Kind {
	case document.Stop:
		p.backups.AddManagerStopHazards(s)
	case document.Verify:
		p.backups.AddEncryptionAndKeyHazards(s)
	case document.Quiesce:
		p.backups.Data.QuiesceHazards(s)
	case document.ArchiveData:
		p.backups.Data.ArchiveHazards(s)
	case document.Resume:
		p.backups.Data.ResumeHazard(s)
	case document.PruneBackups:
		p.backups.CopyAndPrune.PruneHazards(s)
	case document.CopyBackup:
		p.backups.CopyAndPrune.PlaintextHazard(s)
	case document.Join, document.Promote, document.Demote:
		p.shape.SpareHazard(s)
		p.shape.SnapshotHazard(s)
	case document.Leave:
		p.shape.LeaveHazard(s)
	case document.RemoveNode:
		p.shape.RemovalHazard(s)
	case document.UpdateSwarm:
		p.shape.SettingsHazards(s)
	}
}

// locks tells whether an apply of the plan waits for the lock of a repository before it begins.
// Of one that no step uses, or that only gets copies, it does so where nothing else tells whether
// its holder is at work on the cluster.
func (p *planner) locks(r *state.Repository) bool {
	copies := r.Lock.Cluster && p.Cluster.Observed.Swarm != nil && !p.ChangesClusterShape()
	uses, elsewhere := false, false
	for _, s := range p.Plan.Steps {
		if s.Repository == r.Name && (!copies || !s.OnRepository()) {
			return true
		}
		uses = uses || s.Repository == r.Name
		elsewhere = elsewhere || s.Repository != "" && s.Repository != r.Name && !s.OnRepository()
	}
	if uses {
		return !elsewhere
	}
	return (p.ChangesClusterShape() || p.Plan.Recovery != nil) && (!r.Lock.Cluster || p.Cluster.Observed.Swarm == nil)
}

func (p *planner) repositoryHazards(r *state.Repository) {
	if l := r.Lock; l != nil && !cluster.IsLockOfActiveRun(p.Cluster.Observed, l) {
		then := "Until that run ends, apply refuses to start"
		if !p.locks(r) {
			then = "This plan does not wait for that run"
		}
		if p.In.NoLock {
			then = "With -lock=false, apply does not wait for that run, which may be working on the same hosts"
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
		p.AddHazard(diag.BackupDamaged, 0, "", "Repository %q has damaged backups. They are ignored: %s", r.Name, words.List(damaged))
	}
	if c := p.Cluster.Declared.Repository(r.Name); c != nil && latest.LacksIdentity(c) && readable {
		p.AddHazard(diag.NeverOpened, 0, "", "Repository %q has no identity on this machine, "+
			"so its backups can't be test-decrypted. Check that you still have the key", r.Name)
	}
}

// openableHazards tell what could keep the backups from ever being opened (safety
// rule 24): nobody has shown that an identity of their recipients exists, it lies in
// the swarm itself, or the unlock key is kept nowhere but there.
func (p *planner) openableHazards() {
	if !p.In.Here.Known {
		return
	}
	for _, n := range p.BackupNeeds {
		if n.Newest != nil && n.Repo != nil && NeverOpenedSet(n.Newest, n.Holder.Backups, p.In.Now) && !latest.LacksIdentity(p.Cluster.Declared.Repository(n.Holder.Name)) {
			p.AddHazard(diag.NeverOpened, 0, "", "No %q backup for the current recipients has ever been test-decrypted. Check that you still have the key", n.Block.Name)
		}
	}
	for _, r := range p.Cluster.Declared.Repositories {
		if nodes := cluster.NodesWithOnlyIdentity(p.Cluster.Declared, p.Cluster.Observed, r.Name); len(nodes) > 0 {
			p.AddHazard(diag.IdentityOnNode, 0, nodes[0], "The only known key to repository %q is on %s", r.Name, words.List(nodes))
		}
		if keys := p.In.Here.OpensNone[r.Name]; len(keys) > 0 {
			p.Plan.Hazards = append(p.Plan.Hazards, document.Hazard{Code: diag.NeverOpened,
				Text:   fmt.Sprintf("The identity of repository %q matches none of its recipients: it can't decrypt the backups that are stored there.", r.Name),
				Remedy: fmt.Sprintf("Put the identity's public key into recipients (%s), and plan again. If backups are stored there already, make a new one: requeen apply -backup", strings.Join(keys, ", "))})
		}
	}
	if len(p.BackupNeeds) > 0 && UnlockKeyNowhere(p.Cluster.Declared, p.Cluster.Observed) {
		p.AddHazard(diag.UnlockKeyNowhere, 0, "", "Only the running managers know the swarm's unlock key: cluster.unlock_key is not set, and no backup block has unlock_key_escrow")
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
		if o.Problem == nil && !o.OpenedAt.After(now.Add(cluster.MaxSkew)) && o.Cluster == b.Cluster && o.OpenedAt.After(last.OpenedAt) && backup.SameSet(o.Recipients, b.Recipients) {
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
		p.AddHazard(diag.FirstUseOnRoot, 0, "", "Repository %q has never been used, and %s is on the root file system of the machine that runs requeen. If a disk or a share belongs at %s, it is not mounted",
			r.Name, first.Directory, first.Disk)
	}
	if r.NoConditionalWrites {
		p.AddHazard(diag.NoConditionalWrites, 0, "", "The storage of repository %q has no conditional writes, so it can't hold the lock", r.Name)
	}
}

// lockHazard tells of a run that is at work, for which an apply would have to wait.
func (p *planner) lockHazard() {
	l := cluster.ActiveLock(p.Cluster.Observed)
	if l == nil {
		return
	}
	then := "Until that run ends, apply refuses to start"
	if p.In.NoLock {
		then = "With -lock=false, apply does not wait for that run, which may be working on the same hosts"
	}
	p.held(l, "%s has locked the cluster since %s. %s", l.Owner, words.Time(l.CreatedAt), then)
}

// held tells of a lock, with what removes this one.
func (p *planner) held(l *state.Lock, format string, args ...any) {
	p.AddHazard(diag.LockHeld, 0, "", format, args...)
	p.Plan.Hazards[len(p.Plan.Hazards)-1].Remedy = fmt.Sprintf("Wait for that run. "+
		"If its machine is gone for good: requeen force-unlock %d", l.Number)
}

// hostHazards tells what of the declared managers, and of the hosts of data that is backed up,
// could not be looked at, unless an unmet goal on that node does.
func (p *planner) hostHazards(needs []*cluster.Need) {
	for _, n := range p.Cluster.Membership.Nodes {
		h, name := n.Host, n.Declared.Name
		if !n.IsManager() && !slices.ContainsFunc(needs, func(o *cluster.Need) bool { return o.HasDataOn(name) }) {
			continue
		}
		tell := func(of cluster.CauseOf, pr *state.Problem, code, what string) {
			if pr == nil || slices.ContainsFunc(p.Plan.Unmet, func(u cluster.Unmet) bool { return u.Because == n.Cause(of) }) {
				return
			}
			if _, known := diag.Lookup(pr.Code); known {
				code = pr.Code
			}
			fix := cmp.Or(pr.Remedy, diag.Remedy(code))
			p.Plan.Hazards = append(p.Plan.Hazards, document.Hazard{Code: code, Node: name, Text: words.Sentence(what + pr.Text), Remedy: fix})
		}
		tell(cluster.HostProblem, h.Problem, diag.HostUnreachable, name+": ")
		if h.Looked != state.Present || !n.IsManager() {
			continue
		}
		if !h.Service.Stopped() && n.State.State != cluster.NodeStopped { // else it can't answer
			tell(cluster.EngineProblem, h.Engine.Problem, diag.EngineUnanswered, name+"'s engine: ")
		} else if d := n.Diagnosis(); d.Crashed && d.Repair != cluster.SetAsideFile && n.State.State != cluster.NodeDamaged {
			tell(cluster.LastWords, &state.Problem{
				Text:   fmt.Sprintf("it stopped by itself, with the message %q", d.EngineError),
				Remedy: "If the cause remains, fix it first. Otherwise the engine stops again.",
			}, diag.EngineUnanswered, name+"'s engine: ")
		}
		tell(cluster.DiskProblem, h.SwarmDir.Problem, diag.DiskUnread, name+"'s swarm directory: ")
		tell(cluster.LogProblem, h.SwarmDir.RaftProblem, diag.DiskUnread, name+": ")
	}
}

// managerHazards tells of managers that are not declared, but for those that
// are to be removed, which the unmet goals tell. Of a swarm that does not answer
// the recovery tells them.
func (p *planner) managerHazards() {
	if p.Cluster.Observed.Swarm == nil {
		return
	}
	pruned := p.Cluster.Drift.EntriesToPrune()
	for _, v := range p.Cluster.Quorum.Voters {
		if slices.Contains(pruned, v.Entry) {
			continue
		}
		if v.Node == nil && !p.Cluster.Membership.MayBeDeclared(v.Entry) {
			p.AddHazard(diag.UndeclaredManager, 0, "", "Manager %s (%s, node %s) is not in the configuration. It counts for the quorum, but requeen can't check its host",
				cmp.Or(v.Entry.Hostname, "?"), cmp.Or(v.Entry.ManagerAddr, v.Entry.Addr), v.ID)
		}
	}
}

// withoutLock says of every plan that is made without the lock what that means.
func (p *planner) withoutLock() {
	if !p.In.NoLock || len(p.Plan.Steps) == 0 {
		return
	}
	for _, h := range p.Plan.Hazards {
		if h.Code == diag.NoSharedLock {
			return
		}
	}
	text := "Neither the cluster nor a repository is locked (-lock=false). Only the locks on the hosts keep a second run out"
	if r := p.Plan.Recovery; r != nil && r.Backup != "" {
		text += fmt.Sprintf(". Repository %q is only read", r.Repository)
	}
	p.AddHazard(diag.NoSharedLock, 0, "", "%s", text)
}

// cloneHazard names the hosts that have one machine ID and are several machines.
func (p *planner) cloneHazard() {
	names := map[string][]string{}
	for _, n := range p.Cluster.Membership.Nodes {
		if n.Host.Looked == state.Present && (n.Doubt == nil || n.Doubt.Code != diag.OneMachineTwice) {
			names[n.Host.MachineID] = append(names[n.Host.MachineID], n.Declared.Name)
		}
	}
	delete(names, "")
	for _, id := range slices.Sorted(maps.Keys(names)) {
		if len(names[id]) > 1 {
			p.AddHazard(diag.MachineIDShared, 0, "", "%s are different machines with the same machine ID, %s", words.List(names[id]), id)
		}
	}
}

// helperHazards names the program where a step goes on without it.
func (p *planner) helperHazards(s document.Step) {
	if s.Drill == "" && s.Kind != document.ArchiveData && s.Kind != document.PutSchedule {
		return // a plan may have a step for each node
	}
	warn := func(n *cluster.Node, consequence string) {
		p.Plan.Hazards = append(p.Plan.Hazards, document.Hazard{Code: diag.HelperMissing, Step: s.ID, Node: n.Declared.Name,
			Text: words.Sentence(fmt.Sprintf("%s: it %s", consequence, p.hosts.DescribeMissingHelperBinary(n))), Remedy: p.hosts.MissingHelperBinaryRemedy(n)})
	}
	for _, n := range p.Cluster.Membership.Nodes {
		switch name := n.Declared.Name; {
		case !p.hosts.IsKnownToLackHelperBinary(n):
		case s.Drill == name && p.hosts.LacksBinaryForSudoRelay(n):
			warn(n, "The drill can't run on "+name)
		case s.Kind == document.ArchiveData && isIncrementalOn(s, name):
			warn(n, "The data of "+name+" is stored as full archives")
		case s.Kind == document.PutSchedule:
			warn(n, "Scheduled runs can't use sudo, unlock a manager or store only changes on "+name)
		}
	}
}

// isIncrementalOn reports whether a step stores data of the node with restic.
func isIncrementalOn(s document.Step, node string) bool {
	return s.Data != nil && slices.ContainsFunc(s.Data.Sources, func(d document.DataSource) bool { return d.Node == node && d.Incremental && d.LeftOut == "" })
}

// scheduledResticHazards names the nodes that get restic from this machine, but can't from a schedule's host.
func (p *planner) scheduledResticHazards(s document.Step) {
	if s.Kind != document.PutSchedule || !p.Cluster.Declared.Backup(s.Schedule.Backup).Incremental {
		return
	}
	on := p.Cluster.Membership.Node(s.Node)
	for _, n := range p.Cluster.Membership.Nodes {
		if h := n.Host; h.System != "" && h.System != on.Host.System && !h.Restic.IsUsable() {
			p.Plan.Hazards = append(p.Plan.Hazards, document.Hazard{
				Code:   diag.ResticMissing,
				Step:   s.ID,
				Node:   n.Declared.Name,
				Remedy: state.InstallResticRemedy(n.Declared.Name),
				Text: fmt.Sprintf("Scheduled runs can't back up data on %s: it has no usable restic, "+
					"and the restic on %s is not built for %s.", n.Declared.Name, s.Node, h.System),
			})
		}
	}
}

func (p *planner) strayScheduleHazards() {
	for _, b := range StraySchedules(p.Cluster.Declared, p.Cluster.Observed, p.In.Now) {
		p.AddHazard(diag.ScheduleStray, 0, b.ScheduledOn, "%s is not in the configuration, "+
			"but a schedule on that host made the %q backup %s, %s ago. "+
			"Its timer, its keys and an old configuration are still on that host, unless someone has removed them",
			b.ScheduledOn, b.Backup, b.ID, words.Span(p.In.Now.Sub(b.TakenAt)))
		p.Plan.Hazards[len(p.Plan.Hazards)-1].Remedy = state.StrayScheduleRemedy(&b)
	}
}
