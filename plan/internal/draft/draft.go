// Package draft holds a plan under construction, which all planners share: its input, the cluster model and the steps
// that have been added so far. The package does not choose any step itself.
package draft

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/requeen/requeen/internal/base/cmdline"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/rules/forecast"
	"github.com/requeen/requeen/internal/rules/health"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/plan/internal/selection"
	"github.com/requeen/requeen/plan/internal/simulation"
	"github.com/requeen/requeen/schema"
)

// Draft is a plan under construction, together with the input and the cluster model that it is built from.
type Draft struct {
	In      Input
	Cluster *cluster.Cluster
	Plan    *document.Plan
	// Sim simulates the cluster's membership after the steps that have been added so far.
	Sim                 *simulation.Simulation
	InitialQuorumMargin document.Margin // InitialQuorumMargin is the quorum margin before the first step.
	// BackupNeeds holds the status of each backup block. It is nil if the plan does not consider backups.
	BackupNeeds             []*cluster.Need
	NodesWithOtherActiveRun []string // NodesWithOtherActiveRun lists the nodes on which another requeen run is active.
	FirstInvariantViolation error    // the first invariant violation that the simulation found in a step
	// SwarmAfterSteps is the forecast of the swarm after the steps. It is nil unless the plan has a forecast.
	SwarmAfterSteps *forecast.World

	cachedHealthFindings []health.Finding // caches the result of InitialHealthFindings
	// unexpandedOnlyFlagValues and unexpandedExcludeFlagValues are In.Only and In.Exclude as the user typed them, before
	// their selectors were expanded to sources.
	unexpandedOnlyFlagValues, unexpandedExcludeFlagValues []string
}

// New joins the configuration with the observation, and returns a plan without steps.
func New(in Input) *Draft {
	p := &Draft{In: in, unexpandedOnlyFlagValues: slices.Clone(in.Only), unexpandedExcludeFlagValues: slices.Clone(in.Exclude)}
	id := cluster.Identify(in.Config, in.State)
	if in.Restore != "" && p.FlagsSelectPart(selection.PartSwarm) {
		p.Cluster = cluster.JoinAs(in.Config, in.State, id.ReplaceBegun())
		p.Cluster.Quorum.MarkVotersAsManagers()
	} else {
		p.Cluster = cluster.JoinAs(in.Config, in.State, id)
	}
	p.Cluster.Advisor = in.Advisor
	p.Sim = simulation.Begin(p.Cluster)
	p.InitialQuorumMargin = p.Sim.Margin()
	p.Plan = &document.Plan{
		FormatVersion: document.FormatVersion, ToolVersion: in.ToolVersion,
		Cluster: in.Config.Cluster.Name, SwarmID: p.Cluster.Membership.Identity.ID, ConfigSHA256: in.Config.SHA256,
		PlannedAt: in.Now.UTC().Round(0), Condition: p.Cluster.Quorum.Condition, Targets: in.Targets, AsOf: in.AsOf,
		Steps: make([]document.Step, 0, 16), Unmet: []cluster.Unmet{}, Hazards: []document.Hazard{},
	}
	if swarm := p.Cluster.Observed.Swarm; swarm != nil {
		p.Plan.Epoch = swarm.Epoch
	}
	return p
}

// Offer returns the command of a restore that the user can type next, or the reason why it would be refused.
func (p *Draft) Offer(r cmdline.Restore) string { return p.In.Advisor.Offer(r) }

// OfferLostData is Offer for a restore of lost data from a backup's ID. The command also brings the stored commits.
func (p *Draft) OfferLostData(r cmdline.Restore, sourceIDs ...string) string {
	return p.Offer(p.Cluster.History.WithStoredCommits(r, sourceIDs...))
}

// OnlyAsTyped returns the values of -only before their selectors were expanded to sources.
func (p *Draft) OnlyAsTyped() []string { return p.unexpandedOnlyFlagValues }

// ExcludeAsTyped is like OnlyAsTyped, for -exclude.
func (p *Draft) ExcludeAsTyped() []string { return p.unexpandedExcludeFlagValues }

// OfferParts is Offer for the plan of a restore of some parts, with the current -exclude.
func (p *Draft) OfferParts(backup string, only ...string) string {
	return p.Offer(cmdline.PlanRestore(backup, only...).Excluding(p.unexpandedExcludeFlagValues...))
}

// IsAnotherRunActive reports whether another requeen run is active on any host.
func (p *Draft) IsAnotherRunActive() bool { return len(p.NodesWithOtherActiveRun) > 0 }

// FlagsSelectPart reports whether -only and -exclude select a part of a backup. Without -only, every part that is not
// excluded is selected.
func (p *Draft) FlagsSelectPart(part string) bool {
	return (len(p.In.Only) == 0 || state.AnyPatternMatchesID(p.In.Only, part)) && !state.AnyPatternMatchesID(p.In.Exclude, part)
}

// AcceptsLossOf reports whether -approve lets services start without a source. -exclude alone never does.
func (p *Draft) AcceptsLossOf(source string) bool {
	return state.AnyPatternMatchesID(p.In.AcceptedLosses, source)
}

// FlagsSelectPartExplicitly reports whether -only explicitly selects a part of a backup, and -exclude does not exclude that part.
func (p *Draft) FlagsSelectPartExplicitly(part string) bool {
	return len(p.In.Only) > 0 && p.FlagsSelectPart(part)
}

// FlagsSelectApplication reports whether -only names an application, and -exclude does not.
func (p *Draft) FlagsSelectApplication(name string) bool {
	return name != "" && p.FlagsSelectPartExplicitly(selection.ApplicationPrefix+name)
}

// IsRollback reports whether the plan is a rollback, which is the case if -only names an application.
func (p *Draft) IsRollback() bool {
	return slices.ContainsFunc(p.In.Only, selection.IsApplicationSelector)
}

// TargetedBackupNeeds returns the status of the backup blocks that the plan covers: all of them, or only those that
// -target names.
func (p *Draft) TargetedBackupNeeds() []*cluster.Need {
	return lists.Filter(p.BackupNeeds, func(n *cluster.Need) bool {
		return !p.IsLimitedByTargetFlag() || slices.Contains(p.In.Targets, BackupTargetPrefix+n.Block.Name)
	})
}

// Seconds returns d in whole seconds, rounded towards zero.
func Seconds(d time.Duration) int { return int(d / time.Second) }

// SigningProblem returns the reason why this machine can't sign backups for a repository that has a verify_key. It returns
// "" if the private key is usable, or if the repository needs no signatures.
func (p *Draft) SigningProblem(repository string) string {
	r := p.Cluster.Declared.Repository(repository)
	switch {
	case r == nil || !r.Signs():
		return ""
	case !r.SignKeySet():
		return "it has a verify_key but no sign_key"
	}
	return p.In.Here.CannotSign[repository]
}

// StepsRestoreQuorum reports whether the swarm was unavailable when it was observed, and the steps so far restore its quorum.
func (p *Draft) StepsRestoreQuorum() bool {
	return len(p.Plan.Steps) > 0 && p.Cluster.Observed.Swarm == nil && p.Cluster.Quorum.Tally().Spare() >= 0
}

// DeferGoalIfClusterLocked reports whether another run holds the cluster's lock, and if so records goal as unmet. The
// unfinished work of an active run looks like the remains of an interrupted one, so this plan must leave the goal to
// that run. A backup run does not bring a manager back.
func (p *Draft) DeferGoalIfClusterLocked(goal cluster.Goal) bool {
	l := cluster.ActiveLock(p.Cluster.Observed)
	if l == nil {
		return false
	}
	p.AddUnmetGoal(cluster.Unmet{
		Code:  diag.RunInProgress,
		About: goal,
		Reason: fmt.Sprintf("Another run (%s) has been active on the cluster since %s, and may be about to "+
			"make this change. The next plan shows what remains.", l.Owner, words.Time(l.CreatedAt)),
		Remedy: "Wait for that run to end, then plan again.",
	})
	return true
}

// AddUnmetGoal records in the plan that a goal can't be reached.
func (p *Draft) AddUnmetGoal(u cluster.Unmet) { p.Plan.Unmet = append(p.Plan.Unmet, u.Worded()) }

// AddUnmetBackup records in the plan that a backup can't be made, and marks the status of its block as unmet.
func (p *Draft) AddUnmetBackup(n *cluster.Need, u cluster.Unmet) {
	n.Unmet = true
	p.AddUnmetGoal(u)
}

// AddNodeStep appends a step that runs on the declared node n, and returns the step's ID.
func (p *Draft) AddNodeStep(n *cluster.Node, s document.Step) int {
	s.Node, s.NodeID = n.Declared.Name, cmp.Or(n.NodeID(), n.State.NodeID)
	return p.AppendStep(s)
}

// AppendStep numbers a step, simulates it to find the quorum margin, adds it to the plan, and returns its ID.
func (p *Draft) AppendStep(s document.Step) int {
	s.ID = len(p.Plan.Steps) + 1
	s.Reason = diag.Hide(s.Reason) // A command in the reason may contain a key.
	if err := p.Sim.Step(s); err != nil && p.FirstInvariantViolation == nil {
		p.FirstInvariantViolation = err
	}
	s.Margin = p.Sim.Margin()
	p.Plan.Steps = append(p.Plan.Steps, s)
	return s.ID
}

// AddHazard adds a warning with the default remedy of its code to the plan. step is 0 and node is "" if the warning is not
// about a particular step or node.
func (p *Draft) AddHazard(code string, step int, node, format string, args ...any) {
	p.Plan.Hazards = append(p.Plan.Hazards, document.Hazard{Code: code, Step: step, Node: node,
		Text: words.Sentence(fmt.Sprintf(format, args...)), Remedy: diag.Remedy(code)})
}

// IsSecretUnavailable reports whether a secret is set in the configuration, but its value is not available on this machine.
func IsSecretUnavailable(s schema.Secret) bool { return s.Set() && !s.Known() }

// LeaderGoal returns the goal that the declared swarm has a leader.
func (p *Draft) LeaderGoal() cluster.Goal { return LeaderGoal(p.Cluster.Declared) }

// LeaderGoal returns the goal that the swarm declared in cfg has a leader.
func LeaderGoal(cfg *schema.Config) cluster.Goal {
	return cluster.Goal{Aspect: cluster.Led, Subject: cfg.Cluster.Name}
}

// ChangesClusterShape reports whether any step so far changes the cluster's shape, such as its members or their roles.
func (p *Draft) ChangesClusterShape() bool {
	return slices.ContainsFunc(p.Plan.Steps, document.Step.Shapes)
}

// NodeRejoinedGoal returns the goal that a declared node is a working member of the swarm again.
func NodeRejoinedGoal(name string) cluster.Goal {
	return cluster.Goal{Aspect: cluster.Back, Subject: name}
}

// DistinctDiagnosticCodes returns the distinct RQ codes of a list of unmet goals.
func DistinctDiagnosticCodes(list []cluster.Unmet) []string {
	return lists.AppendIfAbsent(nil, lists.Map(list, func(u cluster.Unmet) string { return u.Code })...)
}

// StepSummaryVerb returns the verb phrase that precedes a step's node names in a summary. A safe RemoveNode step only removes the
// stale entry of a node that has rejoined, so its phrase must not suggest that the node is removed.
func StepSummaryVerb(s document.Step) string {
	if s.Kind == document.RemoveNode && s.Risk == document.Safe {
		return "remove the old entry of"
	}
	if s.Tie != nil && s.Tie.Home == "" {
		return "untie"
	}
	return s.Kind.Word()
}

// IsLimitedByTargetFlag reports whether -target limits the plan to some nodes or backups.
func (p *Draft) IsLimitedByTargetFlag() bool { return len(p.In.Targets) > 0 }

// TargetFlagCoversNode reports whether the plan covers the declared state of a node, given -target. The name "" stands for the
// swarm as a whole, which no target can name. The remains of an interrupted run on a host are cleaned up regardless of
// the targets, because they belong to nothing that could be planned later.
func (p *Draft) TargetFlagCoversNode(name string) bool {
	return !p.IsLimitedByTargetFlag() || name != "" && slices.Contains(p.In.Targets, name)
}
