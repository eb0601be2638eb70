package status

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
	"github.com/requeen/requeen/internal/cluster/lineage"
	"github.com/requeen/requeen/internal/report/advice"
	"github.com/requeen/requeen/internal/rules/verdict"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/schema"
)

// Judge makes the report. The error is plan's: a mistake of the program.
func Judge(in Input) (*Report, error) {
	planInput := plan.Input{Config: in.Config, State: in.State, Now: in.Now, ToolVersion: in.ToolVersion, Here: in.Here}
	planInput.Create = in.isCopyWithoutSwarm()
	p, err := advice.BuildPlanForUnmetGoals(planInput)
	if err != nil {
		return nil, err
	}
	c := cluster.Join(in.Config, in.State)
	j := &judge{in: in, plan: p, cluster: c, left: cluster.FindLeftRecoveries(c.Membership, c.Quorum), unseen: map[string]cluster.Cause{}, r: &Report{
		FormatVersion: FormatVersion, Cluster: in.Config.Cluster.Name, SwarmID: p.SwarmID, Epoch: p.Epoch,
		ObservedAt: in.State.ObservedAt, Condition: p.Condition, Quorum: plan.Quorum(c), Leader: plan.Leader(c),
		UnlockKeyKnown: in.Config.Cluster.UnlockKey.Known(),
		UndecidedUntil: p.UndecidedUntil, Asides: Asides(in.Config, in.State), VolumeHolders: Holders(in.Config, in.State),
		Nodes: []Node{}, Backups: []Backup{}, Repositories: []Repository{}, Unfinished: append([]Run{}, in.Unfinished...), Findings: []Finding{},
	}}
	j.freshnesses = plan.Freshnesses(c, in.Now)
	j.cluster.Advisor = advice.NewCheckerForNow(planInput).Refusal
	j.needs = j.cluster.DueBackups.Needs(in.Now, nil)
	if s := in.State.Swarm; s != nil {
		j.r.Autolock = s.Autolock
		j.r.UnlockKeyKnown = j.r.UnlockKeyKnown || s.UnlockKeyKnown
	}
	for _, h := range in.State.Hosts {
		j.r.Autolock = j.r.Autolock || h.SwarmDir.Locked || h.Engine.Locked()
	}
	j.swarm()
	j.nodes()
	j.r.AutolockUnknown = !j.r.Autolock && in.State.Swarm == nil &&
		!slices.ContainsFunc(j.r.Nodes, func(n Node) bool { return n.Role == schema.RoleManager && n.Looked })
	j.repositories()
	if in.Config.IsCopy() {
		j.checkCopy()
	} else {
		j.backups()
		j.checkProtection()
		j.checkApplicationData()
	}
	j.checkServiceHealth()
	j.checkUnconstrainedServices()
	j.noteOldDataCopies()
	for _, w := range j.cluster.Sources.StartFirstWarnings() {
		j.note(startFirstDatabasesSummary.topicAbout(), w.Code, "", w.Text, w.Remedy)
	}
	j.schedules()
	j.checkReplicationSlots()
	if in.Config.Capabilities().StoresBackups {
		j.keys()
		j.checkIdentityMatchesRecipients()
	}
	j.goals()
	j.restores()
	j.runs()
	j.settle()
	return j.r, nil
}

type judge struct {
	in   Input
	plan *document.Plan
	left []cluster.LeftRecovery
	r    *Report
	// cluster has the found sources among its backups' data, and needs are its backup blocks.
	cluster *cluster.Cluster
	needs   []*cluster.Need
	flaws   []verdict.Flaw
	// freshnesses judge the backup blocks as a plan does.
	freshnesses []plan.Freshness
	// unseen says of the nodes that can't be judged why.
	unseen map[string]cluster.Cause
	// awaitedHosts maps the name of each service to its health.Finding.AwaitedHost.
	awaitedHosts map[string]string
}

func (j *judge) find(s Severity, code, node, text, remedy string) {
	j.add(Finding{Severity: s, Code: code, Node: node, Text: text, Remedy: remedy})
}

// note adds a note that MergedFindings may collapse with others of its kind.
func (j *judge) note(t *noteTopic, code, node, text, remedy string) {
	j.add(Finding{Severity: Note, Code: code, Node: node, Text: text, Remedy: remedy, topic: t})
}

func (j *judge) add(f Finding) {
	if row, known := diag.Lookup(f.Code); known && f.Remedy == "" && f.Severity != Note {
		f.Remedy = row.Remedy
	}
	if !slices.ContainsFunc(j.r.Findings, f.saysTheSame) {
		j.r.Findings = append(j.r.Findings, f)
	}
}

// saysTheSame tells whether a reader sees no difference between two findings.
func (f Finding) saysTheSame(o Finding) bool {
	o.because, o.alone, o.topic = f.because, f.alone, f.topic
	o.explains, o.follows, o.service = f.explains, f.follows, f.service
	return f == o
}

// swarm judges the cluster as a whole.
func (j *judge) swarm() {
	if j.in.isCopyWithoutSwarm() { // see checkCopy
		return
	}
	c, q := j.r.Condition, j.r.Quorum
	switch c.Name {
	case cluster.Healthy:
	case cluster.Unknown:
		j.lost(CannotTell, "", "The state of the cluster is unknown. "+c.Reason)
	case cluster.Degraded:
		remedy := comesBack(j.plan)
		j.add(Finding{Severity: NeedsHand, Text: "The cluster is degraded. " + c.Reason,
			Remedy: cmp.Or(remedy, "The other problems say what to do."), IsRedundant: remedy == ""})
	default:
		j.lost(NeedsHand, diag.NotHealthy, fmt.Sprintf("The cluster is %s. %s", c.Name, c.Reason))
	}
	switch {
	case q.Managers > 0 && q.Managers%2 == 0:
		j.find(Note, "", "", fmt.Sprintf("The swarm has %d managers. An even number tolerates no more failures than one manager fewer.", q.Managers), "Add or remove one manager.")
	case q.Managers == 1 && j.in.Config.Capabilities().StoresBackups:
		j.find(Note, diag.SingleManager, "", "The swarm has only one manager. If that host dies, only the backups are left.", "Run three managers, each in its own zone.")
	}
	s := j.in.State.Swarm
	if s == nil {
		return
	}
	j.unfenced()
	j.noteCARotation(s)
	if s.Autolock && !j.r.UnlockKeyKnown {
		j.find(NeedsHand, diag.NoUnlockKey, "", "The swarm is auto-locked, but requeen could not get the unlock key from a manager or the configuration.", "Set cluster.unlock_key, for example to env(\"UNLOCK_KEY\").")
	}
	versions := map[string]bool{}
	for _, n := range s.Nodes {
		if n.Role == schema.RoleManager && n.EngineVersion != "" {
			versions[n.EngineVersion] = true
		}
	}
	if len(versions) > 1 {
		list := slices.Sorted(maps.Keys(versions))
		j.find(Note, "", "", "The managers run different Docker versions: "+strings.Join(list, ", ")+".", "Upgrade them to the same version, one manager at a time.")
	}
}

// lost tells of a swarm that is not known to have a leader, and how it comes back. Where a plan
// leaves that to people it says why, and what the choices are.
func (j *judge) lost(s Severity, code, text string) {
	condition := cluster.Cause{Of: cluster.ConditionReason}
	remedy := comesBack(j.plan)
	for _, u := range j.plan.Unmet {
		if remedy != "" || u.Code != diag.NotHealthy || u.About != plan.GoalLeader(j.in.Config) {
			continue
		}
		if remedy = u.Remedy; u.Because != condition {
			text += " " + u.Reason
		}
	}
	j.add(Finding{Severity: s, Code: code, Text: text, Remedy: cmp.Or(remedy, cluster.ByHand(j.in.Config, j.in.State)), because: condition})
}

// goals takes over what a plan does not reach, and what is not as it is declared until
// its steps have run. What it says of the condition and of backups is judged on its own.
func (j *judge) goals() {
	own := map[cluster.Goal]bool{}
	for _, f := range j.freshnesses {
		own[f.About] = true
		for _, s := range f.Sources {
			own[s.About] = true
		}
	}
	for _, u := range j.plan.Unmet {
		if u.Code == diag.NotHealthy && u.About == plan.GoalLeader(j.in.Config) || own[u.About] {
			continue
		}
		if u.Code == diag.DataLeftBehind || u.Code == diag.HostForked { // see checkServiceHealth and checkProtection
			continue
		}
		isOfRefusedChange := func(f document.Forecast) bool { return f.Refused && len(f.Before) > 0 }
		if u.Code == diag.DataStayBehind && slices.ContainsFunc(j.plan.Applications, isOfRefusedChange) {
			u.Reason = "The declared node changes are refused because of their consequences: " + u.Reason
		}
		if u.HCL != "" {
			u.Remedy = "To see the node blocks that would move the data too: requeen plan"
		}
		severity := NeedsHand
		if u.Code == diag.RunInProgress {
			severity = Note // which is over by itself
		}
		f := Finding{Severity: severity, Code: u.Code, Node: u.Node, Text: u.Reason, Remedy: u.Remedy, because: u.Because}
		f.explains.addresses = u.Code == diag.AddressesExchanged
		f.explains.excludedData = u.Code == diag.ExcludedDataMissing
		if u.Code == diag.ServiceWaits && !u.Fails {
			f.follows.unavailableNodeName = j.awaitedHosts[u.About.Subject]
		}
		j.add(f)
	}
	for _, u := range j.cluster.Drift.Differences() {
		switch n := j.cluster.Membership.Node(u.Node); {
		case slices.ContainsFunc(j.plan.Unmet, func(o cluster.Unmet) bool { return o.About == u.About }):
		case u.About.Aspect == cluster.HasLabels && j.cluster.Drift.DiffersOnlyByUndeclaredLabels(n):
			j.find(Note, u.Code, u.Node, u.Reason+" An apply removes such labels.", cluster.UndeclaredLabelAdvice(n))
		default:
			f := Finding{Severity: NeedsHand, Code: u.Code, Node: u.Node, Text: u.Reason, because: u.Because,
				Remedy: "To see the steps: requeen plan. To run them: requeen apply"}
			if u.About.Aspect == cluster.InSwarm {
				f.explains.unavailableNodeName = u.Node
			}
			j.add(f)
		}
	}
	for _, u := range j.unfinishedMaintenance() {
		if cluster.ActiveLock(j.in.State) == nil {
			j.find(NeedsHand, u.Code, u.Node, u.Reason, u.Remedy)
		}
	}
	for _, u := range slices.Concat(j.cluster.Drift.NeededUndeclaredLabelDifferences(), j.cluster.Drift.EngineDifferences()) {
		j.find(Note, u.Code, u.Node, u.Reason, u.Remedy)
	}
	for _, h := range j.plan.Hazards {
		if h.Code == diag.UndeclaredManager {
			j.find(NeedsHand, h.Code, h.Node, h.Text, h.Remedy)
		}
	}
}

// runs judges journals on this machine and runs on the hosts.
func (j *judge) runs() {
	for _, u := range j.in.Unfinished {
		if u.Running {
			j.find(Note, diag.UnfinishedRun, "", fmt.Sprintf("A requeen run has been active on this machine for %s (journal %s).", words.ShortSpan(j.in.Now.Sub(u.BeganAt)), u.Dir), "")
			continue
		}
		remedy := "To finish it: requeen apply. To give it up: requeen abandon"
		if swarm := j.in.State.Swarm; swarm != nil && swarm.Move.IsOpen() {
			remedy = diag.Remedy(diag.MoveUnfinished)
		} else if !j.in.State.UnfinishedMaintenance().IsZero() { // abandon does not bring a node back
			remedy = diag.Remedy(diag.MaintenanceUnfinished)
		} else if u.Replaced {
			remedy = "To finish it: requeen apply"
		}
		j.find(NeedsHand, diag.UnfinishedRun, "", fmt.Sprintf("A requeen run started %s and did not finish (journal %s).", ago(j.in.Now, u.BeganAt), u.Dir), remedy)
	}
	j.clusterLock()
	for _, h := range j.in.State.Hosts {
		for _, run := range h.Runs {
			active := j.r.activeRunLock()
			switch isOfActive := active != nil && active.CreatedAt.Sub(lineage.EpochStart(run.ID)) < time.Second; {
			case run.UnitActive || j.r.Lock != nil || isOfActive:
				j.find(Note, diag.RunInProgress, h.Name, fmt.Sprintf("Run %s is active on %s (%s).", run.ID, h.Name, run.Phase), "")
			default:
				text := fmt.Sprintf("Run %s did not finish and left files on %s (%s).", run.ID, h.Name, run.Phase)
				if run.TimerArmed {
					text += " Its timer will still start Docker there."
				}
				remedy := "To finish it or clean it up: requeen apply"
				if run.Cluster != j.in.Config.Cluster.Name {
					remedy = fmt.Sprintf("It belongs to the cluster %q. "+
						"With that cluster's configuration, run: requeen -chdir=DIR apply", run.Cluster)
				}
				j.find(NeedsHand, diag.UnfinishedRun, h.Name, text, remedy)
			}
		}
	}
}

// settle sorts the findings, marks the nodes, and gives the verdict.
func (j *judge) settle() {
	rank := map[Severity]int{NeedsHand: 0, CannotTell: 1, Note: 2}
	j.toldOnce()
	slices.SortStableFunc(j.r.Findings, func(a, b Finding) int {
		return cmp.Or(j.place(a)-j.place(b), rank[a.Severity]-rank[b.Severity])
	})
	j.r.Verdict = Fine
	for _, f := range j.r.Findings {
		switch {
		case f.Severity == NeedsHand:
			j.r.Verdict = Attention
		case f.Severity == CannotTell && j.r.Verdict == Fine:
			j.r.Verdict = Unsure
		}
	}
	for i := range j.r.Nodes {
		n := &j.r.Nodes[i]
		n.Fine = !slices.ContainsFunc(j.r.Findings, func(f Finding) bool { return f.Node == n.Name && f.Severity != Note })
	}
	j.keepUnexplainedCondition()
}

// clusterLock reports the run that is at work on the cluster.
func (j *judge) clusterLock() {
	if sw := j.in.State.Swarm; sw != nil && sw.Lock.Alive(j.in.State.ObservedAt) {
		j.r.Lock = sw.Lock
		j.lock("The cluster's lock", sw.Lock)
	}
}

// lock tells who holds a lock; one that is old needs a look.
func (j *judge) lock(which string, l *state.Lock) {
	age := j.in.Now.Sub(l.CreatedAt)
	severity := Note
	if age > j.in.Thresholds.LockAge {
		severity = NeedsHand
	}
	j.add(Finding{Severity: severity, Code: diag.LockHeld, lock: l, Text: fmt.Sprintf("%s has been held by %s for %s.", which, l.Owner, words.ShortSpan(age)),
		Remedy: fmt.Sprintf("Wait for that run to end. If its machine is gone for good: requeen force-unlock %d", l.Number)})
}

func (j *judge) repositories() {
	for _, r := range j.in.State.Repositories {
		out := Repository{Name: r.Name, URL: r.URL, Looked: r.Looked == state.Present, Lock: r.Lock, Safety: j.weakestDeletionSafety(r.Name)}
		if u := r.Usage; u != nil {
			out.Bytes, out.RecentBytes, out.Downloads = &u.Bytes, u.RecentBytes, j.estimateMonthlyDownloads(r)
		}
		if r.Room != nil {
			out.FreeBytes = &r.Room.FreeBytes
		}
		if r.Problem != nil {
			out.Problem = r.Problem.Text
			j.cause(cluster.Cause{Of: cluster.StorageProblem, Name: r.Name}, CannotTell, cmp.Or(r.Problem.Code, diag.RepositoryUnusable), "", fmt.Sprintf("Repository %q can't be read: %s", r.Name, words.Sentence(r.Problem.Text)), r.Problem.Remedy)
		}
		if l := r.Lock; l != nil {
			j.lock(fmt.Sprintf("The lock of repository %q", r.Name), l)
		}
		j.r.Repositories = append(j.r.Repositories, out)
	}
}

// ago is a time in the past, as people say it.
func ago(now, t time.Time) string { return words.ShortSpan(now.Sub(t)) + " ago" }
