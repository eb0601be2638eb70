package backup

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/base/cmdline"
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

// These timeouts limit the steps of a backup, including their waits. Copying a stopped manager's state is limited by
// the node's down_max instead, after which the host starts Docker by itself.
const (
	stopDockerTimeout = 60 * time.Second
	verifyTimeout     = 3600 * time.Second
	cleanUpTimeout    = 60 * time.Second

	liveSwarmCopyTimeout = 300 * time.Second
)

// maxEngineDowntime returns for how long Docker may stay stopped on node n during a backup.
func maxEngineDowntime(n *cluster.Node) time.Duration {
	if n.Declared.Engine.DownMax > 0 {
		return n.Declared.Engine.DownMax
	}
	return schema.DefaultDownMax
}

// copiesStateWithoutStoppingDocker reports whether the backup copies the swarm's state while Docker keeps running.
func copiesStateWithoutStoppingDocker(n *cluster.Need) bool {
	return n.Block.Consistency == schema.ConsistencyLive
}

// addSwarmStateBackupSteps adds the steps that copy, verify and store the swarm's state on the chosen manager.
func (p *Planner) addSwarmStateBackupSteps(n *cluster.Need, c choice) {
	for _, s := range p.swarmStateBackupSteps(n, c) {
		p.AddNodeStep(c.voter.Node, s)
	}
}

// swarmStateBackupSteps returns the steps that addSwarmStateBackupSteps adds. A live copy has two.
func (p *Planner) swarmStateBackupSteps(n *cluster.Need, c choice) (steps []document.Step) {
	node, name := c.voter.Node, c.voter.Node.Declared.Name
	live := copiesStateWithoutStoppingDocker(n)
	step := func(kind document.Kind, risk document.Risk, timeout time.Duration, reason string) {
		s := document.Step{
			Kind:           kind,
			Backup:         n.Block.Name,
			Repository:     n.Block.Repository,
			Risk:           risk,
			TimeoutSeconds: draft.Seconds(timeout),
			Live:           live,
		}
		if kind == document.Verify {
			s.Only = n.ApplicationFilterPatterns()
			s.Quick = len(n.Quick) > 0
			s.AfterRestore = p.In.AfterRestore
			s.StoredContainers = includedContainers(p.Cluster.Sources.StandaloneContainersOf(n.Block), n.Quick)
			if len(s.StoredContainers) > 0 {
				reason += ". Adds " + words.Count(len(s.StoredContainers), "container", "containers") + " outside the swarm"
			}
			s.Excluded = p.Cluster.Sources.ExcludedPathsOf(n.Block)
			s.TaskImages = p.Cluster.Workloads.ImageDigestsOfUnpinnedTags()
			if n.Block.Applications != nil {
				s.Homeless = p.databasesWithoutVolume(s.Only)
			}
			s.UnstoredImages = p.unstoredImages(n)
			var why string
			s.Drill, why = p.nodeForDueDrill(n)
			if s.Drill != "" {
				s.DrillCommands = drillDataCheckCommands(n.Block, s.Drill)
				reason += fmt.Sprintf(". Before storing it, test-boots it on %s, isolated from the live swarm: %s%s",
					s.Drill, why, describeDrillDataChecks(n, s.DrillCommands))
			}
		}
		s.Reason = words.Sentence(reason)
		steps = append(steps, s)
	}
	if live {
		step(document.Archive, document.Safe, liveSwarmCopyTimeout, fmt.Sprintf("%s. Copies %s's swarm state (%s) on its "+
			"own disk while its engine keeps running: containers and services are not affected. %s",
			p.describeWhyDue(n), name, words.DecimalSize(node.Host.SwarmDir.Bytes), c.reason))
		step(document.Verify, document.Safe, verifyTimeout, p.describeVerifyStep(n)+
			". If the copy is missing any earlier write, makes a new copy first")
		return steps
	}
	step(document.Stop, document.Interrupts, stopDockerTimeout, fmt.Sprintf("%s. Stops %s's engine while its state is "+
		"copied. %s", p.describeWhyDue(n), name, c.reason))
	step(document.Archive, document.Safe, maxEngineDowntime(node), fmt.Sprintf("Copies the swarm state (%s) on %s's "+
		"own disk. The upload waits until the engine runs again",
		words.DecimalSize(node.Host.SwarmDir.Bytes), name))
	back := fmt.Sprintf("Starts %s's engine again. If requeen loses the connection, %s starts it by itself after %s",
		name, name, words.Span(maxEngineDowntime(node)))
	if cluster.NeedsUnlockKey(p.Cluster.Observed, node) {
		step(document.Start, document.Safe, hosts.StartDockerTimeout, back+". It then waits for the unlock key")
		step(document.Unlock, document.Safe, hosts.UnlockTimeout, p.hosts.UnlockStepReason(name))
	} else {
		step(document.Start, document.Safe, hosts.StartDockerTimeout, back)
	}
	step(document.Verify, document.Safe, verifyTimeout, p.describeVerifyStep(n))
	return steps
}

// describeWhyDue returns a sentence, without its full stop, that states why the backup is due.
func (p *Planner) describeWhyDue(n *cluster.Need) string {
	due := "due"
	if n.Newest != nil && !n.Asked && !n.Lacks && p.Plan.Recovery == nil {
		due = "overdue" // It is due only because of its age.
	}
	return fmt.Sprintf("Backup %q is %s: %s", n.Block.Name, due, n.Reason)
}

func (p *Planner) describeVerifyStep(n *cluster.Need) string {
	return "Checks that the copy can be restored, then " + describeStorageEncryption(p.Cluster.Declared, n.Block.Repository, "it")
}

// describeStorageEncryption returns a clause that states whether a backup is stored in the repository encrypted or unencrypted.
// object is the clause's word for what is stored.
func describeStorageEncryption(cfg *schema.Config, repository, object string) string {
	if r := cfg.Repository(repository); r != nil && !r.Plaintext {
		return fmt.Sprintf("encrypts %s and stores it in repository %q", object, repository)
	}
	return fmt.Sprintf("stores %s unencrypted in repository %q", object, repository)
}

// unmetIfCannotSign returns an unmet goal if the due backup can't be signed, and otherwise nil. The check lets the plan
// refuse before anything is stopped.
func (p *Planner) unmetIfCannotSign(n *cluster.Need) *cluster.Unmet {
	why := p.SigningProblem(n.Block.Repository)
	if why == "" {
		return nil
	}
	return &cluster.Unmet{
		Code:  diag.NoSignKey,
		About: n.Goal(),
		Reason: words.Sentence(fmt.Sprintf("%s. A new backup can't be signed for repository %q: %s",
			words.Capital(n.Reason), n.Block.Repository, words.Clause(why))),
		Remedy: diag.Remedy(diag.NoSignKey),
	}
}

// ReportIfCannotLockOrSign adds an unmet goal if the due backup can't be stored, because locking is disabled or the
// backup can't be signed.
func (p *Planner) ReportIfCannotLockOrSign(n *cluster.Need) {
	if p.In.NoLock {
		p.AddUnmetBackup(n, unmetForDisabledLock(n))
	} else if u := p.unmetIfCannotSign(n); u != nil {
		p.AddUnmetBackup(n, *u)
	}
}

// PlanBackup adds the steps of one new backup: they read the application data, copy a manager's state, stopping the manager
// if necessary, and verify the copy. If the backup is impossible, it adds an unmet goal instead.
func (p *Planner) PlanBackup(n *cluster.Need) {
	if p.IsAnotherRunActive() {
		p.AddUnmetBackup(n, cluster.Unmet{
			Code:  diag.RunInProgress,
			About: n.Goal(),
			Reason: words.Capital(n.Reason) + ". No manager is stopped while another run is in progress on " +
				words.List(p.NodesWithOtherActiveRun) + ".",
			Remedy: diag.Remedy(diag.RunInProgress),
		})
		return
	}
	c, u := p.choose(n)
	if u == nil {
		u = p.Data.BackupUnmet(n)
	}
	if u == nil && cluster.NeedsUnlockKey(p.Cluster.Observed, c.voter.Node) &&
		!cluster.IsUnlockKeyKnown(p.Cluster.Declared, p.Cluster.Observed) {
		u = p.hosts.UnmetForMissingUnlockKey(n.Goal(), c.voter.Node)
		if copiesStateWithoutStoppingDocker(n) {
			u.Reason = fmt.Sprintf("The swarm is auto-locked, and its unlock key is not known: "+
				"no running manager provides it, and cluster.unlock_key is %s. "+
				"Without the key, a copy of %s can't be checked.",
				hosts.DescribeUnavailableUnlockKey(p.Cluster.Declared.Cluster.UnlockKey), c.voter.Node.Declared.Name)
		}
	}
	if u != nil {
		p.AddUnmetBackup(n, *u)
		return
	}
	if !copiesStateWithoutStoppingDocker(n) {
		p.copyLiveIfNeeded(n, &c)
	}
	n.Met = true
	p.Data.BackupSteps(n, c.voter.Node)
	p.addSwarmStateBackupSteps(n, c)
}

// describeTargetRepositories returns the list of repositories in which the plan stores the new backup, for the summary.
func (p *Planner) describeTargetRepositories(n *cluster.Need) string {
	list := []string{n.Block.Repository}
	for _, s := range p.Plan.Steps {
		if s.Kind == document.CopyBackup && s.Backup == n.Block.Name && s.Copy.ID == n.Adopted {
			list = append(list, s.Repository)
		}
	}
	return words.List(list)
}

// NewestDrill returns the most recent drill (test restore) of a block's backups and the ID of the tested backup, or nil
// if there was none. If whole is set, only drills that restored everything count. A drill with a date in the future is
// ignored, because it comes from a wrong clock.
func NewestDrill(st *state.State, block string, now time.Time, whole bool) (newest *state.Drill, id string) {
	for _, r := range st.Repositories {
		for _, b := range r.Backups {
			if b.Backup != block || b.Checked == nil || b.Checked.Drill == nil {
				continue
			}
			d := b.Checked.Drill
			if !d.Whole() && whole || d.At.After(now) {
				continue
			}
			if newest == nil || d.At.After(newest.At) {
				newest, id = d, b.ID
			}
		}
	}
	return newest, id
}

// nodeForDueDrill returns the node that test-restores the new backup, and a clause that states why a drill is due. Both
// are "" if no drill is due.
func (p *Planner) nodeForDueDrill(n *cluster.Need) (node, why string) {
	d := n.Block.Drill
	if d == nil {
		return "", ""
	}
	last, _ := NewestDrill(p.Cluster.Observed, n.Block.Name, p.In.Now, true)
	if last == nil {
		return d.On, fmt.Sprintf("backup %q has not been test-booted yet", n.Block.Name)
	}
	if age := p.In.Now.Sub(last.At); age >= d.Every {
		return d.On, fmt.Sprintf("the last drill was %s ago, and one is due every %s", words.Span(age), words.Span(d.Every))
	}
	return "", ""
}

// drillDataCheckCommands returns the commands that check the data of block b during a drill on the given node.
func drillDataCheckCommands(b schema.Backup, node string) (list []document.DataCommand) {
	for _, d := range b.Data {
		if len(d.Drill) > 0 {
			list = append(list, document.DataCommand{
				Source:         d.ID(),
				Node:           node,
				Args:           slices.Clone(d.Drill),
				TimeoutSeconds: draft.Seconds(d.Timeout),
			})
		}
	}
	return list
}

// describeDrillDataChecks returns the sentence that a step's description adds about how a drill checks the block's
// data, or "" if the block has no data.
func describeDrillDataChecks(n *cluster.Need, commands []document.DataCommand) string {
	if len(n.Sources) == 0 {
		return ""
	}
	text := ". Its application data is unpacked there, too"
	for _, c := range commands {
		text += fmt.Sprintf("; %q checks %s", strings.Join(c.Args, " "), c.Source)
	}
	return text
}

// SummarizeBackupSteps returns a summary of the steps of one backup, such as "stop m2, copy, start, verify into local".
func (p *Planner) SummarizeBackupSteps(n *cluster.Need) string {
	var words []string
	node := ""
	for _, s := range p.Plan.Steps {
		if !isStepOfBackup(s, n) {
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
	return strings.Join(words, ", ") + " into " + p.describeTargetRepositories(n)
}

// isStepOfBackup reports whether step s is one of the steps that produce the backup n.
func isStepOfBackup(s document.Step, n *cluster.Need) bool {
	if !n.Met || s.Backup != n.Block.Name || s.Run != n.Adopted || s.IsForUndo() {
		return false
	}
	return s.Kind != document.CleanUp && !s.OnRepository()
}

// CleanupSummary returns a summary of the steps that clean up after interrupted or finished runs and belong to none of
// the backups in needs. It returns "" if there are none.
func (p *Planner) CleanupSummary(needs []*cluster.Need) string {
	var left, parts []string
	for _, s := range p.Plan.Steps {
		part := s.Purpose() != document.ForBackup && s.Completes == "" || s.IsForUndo()
		for _, n := range needs {
			part = part || isStepOfBackup(s, n)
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

// SourceFreshnessGoal returns the goal that backup n has a copy of the source s which is younger than max_age.
func SourceFreshnessGoal(n *cluster.Need, s cluster.Coverage) cluster.Goal {
	return cluster.Goal{Aspect: cluster.Read, Subject: s.ID(),
		Value: fmt.Sprintf("backup %q: a copy younger than %s in %s", n.Block.Name, words.Span(n.Block.MaxAge), n.Where())}
}

// unmetForStaleSource returns the unmet goal for a source that has no recent backup, or whose service runs on another
// node than the declared one.
func (p *Planner) unmetForStaleSource(n *cluster.Need, s cluster.Coverage) cluster.Unmet {
	u := cluster.Unmet{
		Code:   diag.DataNotFresh,
		About:  SourceFreshnessGoal(n, s),
		Node:   s.Node,
		Reason: words.Capital(s.Copied(p.In.Now)) + ".",
	}
	if s.Elsewhere != "" {
		u.Reason = s.Elsewhere + ". What it writes there is not backed up."
		u.Remedy = fmt.Sprintf("To back it up, declare %s on the node where the service runs now. "+
			"To go back to the data on %s, move the service there again and keep it there with a placement constraint.",
			s.ID(), s.Node)
		return u
	}
	if o := p.Cluster.Sources.ReadObstacle(s.Source); o.Code != "" {
		u.Reason, u.Because = u.Reason+" It can't be read now: "+words.Sentence(o.Text), o.Because
		if s.IsDiscovered {
			u.Remedy = p.unreadableDiscoveredSourceRemedy(s)
			return u
		}
		u.Remedy = "Once the data can be read, the next plan backs it up."
		if s.Newest != nil && !s.FollowsDataHome() {
			u.Remedy += fmt.Sprintf(" If %s is gone for good, declare %s on another node, "+
				"then restore it there: %s", s.Node, s.ID(), cmdline.PlanRestore(cmdline.Latest, s.ID()))
		}
		return u
	}
	u.Reason += fmt.Sprintf(" It could not be read when backup %s was made. The next backup tries again.", n.Newest.ID)
	u.Remedy = fmt.Sprintf("The output of that run says why. "+
		"Fix it, then try again now: requeen apply -backup %s",
		cmdline.Flag("target", draft.BackupTargetPrefix+n.Block.Name))
	return u
}

// unmetForSuspectBackup returns the unmet goal for a block whose newest backup is suspect and waits for the operator's
// decision.
func unmetForSuspectBackup(n *cluster.Need) cluster.Unmet {
	fix := diag.Remedy(diag.SuspectWaits)
	if n.Newest != nil {
		fix = "See what is missing: requeen backup diff " + n.Newest.ID + " live. " + fix
	}
	return cluster.Unmet{
		Code:   diag.SuspectWaits,
		About:  n.Goal(),
		Remedy: fix,
		Reason: words.Capital(n.Reason) + fmt.Sprintf(". No new one is made until that backup is %s old, "+
			"or services are added or removed.", words.Span(n.Block.MaxAge)),
	}
}

// mayStillNeedLocalCopy reports whether the copy that an interrupted run left on its host may still be needed, because
// the storage did not return the manifest that would show whether it was stored.
func mayStillNeedLocalCopy(n *cluster.Need, run string) bool {
	return n.Unsure != nil || slices.ContainsFunc(n.Places, func(r *state.Repository) bool {
		return slices.ContainsFunc(r.Backups, func(b state.Backup) bool { return b.ID == run && cluster.Unread(&b) })
	})
}

// UnmetForUnreadableBackup returns the unmet goal for a block whose newest backup can't be read now.
func UnmetForUnreadableBackup(n *cluster.Need) cluster.Unmet {
	return cluster.Unmet{
		Code:   diag.FreshnessUnknown,
		About:  n.Goal(),
		Reason: words.Sentence(words.Capital(n.Reason) + ". No new backup is made until the newest one can be checked"),
		Remedy: cmp.Or(n.Unsure.Problem.Remedy, diag.Remedy(diag.FreshnessUnknown)),
	}
}

// reportBackupsWaitingForNodes adds an unmet goal for each due backup that is postponed because the plan rejoins nodes
// to the running swarm.
func (p *Planner) reportBackupsWaitingForNodes(needs []*cluster.Need) {
	for _, n := range needs {
		isWaiting := n.Due && !n.Met && !n.Unmet
		if p.Plan.Recovery != nil && isWaiting {
			p.AddUnmetBackup(n, cluster.Unmet{
				Code:  diag.NotHealthy,
				About: n.Goal(),
				Remedy: "Run requeen apply to bring the nodes back, then plan again. " +
					"To make the backup now, without waiting for them: requeen backup run " + n.Block.Name,
				Reason: words.Capital(n.Reason) + ". This plan brings nodes back, and stops no manager at the same time.",
			})
		}
	}
}

// unreadableDiscoveredSourceRemedy returns the remedy for an automatically discovered source that can't be read.
func (p *Planner) unreadableDiscoveredSourceRemedy(s cluster.Coverage) string {
	remedy := fmt.Sprintf("Once the data can be read, the next plan backs it up. "+
		"To stop backing it up, add %q to exclude in the applications block.", s.ID())
	if s.Newest != nil {
		remedy += " To restore it: " + p.Offer(cmdline.PlanRestore(cmdline.Latest, s.ID()))
	}
	return remedy
}

// reportMissingRestic adds one unmet goal for each machine on which a missing restic keeps sources in late from being
// backed up.
func (p *Planner) reportMissingRestic(n *cluster.Need, late []cluster.Coverage) {
	nodeWithoutRestic := func(s cluster.Coverage) string { return p.Cluster.Sources.ResticProblem(s.Source).Node }
	for _, group := range words.GroupBy(late, nodeWithoutRestic) {
		lack := p.Cluster.Sources.ResticProblem(group[0].Source)
		ids := lists.Map(group, func(s cluster.Coverage) string { return s.ID() })
		goal := SourceFreshnessGoal(n, group[0])
		if len(group) > 1 {
			goal.Subject = words.Count(len(group), "source", "sources")
		}
		p.AddUnmetGoal(cluster.Unmet{Code: diag.ResticMissing, About: goal, Node: lack.Node, Remedy: lack.Remedy,
			Reason: fmt.Sprintf("%s can't be backed up, because %s.", words.Few(ids, 8), lack.Reason)})
	}
}

// BlockWithDiscoveredSources returns a copy of block b whose Data lists all its sources with their current nodes, including the
// automatically discovered ones.
func BlockWithDiscoveredSources(sources *cluster.Sources, b schema.Backup) schema.Backup {
	b.Data = slices.DeleteFunc(slices.Clone(b.Data), func(d schema.Data) bool { return d.Found })
	for i, s := range sources.OfBlock(b.Name) {
		if s.IsDiscovered {
			b.Data = append(b.Data, schema.Data{
				Kind:    s.Kind,
				Name:    s.Name,
				Volume:  s.Volume,
				Path:    s.Path,
				Exclude: s.Exclude,
				Timeout: s.Timeout,
				OnError: schema.OnErrorContinue,
				Found:   true,
				Range:   b.Applications.Range,
			})
		}
		b.Data[i].Node, b.Data[i].Incremental = s.Node, s.Incremental
	}
	return b
}

// unmetForDisabledLock returns the unmet goal for a backup that is due while -lock=false is set.
func unmetForDisabledLock(n *cluster.Need) cluster.Unmet {
	return cluster.Unmet{
		Code:  diag.LockNeeded,
		About: n.Goal(),
		Reason: fmt.Sprintf("%s. A new one needs the lock of repository %q, which -lock=false does not take. "+
			"Without the lock, two runs could stop two managers.",
			words.Capital(n.Reason), n.Block.Repository),
		Remedy: diag.Remedy(diag.LockNeeded),
	}
}

// convertToQuickBackup limits backup n to the requested applications. It adds an unmet goal if a pattern matches none
// of the block's applications.
func (p *Planner) convertToQuickBackup(n *cluster.Need) {
	n.ConvertToQuickBackup(p.In.Quick)
	if unmatched := p.Cluster.Sources.UnmatchedApplicationPatterns(n.Quick, n.Block.Included()); len(unmatched) > 0 {
		names := lists.Filter(p.Cluster.Sources.ApplicationNames(), func(name string) bool {
			return state.IncludesApplication(n.Block.Included(), name)
		})
		p.AddUnmetBackup(n, cluster.Unmet{
			Code:   diag.BackupPartial,
			About:  n.Goal(),
			Reason: fmt.Sprintf("Backup %q does not include %s.", n.Block.Name, words.List(unmatched)),
			Remedy: words.DidYouMean(unmatched[0], state.ApplicationIDs(names),
				"Name one of its applications: "+words.Few(names, 20)+"."),
		})
	}
}

func includedContainers(list []state.BackupContainer, only []string) []state.BackupContainer {
	return slices.DeleteFunc(list, func(c state.BackupContainer) bool { return !state.IncludesApplication(only, c.Application) })
}

func (p *Planner) databasesWithoutVolume(only []string) []state.Database {
	return lists.Filter(p.Cluster.Sources.UnprotectedDatabases(), func(db state.Database) bool {
		return state.IncludesApplication(only, p.Cluster.Workloads.ApplicationOf(db.Name))
	})
}
