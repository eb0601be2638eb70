package backup

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/plan/internal/draft"
	"github.com/requeen/requeen/plan/internal/hosts"
	"github.com/requeen/requeen/schema"
)

// How long steps may take, their waits included. The copy's is the node's
// down_max: then its host starts the engine by itself.
const (
	stopTimeout    = 60 * time.Second
	verifyTimeout  = 3600 * time.Second
	cleanUpTimeout = 60 * time.Second

	copyLiveTimeout = 300 * time.Second
)

func downMax(n *cluster.Node) time.Duration {
	if n.Declared.Engine.DownMax > 0 {
		return n.Declared.Engine.DownMax
	}
	return schema.DefaultDownMax
}

// isLive reports whether the engine runs on while its state is copied.
func isLive(n *cluster.Need) bool { return n.Block.Consistency == schema.ConsistencyLive }

// backupSteps are a new backup's steps on the chosen manager.
func (p *Planner) backupSteps(n *cluster.Need, c choice) {
	node, name := c.voter.Node, c.voter.Node.Declared.Name
	live := isLive(n)
	step := func(kind document.Kind, risk document.Risk, timeout time.Duration, reason string) {
		s := document.Step{Kind: kind, Backup: n.Block.Name, Repository: n.Block.Repository, Risk: risk, TimeoutSeconds: draft.Seconds(timeout), Live: live}
		if kind == document.Verify {
			s.Only, s.Quick, s.AfterRestore = n.Only(), len(n.Quick) > 0, p.In.AfterRestore
			if s.StoredContainers = includedContainers(p.Cluster.Sources.StandaloneContainersOf(n.Block), n.Quick); len(s.StoredContainers) > 0 {
				reason += ". Adds " + words.Count(len(s.StoredContainers), "container", "containers") + " outside the swarm"
			}
			s.Excluded, s.TaskImages = p.Cluster.Sources.ExcludedPathsOf(n.Block), p.Cluster.Workloads.TaskImages()
			if n.Block.Applications != nil {
				s.Homeless = p.includedHomeless(s.Only)
			}
			var why string
			if s.Drill, why = p.drillsOn(n); s.Drill != "" {
				s.DrillCommands = drillCommands(n.Block, s.Drill)
				reason += fmt.Sprintf(". Before storing it, test-boots it on %s, isolated from the live swarm: %s%s", s.Drill, why, judgedWords(n, s.DrillCommands))
			}
		}
		s.Reason = words.Sentence(reason)
		p.Add(node, s)
	}
	if live {
		step(document.Archive, document.Safe, copyLiveTimeout, fmt.Sprintf("%s. Copies %s's swarm state (%s) on its own disk while its engine keeps running: containers and services are not affected. %s",
			p.dueWords(n), name, words.DecimalSize(node.Host.SwarmDir.Bytes), c.reason))
		step(document.Verify, document.Safe, verifyTimeout, p.verifyReason(n)+". If the copy lacks anything that was written before it began, makes a new one first")
		return
	}
	step(document.Stop, document.Interrupts, stopTimeout, fmt.Sprintf("%s. Stops %s's engine while its state is copied. %s", p.dueWords(n), name, c.reason))
	step(document.Archive, document.Safe, downMax(node), fmt.Sprintf("Copies the swarm state (%s) on %s's own disk. The upload waits until the engine runs again",
		words.DecimalSize(node.Host.SwarmDir.Bytes), name))
	back := fmt.Sprintf("Starts %s's engine again. If requeen loses the connection, %s starts it by itself after %s", name, name, words.Span(downMax(node)))
	if cluster.NeedsUnlockKey(p.Cluster.Observed, node) {
		step(document.Start, document.Safe, hosts.StartTimeout, back+". It then waits for the unlock key")
		step(document.Unlock, document.Safe, hosts.UnlockTimeout, p.hosts.UnlockReason(name))
	} else {
		step(document.Start, document.Safe, hosts.StartTimeout, back)
	}
	step(document.Verify, document.Safe, verifyTimeout, p.verifyReason(n))
}

// dueWords say that a backup is due and why, as a sentence without its full stop.
func (p *Planner) dueWords(n *cluster.Need) string {
	due := "due"
	if n.Newest != nil && !n.Asked && !n.Lacks && p.Plan.Recovery == nil {
		due = "overdue" // by its age alone
	}
	return fmt.Sprintf("Backup %q is %s: %s", n.Block.Name, due, n.Reason)
}

func (p *Planner) verifyReason(n *cluster.Need) string {
	return "Checks that the copy can be restored, then " + storageWords(p.Cluster.Declared, n.Block.Repository)
}

// storageWords says how a repository gets what is stored in it.
func storageWords(cfg *schema.Config, repository string) string {
	if r := cfg.Repository(repository); r != nil && !r.Plaintext {
		return fmt.Sprintf("encrypts it and stores it in %q", repository)
	}
	return fmt.Sprintf("stores it unencrypted in %q", repository)
}

// signNeeded is the unmet goal of a backup that is due and could not be signed, nil
// where it can be: it is told before anything is stopped.
func (p *Planner) signNeeded(n *cluster.Need) *cluster.Unmet {
	why := p.CannotSign(n.Block.Repository)
	if why == "" {
		return nil
	}
	return &cluster.Unmet{Code: diag.NoSignKey, About: n.Goal(),
		Reason: words.Sentence(fmt.Sprintf("%s. A new backup can't be signed for repository %q: %s", words.Capital(n.Reason), n.Block.Repository, words.Clause(why))),
		Remedy: diag.Remedy(diag.NoSignKey)}
}

// MayStore says of a backup that is due where nothing can be stored for it.
func (p *Planner) MayStore(n *cluster.Need) {
	if p.In.NoLock {
		p.UnmetNeed(n, lockNeeded(n))
	} else if u := p.signNeeded(n); u != nil {
		p.UnmetNeed(n, *u)
	}
}

// Backup plans one new backup: a manager is stopped, copied and brought back,
// and the copy verified.
func (p *Planner) Backup(n *cluster.Need) {
	if p.IsBusy() {
		p.UnmetNeed(n, cluster.Unmet{Code: diag.RunInProgress, About: n.Goal(),
			Reason: words.Capital(n.Reason) + ". No manager is stopped while another run is at work on " + words.List(p.Busy) + ".",
			Remedy: diag.Remedy(diag.RunInProgress)})
		return
	}
	c, u := p.choose(n)
	if u == nil {
		u = p.Data.BackupUnmet(n)
	}
	if u == nil && cluster.NeedsUnlockKey(p.Cluster.Observed, c.voter.Node) && !cluster.IsUnlockKeyKnown(p.Cluster.Declared, p.Cluster.Observed) {
		u = p.hosts.NoKey(n.Goal(), c.voter.Node)
		if isLive(n) {
			u.Reason = fmt.Sprintf("The swarm is auto-locked, and its unlock key is not known: no running manager gives it, and cluster.unlock_key is %s. Without the key, a copy of %s can't be checked.",
				hosts.KeyWord(p.Cluster.Declared.Cluster.UnlockKey), c.voter.Node.Declared.Name)
		}
	}
	if u != nil {
		p.UnmetNeed(n, *u)
		return
	}
	if !isLive(n) {
		p.copyLiveIfNeeded(n, &c)
	}
	n.Met = true
	p.Data.BackupSteps(n, c.voter.Node)
	p.backupSteps(n, c)
}

// intoWords are the repositories that a plan stores a new backup in.
func (p *Planner) intoWords(n *cluster.Need) string {
	list := []string{n.Block.Repository}
	for _, s := range p.Plan.Steps {
		if s.Kind == document.CopyBackup && s.Backup == n.Block.Name && s.Copy.ID == n.Adopted {
			list = append(list, s.Repository)
		}
	}
	return words.List(list)
}

// NewestDrill is the last drill of a block's backups, with the backup's ID; nil where there was none. With
// whole it is the last in which one came back whole. A drill in the future was dated by a wrong clock, and
// counts for nothing.
func NewestDrill(st *state.State, block string, now time.Time, whole bool) (newest *state.Drill, id string) {
	for _, r := range st.Repositories {
		for _, b := range r.Backups {
			if b.Backup != block || b.Checked == nil || b.Checked.Drill == nil {
				continue
			}
			if d := b.Checked.Drill; (d.Whole() || !whole) && !d.At.After(now) && (newest == nil || d.At.After(newest.At)) {
				newest, id = d, b.ID
			}
		}
	}
	return newest, id
}

// drillsOn is the node that boots the backup which is made now, "" where no drill is due; why is a clause.
func (p *Planner) drillsOn(n *cluster.Need) (node, why string) {
	d := n.Block.Drill
	if d == nil {
		return "", ""
	}
	last, _ := NewestDrill(p.Cluster.Observed, n.Block.Name, p.In.Now, true)
	if last == nil {
		return d.On, fmt.Sprintf("no %q backup has been test-booted yet", n.Block.Name)
	}
	if age := p.In.Now.Sub(last.At); age >= d.Every {
		return d.On, fmt.Sprintf("the last drill was %s ago, and one is due every %s", words.Span(age), words.Span(d.Every))
	}
	return "", ""
}

// drillCommands are the commands that judge a block's data in a drill on a node.
func drillCommands(b schema.Backup, node string) (list []document.DataCommand) {
	for _, d := range b.Data {
		if len(d.Drill) > 0 {
			list = append(list, document.DataCommand{Source: d.ID(), Node: node, Args: slices.Clone(d.Drill), TimeoutSeconds: draft.Seconds(d.Timeout)})
		}
	}
	return list
}

// judgedWords say what a drill does with a block's data, as a further sentence; "" where it has none.
func judgedWords(n *cluster.Need, commands []document.DataCommand) string {
	if len(n.Sources) == 0 {
		return ""
	}
	text := ". Its application data is unpacked there, too"
	for _, c := range commands {
		text += fmt.Sprintf("; %q checks %s", strings.Join(c.Args, " "), c.Source)
	}
	return text
}

// Summarize says what is done for one backup: "stop m2, copy, start, verify
// into local".
func (p *Planner) Summarize(n *cluster.Need) string {
	var words []string
	node := ""
	for _, s := range p.Plan.Steps {
		if !partOf(s, n) {
			continue
		}
		if s.Data != nil {
			words = append(words, s.Data.Words(s.Kind))
			continue
		}
		word := s.Kind.Word()
		if s.Node != node {
			word += " " + s.Node
			node = s.Node
		}
		words = append(words, word)
	}
	return strings.Join(words, ", ") + " into " + p.intoWords(n)
}

// partOf tells whether a step leads to a backup.
func partOf(s document.Step, n *cluster.Need) bool {
	return n.Met && s.Backup == n.Block.Name && s.Run == n.Adopted && s.Kind != document.CleanUp && !s.OnRepository()
}

// LeftSteps names what is done about interrupted runs beside a backup, and about the traces of finished ones.
func (p *Planner) LeftSteps(needs []*cluster.Need) string {
	var left, parts []string
	for _, s := range p.Plan.Steps {
		part := s.Purpose() != document.ForBackup
		for _, n := range needs {
			part = part || partOf(s, n)
		}
		switch {
		case part:
		case s.Kind == document.Resume && s.Data != nil && len(cluster.ServicesLeftStopped(p.Cluster.Observed)) == 0:
			parts = append(parts, "tidy up "+words.Few(s.Data.Services, 5))
		case s.Data != nil:
			left = append(left, s.Data.Words(s.Kind))
		default:
			left = append(left, s.Kind.Word()+" "+s.Node)
		}
	}
	if len(left) > 0 {
		parts = append(parts, "after an interrupted run: "+strings.Join(left, ", "))
	}
	return strings.Join(parts, "; ")
}

func SourceGoal(n *cluster.Need, s cluster.Coverage) cluster.Goal {
	return cluster.Goal{Aspect: cluster.Read, Subject: s.ID(),
		Value: fmt.Sprintf("backup %q: a copy younger than %s in %s", n.Block.Name, words.Span(n.Block.MaxAge), n.Where())}
}

func (p *Planner) lateSource(n *cluster.Need, s cluster.Coverage) cluster.Unmet {
	u := cluster.Unmet{Code: diag.DataNotFresh, About: SourceGoal(n, s), Node: s.Node, Reason: words.Capital(s.Copied(p.In.Now)) + "."}
	if s.Elsewhere != "" {
		u.Reason = s.Elsewhere + ". What it writes there is not backed up."
		u.Remedy = fmt.Sprintf("To back it up, declare %s on the node where the service runs now. To go back to the data on %s, move the service there again and keep it there with a placement constraint.", s.ID(), s.Node)
		return u
	}
	if o := p.Cluster.Sources.ReadObstacle(s.Source); o.Code != "" {
		u.Reason, u.Because = u.Reason+" It can't be read now: "+words.Sentence(o.Text), o.Because
		if s.Found {
			u.Remedy = lateFoundRemedy(s)
			return u
		}
		u.Remedy = "Fix that. The next plan then backs it up."
		if s.Newest != nil {
			u.Remedy += fmt.Sprintf(" If %s is gone for good, declare %s on another node, then restore it there: requeen plan -restore=latest -only=%s", s.Node, s.ID(), s.ID())
		}
		return u
	}
	u.Reason += fmt.Sprintf(" It could not be read when backup %s was made. The next backup tries again.", n.Newest.ID)
	u.Remedy = fmt.Sprintf("The output of that run says why. Fix it, then try again now: requeen apply -backup -target=%s%s", draft.TargetBackup, n.Block.Name)
	return u
}

// suspectNeed is the unmet goal of a block whose newest backup waits for somebody's word.
func suspectNeed(n *cluster.Need) cluster.Unmet {
	fix := diag.Remedy(diag.SuspectWaits)
	if n.Newest != nil {
		fix = "See what is missing: requeen backup diff " + n.Newest.ID + " live. " + fix
	}
	return cluster.Unmet{Code: diag.SuspectWaits, About: n.Goal(), Remedy: fix,
		Reason: words.Capital(n.Reason) + fmt.Sprintf(". No new one is made until that backup is %s old, or services are added or removed.", words.Span(n.Block.MaxAge))}
}

// mayLack tells whether the copy of a cut run may still be needed, since the storage did not
// give the manifest by which that is known.
func mayLack(n *cluster.Need, run string) bool {
	return n.Unsure != nil || slices.ContainsFunc(n.Places, func(r *state.Repository) bool {
		return slices.ContainsFunc(r.Backups, func(b state.Backup) bool { return b.ID == run && cluster.Unread(&b) })
	})
}

// UnsureNeed is the unmet goal of a block whose newest backup can't be read now.
func UnsureNeed(n *cluster.Need) cluster.Unmet {
	return cluster.Unmet{Code: diag.FreshnessUnknown, About: n.Goal(), Reason: words.Sentence(words.Capital(n.Reason) + ". No new backup is made until that is known"),
		Remedy: cmp.Or(n.Unsure.Problem.Remedy, diag.Remedy(diag.FreshnessUnknown))}
}

// afterRecovery says which backups wait for nodes that come back into a swarm that
// answers.
func (p *Planner) afterRecovery(needs []*cluster.Need) {
	for _, n := range needs {
		if p.Plan.Recovery != nil && n.Due && !n.Met && !n.Unmet {
			p.UnmetNeed(n, cluster.Unmet{Code: diag.NotHealthy, About: n.Goal(), Remedy: "Run requeen apply to bring the nodes back, then plan again. To make the backup now, without waiting for them: requeen backup run " + n.Block.Name,
				Reason: words.Capital(n.Reason) + ". This plan brings nodes back, and stops no manager at the same time."})
		}
	}
}

// lateFoundRemedy says what to do about a found source that can't be read.
func lateFoundRemedy(s cluster.Coverage) string {
	id := words.Argument(s.ID())
	remedy := fmt.Sprintf("Fix that, and the next plan backs it up. To do without it, add %q to exclude in the applications block.", s.ID())
	if s.Newest != nil {
		remedy += " To restore it: requeen plan -restore=latest -only=" + id
	}
	return remedy
}

// lateForRestic adds one unmet goal for each machine whose lack of restic keeps sources from being backed up.
func (p *Planner) lateForRestic(n *cluster.Need, late []cluster.Coverage) {
	for _, group := range words.Alike(late, func(s cluster.Coverage) string { return p.Cluster.Sources.ResticLack(s.Source).Node }) {
		lack, ids := p.Cluster.Sources.ResticLack(group[0].Source), lists.Map(group, func(s cluster.Coverage) string { return s.ID() })
		goal := SourceGoal(n, group[0])
		if len(group) > 1 {
			goal.Subject = words.Count(len(group), "source", "sources")
		}
		p.Unmet(cluster.Unmet{Code: diag.ResticMissing, About: goal, Node: lack.Node, Remedy: lack.Remedy,
			Reason: fmt.Sprintf("%s can't be backed up, because %s.", words.Few(ids, 8), lack.Reason)})
	}
}

// BlockView returns a backup block with all its sources as Data, also the found ones.
func BlockView(sources *cluster.Sources, b schema.Backup) schema.Backup {
	b.Data = slices.DeleteFunc(slices.Clone(b.Data), func(d schema.Data) bool { return d.Found })
	for i, s := range sources.OfBlock(b.Name) {
		if s.Found {
			b.Data = append(b.Data, schema.Data{Kind: s.Kind, Name: s.Name, Volume: s.Volume, Path: s.Path, Exclude: s.Exclude, Timeout: s.Timeout,
				OnError: schema.OnErrorContinue, Found: true, Range: b.Applications.Range})
		}
		b.Data[i].Node, b.Data[i].Incremental = s.Node, s.Incremental
	}
	return b
}

// lockNeeded is the unmet goal of a backup that is due while no lock may be taken.
func lockNeeded(n *cluster.Need) cluster.Unmet {
	return cluster.Unmet{Code: diag.LockNeeded, About: n.Goal(),
		Reason: fmt.Sprintf("%s. A new one needs the lock of repository %q, which -lock=false does not take: without it, two runs could stop two managers.", words.Capital(n.Reason), n.Block.Repository),
		Remedy: diag.Remedy(diag.LockNeeded)}
}

func (p *Planner) makeQuick(n *cluster.Need) {
	n.MakeQuick(p.In.Quick)
	if unmatched := p.Cluster.Sources.UnmatchedPatterns(n.Quick, n.Block.Included()); len(unmatched) > 0 {
		names := lists.Filter(p.Cluster.Sources.ApplicationNames(), func(name string) bool { return state.Includes(n.Block.Included(), name) })
		p.UnmetNeed(n, cluster.Unmet{Code: diag.BackupPartial, About: n.Goal(), Reason: fmt.Sprintf("Backup %q takes no %s.", n.Block.Name, words.List(unmatched)),
			Remedy: words.DidYouMean(unmatched[0], state.ApplicationParts(names), "Name one of its applications: "+words.Few(names, 20)+".")})
	}
}

func includedContainers(list []state.BackupContainer, only []string) []state.BackupContainer {
	return slices.DeleteFunc(list, func(c state.BackupContainer) bool { return !state.Includes(only, c.Application) })
}

func (p *Planner) includedHomeless(only []string) []state.Database {
	return lists.Filter(p.Cluster.Sources.UnprotectedDatabases(), func(db state.Database) bool { return state.Includes(only, p.Cluster.Workloads.ApplicationOf(db.Name)) })
}
