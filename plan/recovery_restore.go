package plan

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/cluster/lineage"
	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/words"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/plan/internal/data"
	"github.com/requeen/requeen/schema"
)

const retainTimeout = 60 * time.Second

// retain plans, before anything is stopped, that the anonymous volumes stay which
// the new cluster's first word would remove: nil where what it removes could not
// be found out.
func (p *recovering) retain(store *state.Store, replaced []string) {
	if store == nil {
		return
	}
	volumes := map[string]int{}
	for _, e := range p.endings(store, replaced) {
		volumes[e.Node] += len(e.AnonymousVolumes)
	}
	for _, n := range p.cluster.Nodes {
		if count := volumes[n.Declared.Name]; count > 0 {
			p.step(n, Retain, Safe, retainTimeout, "Protects %s, which the new cluster would delete together with their containers. Running containers are not touched",
				words.Count(count, "anonymous volume", "anonymous volumes"))
		}
	}
}

// rungRestore makes a new cluster out of the newest verified backup.
func (p *recovering) rungRestore() {
	if p.restores.RefusesClock(p.goalLeader()) {
		return
	}
	c, why := p.restores.NewestBackup(true)
	if p.restores.IsAmbiguous() {
		p.unmet(p.restores.NoBackup(p.goalLeader(), "No declared manager has the swarm's state ("+p.gone()+"), and "+why))
		return
	}
	if c == nil {
		p.unmet(Unmet{Code: diag.NothingToRecover, About: p.goalLeader(),
			Reason: words.Sentence("No declared manager has the swarm's state (" + p.gone() + "), and " + words.Clause(why) + p.movedByHand(time.Time{})), Remedy: diag.Remedy(diag.NothingToRecover)})
		return
	}
	c = p.restores.WithNewer(c)
	if target := p.restorable(c, fmt.Sprintf("No declared manager has the swarm's state (%s). Backup %s could be restored", p.gone(), c.Backup.ID)); target != nil {
		p.restoreSteps(c, target)
	}
}

// managedElsewhere says so where the declared managers are workers of a swarm, and tells whether they
// are. To restore a backup would make a second swarm beside the one that its other managers lead.
func (p *recovering) managedElsewhere() bool {
	list := p.cluster.WorkersAlone()
	if len(list) == 0 {
		return false
	}
	remedy := `Correct the configuration: the nodes that manage the swarm need role = "manager" and their right addresses.`
	if away := p.cluster.UnseenManagers(); len(away) > 0 {
		remedy += " Or make " + cluster.Names(away) + " reachable."
	}
	p.unmet(Unmet{Code: diag.UndeclaredManager, About: p.goalLeader(),
		Reason: fmt.Sprintf("%s %s of a swarm, so it may be running with other managers. A restore would make a second swarm.", cluster.Names(list), words.Plural(len(list), "is a worker", "are workers")),
		Remedy: remedy + " If all its managers are lost for good: requeen plan -restore=latest"})
	return true
}

// restorable is the manager that a backup is restored onto, nil where the
// configuration does not allow it or the backup does not fit there, which it says.
// why is what the restore would serve.
func (p *recovering) restorable(c *lineage.Candidate, why string) *cluster.Node {
	if !p.cluster.Allowed(schema.AllowRestore) {
		p.forbidden(schema.AllowRestore, why)
		return nil
	}
	lacks := slices.Concat(p.keyLacks(c), p.programLacks(c))
	target, u := p.restoreTarget(c)
	if u == nil {
		u = p.unfit(c, target)
	}
	if u != nil {
		lacks = append(lacks, *u)
	}
	if target != nil {
		if _, u := p.data.WithSwarm(c); u != nil {
			lacks = append(lacks, *u)
		}
		if p.plan.Move == nil { // a move has compared the hosts before its stop
			lacks = append(lacks, p.data.CompareSuccessors(c.Backup, c.Backup.Opening.Applications(), p.cluster.Nodes)...)
		}
	}
	for _, lack := range lacks {
		p.unmet(lack)
	}
	if len(lacks) > 0 {
		p.plan.Opens = nil // there is no swarm to compare a newer backup with
		return nil
	}
	return target
}

// restoreTarget is restore_onto, else the reachable declared host that the backup
// was taken on or that replaces it.
func (p *recovering) restoreTarget(c *lineage.Candidate) (*cluster.Node, *Unmet) {
	goal := cluster.RestoreGoal(c.Backup.ID)
	if name := cmp.Or(p.in.Onto, p.cluster.Rules().RestoreOnto); name != "" {
		if n := p.cluster.Node(name); n != nil && n.IsManager() && n.Fenceable() {
			return n, nil
		}
		return nil, &Unmet{Code: diag.BackupUnfit, About: goal, Node: name, Reason: fmt.Sprintf("It can't be restored onto %s, because that is not a declared manager that can be reached.", name),
			Remedy: "Bring its host back, then plan again." + p.otherManager(c)}
	}
	for _, is := range []func(*cluster.Node) bool{ // a name may have gone to another machine since
		func(n *cluster.Node) bool { return c.Backup.NodeID != "" && n.NodeID() == c.Backup.NodeID },
		func(n *cluster.Node) bool { return slices.Contains(n.Declared.Replaces, c.Backup.Node) },
		func(n *cluster.Node) bool { return cluster.SameHost(c.Backup.Address, n.Declared.Address) },
		func(n *cluster.Node) bool { return n.Declared.Name == c.Backup.Node },
	} {
		for _, n := range p.cluster.Managers() {
			if n.Fenceable() && is(n) {
				return n, nil
			}
		}
	}
	if names := p.undeclaredHolders(c.Backup); slices.Contains(names, c.Backup.Node) {
		return nil, &Unmet{Code: diag.BackupUnfit, About: goal,
			Reason: fmt.Sprintf("Backup %s holds data of %s, which the configuration does not have any more.", c.Backup.ID, words.Few(names, data.MostParts)),
			Remedy: fmt.Sprintf("Say which node takes the place of %s, with a line such as this in its node block, then plan again: replaces = [%q]", words.Plural(len(names), "that one", "each"), c.Backup.Node)}
	}
	return nil, &Unmet{Code: diag.BackupUnfit, About: goal,
		Reason: fmt.Sprintf("Backup %s was made on %s, which is not a manager that can be reached.", c.Backup.ID, c.Backup.Node),
		Remedy: cmp.Or(strings.TrimSpace(p.otherManager(c)),
			"Make the host of a manager reachable, then plan again. If it was replaced, correct its address and connection in the configuration first.")}
}

// undeclaredHolders returns the nodes without a successor on which a backup with found data was read.
func (p *recovering) undeclaredHolders(b *state.Backup) (names []string) {
	for _, held := range b.Data {
		if held.Found && p.cluster.Successor(b.Node, b.NodeID) == nil {
			names = lists.AppendNew(names, b.Node)
		}
		if held.Found && held.Kind != state.DataImage && p.cluster.Successor(held.Node, held.NodeID) == nil {
			names = lists.AppendNew(names, held.Node)
		}
	}
	return names
}

// otherManager says how a backup is restored on a manager that can be reached, "" where none can.
func (p *recovering) otherManager(c *lineage.Candidate) string {
	var names []string
	for _, n := range p.cluster.Managers() {
		if n.Fenceable() {
			names = append(names, n.Declared.Name)
		}
	}
	if len(names) == 0 {
		return ""
	}
	or := "Or"
	if p.in.Restore == "" && len(c.Backup.Data) > 0 { // what is asked for takes the place of data that are there
		or = "Or, if the backup may replace current data, too"
	}
	return fmt.Sprintf(" To restore it on another manager (%s), set restore_onto = %q in the recovery block, then plan again. %s: %s",
		strings.Join(names, " or "), names[0], or, p.restores.Command(c.Backup.ID, names[0]))
}

// unfit says why a backup can't be restored onto a host.
func (p *recovering) unfit(c *lineage.Candidate, n *cluster.Node) *Unmet {
	b, h := c.Backup, n.Host
	goal := cluster.Goal{Aspect: cluster.Restored, Subject: b.ID, Value: " onto " + n.Declared.Name}
	refuse := func(code, format string, args ...any) *Unmet {
		return &Unmet{Code: code, About: goal, Node: n.Declared.Name,
			Reason: words.Sentence(fmt.Sprintf(format, args...)), Remedy: remedyThere(code)}
	}
	if u := p.heldFor(n, goal); u != nil {
		return u
	}
	if u := cantStart(n, diag.BackupUnfit, goal, cluster.OfDirectory, cluster.OfObjects); u != nil {
		return u
	}
	repo := p.cluster.Declared.Repository(c.Repository)
	free, known := h.SwarmDir.RootRoom()
	switch {
	case repo != nil && !repo.Plaintext && repo.Identity == "":
		return refuse(diag.BackupUnfit, "Repository %q has no identity, and its backups can't be decrypted without one", c.Repository)
	case b.Opening != nil && b.Opening.Damaged:
		return refuse(diag.BackupUnfit, "Backup %s is damaged and can't be restored: %s", b.ID, words.Clause(b.Opening.Problem.Text))
	case b.Opening != nil && b.Opening.Problem != nil && b.Opening.Problem.Code != "":
		return refuse(b.Opening.Problem.Code, "Backup %s can't be opened: %s", b.ID, words.Clause(b.Opening.Problem.Text))
	case p.otherKey(b):
		return refuse(diag.NoUnlockKey, "Backup %s needs the unlock key from its time (fingerprint %s), but cluster.unlock_key is another one (%s)", b.ID, b.KeySHA256, p.in.Here.UnlockKey)
	case b.Autolocked && !b.KeyEscrowed() && !p.cluster.Declared.Cluster.UnlockKey.Set():
		return refuse(diag.NoUnlockKey, "Backup %s is from an auto-locked swarm, and cluster.unlock_key is not set. It must give the key from the backup's time (fingerprint %s)", b.ID, b.KeySHA256)
	case state.NewerEngine(b.EngineVersion, h.Engine.Version):
		u := refuse(diag.BackupUnfit, "Backup %s was made with engine %s, but %s has the older engine %s, which may not be able to read it", b.ID, b.EngineVersion, n.Declared.Name, h.Engine.Version)
		u.Remedy = fmt.Sprintf("Install Docker %s or newer on %s, then plan again. Or choose a manager that has it: requeen plan -restore=%s -onto=NODE", state.EngineRelease(b.EngineVersion), n.Declared.Name, b.ID)
		return u
	case known && free < clearBytes(b)+cluster.ExtraRoom:
		return refuse(diag.NoRoom, "%s has %s free, but the restored state needs %s", n.Declared.Name, words.DecimalSize(free), words.DecimalSize(clearBytes(b)+cluster.ExtraRoom))
	case h.SwarmDir.TotalBytes > 0 && h.SwarmDir.FreeBytes < notesRoom:
		return refuse(diag.NoRoom, "%s has %s free where requeen keeps its notes of a recovery, and needs %s", n.Declared.Name, words.DecimalSize(h.SwarmDir.FreeBytes), words.DecimalSize(notesRoom))
	case h.HasLiveRestore():
		return refuse(diag.LiveRestore, "%s's engine has live-restore turned on, and then it does not start in swarm mode", n.Declared.Name)
	case h.ClockSkew > cluster.MaxSkew || h.ClockSkew < -cluster.MaxSkew:
		return refuse(diag.ClockSkew, "%s's clock is wrong by %s", n.Declared.Name, words.Span(h.ClockSkew))
	}
	return nil
}

// heldFor refuses a host that a former recovery holds whose cluster was made and is gone: no
// later one can do anything there, and nothing lets it go.
func (p *recovering) heldFor(n *cluster.Node, goal cluster.Goal) *Unmet {
	id := n.FencedBy()
	if id == "" || p.cluster.Cut()[id] {
		return nil
	}
	aside := ""
	if d := n.Host.SwarmDir; d.HasRaft { // which would start
		aside = fmt.Sprintf("mv -T %s %s && ", words.Argument(d.Path), words.Argument(n.AsidePath()))
	}
	return &Unmet{Code: diag.LeftoverStuck, About: goal, Node: n.Declared.Name,
		Reason: fmt.Sprintf("Recovery %s keeps the engine of %s from starting, and the cluster that it made is gone.", id, n.Declared.Name),
		Remedy: fmt.Sprintf("Let the engine start again, then plan again. On %s: %srm %s", n.Declared.Name, aside, strings.Join(n.Host.Service.Holds, " "))}
}

// compression is how many times larger a swarm directory is than its backup at
// rest: 35 times was measured for 2,000 services and 500 secrets.
const compression = 40

// notesRoom is what a recovery needs for its notes, in a place that may be on another disk than the engine's.
const notesRoom = 1_000_000

// clearBytes is what a restored directory takes at most, in bytes. The host's own
// check, before anything is stopped, goes by the true size.
func clearBytes(b *state.Backup) int64 {
	var sum int64
	for _, o := range b.Stored {
		if strings.HasPrefix(o.Name, "swarm.tar") { // the data beside it have places of their own
			sum += o.Size
		}
	}
	return compression * sum
}

func (p *recovering) restoreSteps(c *lineage.Candidate, target *cluster.Node) {
	b := c.Backup
	r := p.begin(RungRestore, target.Declared.Name)
	r.Backup, r.Repository, r.ParentEpoch, r.Autolock = b.ID, c.Repository, b.Epoch, b.Autolocked
	r.Asked = p.in.Restore != ""
	p.declaredAddresses(r, target)
	p.evidence(r, b.Raft.RaftID)
	// The old host of a move stays in the old swarm, so it never comes back with that ID (safety rule 3).
	isSameNode := target.Declared.Name == b.Node || p.plan.Move != nil && slices.Contains(target.Declared.Replaces, b.Node)
	r.FreshIdentity = b.NodeID != "" && target.NodeID() != b.NodeID && (!isSameNode || hasNodeID(p.cluster, b.NodeID))
	if p.plan.Move == nil { // the old managers of a move answer, and have no tasks
		r.Unfenced = p.unfenced(target, b.Raft.Members)
	}
	r.Expires = p.plan.PlannedAt.Add(document.Expiry)
	why := "No declared manager has the swarm's state (" + p.gone() + ")"
	if p.cluster.Furthest() != nil {
		why = "No declared manager has a state as new as a backup (" + p.gone() + ")"
	}
	if p.in.Restore != "" {
		why = "You asked for this restore"
	}
	s := p.step(target, Prepare, Safe, prepareTimeout, "%s. Builds a new swarm state from backup %s (%s old, made on %s), with %s as the only manager, at %s. Nothing is stopped until this has worked%s. %s",
		why, b.ID, words.Span(p.in.Now.Sub(b.TakenAt)), b.Node, target.Declared.Name, r.Address, p.otherCopies(c), bootedWords(b, p.in.Now))
	s.Repository = c.Repository
	switch o := b.Opening; {
	case o != nil && o.Store != nil:
	case o != nil && o.Problem != nil:
		p.hazard(diag.NotOpenedYet, s.ID, target.Declared.Name, "Backup %s could not be opened from here: %s", b.ID, words.Clause(o.Problem.Text))
	case b.OpenedAt.IsZero():
		p.hazard(diag.NotOpenedYet, s.ID, target.Declared.Name, "Backup %s has never been test-decrypted", b.ID)
	}
	replaced := p.data.ReplacedServices(c)
	p.retain(b.Opening.Content(), replaced)
	if target.Fresh() {
		p.step(target, Hold, Interrupts, holdTimeout, "%s is in no swarm. Checks that once more, and stops its engine only if it may be in one after all", target.Declared.Name)
	} else {
		p.step(target, Hold, Interrupts, holdTimeout, "Stops %s's engine until the new cluster is made", target.Declared.Name)
	}
	if r.Asked && p.cluster.Leads(target) {
		p.saveStep(target)
	}
	p.takeOver(target, p.backupMembers(b))
	p.restoreHazards(b, target)
	p.data.LackingData(c, target)
	p.running(b.Opening.Content(), replaced)
	p.restores.AfterRestore(c, target, p.completeNodes(b, b.Opening.Content()))
}

// hasNodeID tells whether a declared host holds a node ID.
func hasNodeID(c *cluster.Cluster, id string) bool {
	return slices.ContainsFunc(c.Nodes, func(n *cluster.Node) bool { return n.NodeID() == id })
}

// backupMembers stands in for the survivors in the question who keeps its
// certificates: the members that the backup's log names.
func (p *recovering) backupMembers(b *state.Backup) []*cluster.Node {
	return []*cluster.Node{{Host: state.Host{SwarmDir: state.SwarmDir{Raft: &b.Raft}}}}
}

func (p *recovering) restoreHazards(b *state.Backup, target *cluster.Node) {
	step := 0
	for _, s := range p.plan.Steps {
		if s.Kind == Restore {
			step = s.ID
		}
	}
	since := ""
	if p.cluster.Observed.Swarm != nil && p.cluster.Identity.Replaces == "" && p.cluster.Observed.Swarm.VersionIndex > b.Raft.Index {
		since = fmt.Sprintf(", at least %d of them", p.cluster.Observed.Swarm.VersionIndex-b.Raft.Index)
	}
	p.begunHazard(step, target)
	p.readmitted(step, b.Opening.Content())
	o := b.Raft.Objects
	p.hazard(diag.StateGoesBack, step, target.Declared.Name, "The swarm goes back to what it was %s ago (%s): %s. All changes since then are lost%s%s%s%s",
		words.Span(p.in.Now.Sub(b.TakenAt)), words.Time(b.TakenAt), o.Held()+", "+words.Count(o.Nodes, "node", "nodes"), since, p.movedByHand(b.TakenAt), p.restores.UnseenRepositories(), p.restores.OtherBranch())
}

// movedByHand says which managers have a swarm's state beside its place that was written after a
// time, "" where none has: people move it there whose engine does not start. No plan looks into it.
// In a swarm that lives a member's place is taken: an older state there would break what raft rests on.
func (p *recovering) movedByHand(since time.Time) (text string) {
	if p.cluster.Observed.Swarm != nil && p.cluster.Identity.Replaces == "" {
		return ""
	}
	for _, n := range p.cluster.Managers() {
		for _, a := range n.Host.SetAsides {
			own := a.DataOf != "" || strings.Contains(a.Path, ".requeen-") // a restore's, or a recovery's
			at := a.ChangedAt.Add(-n.Host.ClockSkew)
			if !own && a.HasRaft && at.After(since) {
				text += fmt.Sprintf(". %s also has a swarm state from %s, which someone has moved out of its place. To use that instead, type on %s: %s; then plan again",
					n.Declared.Name, words.Time(at), n.Declared.Name, n.PutBack(a.Path))
			}
		}
	}
	return text
}
