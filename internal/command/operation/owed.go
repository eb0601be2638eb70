package operation

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/output/terminal"
	"github.com/requeen/requeen/internal/rules/forecast"
	"github.com/requeen/requeen/internal/rules/health"
	"github.com/requeen/requeen/internal/rules/review"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/state/statemgr"
	"github.com/requeen/requeen/internal/world/observe"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/schema"
)

// promises are what the runs of one command have said of applications.
type promises struct {
	unrecorded state.Owed // the swarm does not have these yet
	awaited    []string   // the IDs of the workloads that a wait has seen stay up
	mayForce   []string   // the services that requeen starts again if the swarm gives them up
	hasRun     bool       // a step may have changed something since the plan's observation
	// accepted are the data whose services keep the copies that they run with, by the approvals of the command.
	accepted  []string
	approvals []string // the values of -approve
	// mayReplaceRecord reports that overwriting an unreadable or newer state record is approved.
	mayReplaceRecord bool
	// upToDate are the parts that were restored from the backup that a recovery uses.
	upToDate []string
	reviewed *review.Effects // see ApplyOptions
}

// approve notes the approvals that concern the state record.
func (p *promises) approve(approvals []string) {
	p.approvals = approvals
	p.accepted, p.mayReplaceRecord = acceptedData(approvals), slices.Contains(approvals, diag.RecordUnusable)
}

// promised returns those of the command, to which the sides of a move add.
func (s *Session) promised() *promises {
	for s.parent != nil {
		s = s.parent
	}
	return &s.promises
}

// recorder returns Request.RecordOwed for a plan.
func (s *Session) recorder(p *plan.Plan) func(context.Context, *state.State, state.Owed) error {
	return func(ctx context.Context, seen *state.State, owed state.Owed) error {
		if p.Move != nil && p.Move.Stage != "" { // a return to the old side changes the places again; the move's record has them
			owed.Debts = lists.Filter(owed.Debts, func(d state.Debt) bool { return d.Node == "" })
			owed.Debts = lists.Map(owed.Debts, func(d state.Debt) state.Debt { d.Volumes = nil; return d })
		}
		err := s.updateRecord(ctx, seen, addPending(owed))
		if err != nil {
			s.owe(owed)
		}
		return err
	}
}

// owe adds debts that the end of the command records.
func (s *Session) owe(owed state.Owed) {
	s.promised().unrecorded = health.Merge(&s.promised().unrecorded, owed)
}

// noteRun keeps what the end of the command needs of a run.
func (s *Session) noteRun(p *plan.Plan, result apply.Result) {
	for _, f := range p.Applications {
		if p.MayForce(f.Name) && !slices.Contains(result.Forced, f.Name) {
			s.promised().mayForce = append(s.promised().mayForce, f.Name)
		}
	}
	s.promised().awaited, s.promised().hasRun = append(s.promised().awaited, result.Awaited...), true
}

// judging is how the end of a command judges the applications.
type judging struct {
	ApplyOptions
	recordApplied func(*state.Applied) // may be nil
	givenUp       []string
	hasFailed     bool // nothing is waited for, and only the debts are settled that a wait has seen kept
	needsSwarm    bool // the command can't end well without an answer of the swarm
}

// electionPatience is how long the end of a run waits for a swarm that does not answer.
const electionPatience = time.Minute

// judgeApplications waits until the findings on all services and containers are steady, and returns them. The swarm's
// record keeps what is still owed. If only the record fails, the findings are returned with the error.
func (s *Session) judgeApplications(ctx context.Context, q judging) (findings []health.Finding, err error) {
	ctx, stop := terminal.Interruptible(ctx)
	defer stop()
	if q.hasFailed && s.seen != nil && s.seen.Swarm == nil {
		return nil, nil
	}
	var watch health.Watch
	for _, id := range s.promised().awaited {
		watch.Trust(id)
	}
	var st *state.State
	var expected health.Expected
	began, shown, waits := time.Now(), "", !q.hasFailed && !s.interrupted
	limit := cmp.Or(cluster.RecoveryRules(s.cfg).ServiceTimeout, schema.DefaultServiceTimeout)
	err = health.Poll(ctx, realClock{}, began.Add(limit), time.Second, func() (isSteady bool, err error) {
		if st, err = s.observeApplications(ctx, q, st == nil); err != nil || st.Swarm == nil {
			return !waits || !q.needsSwarm || !s.promised().hasRun || time.Since(began) > electionPatience, err
		}
		if expected = s.expected(ctx, q, st); !waits {
			findings = health.Judge(st, expected)
			return s.interrupted || !s.forceGivenUp(ctx, st, &watch, findings), nil
		}
		if findings = watch.Judge(st, expected, time.Now()); s.forceGivenUp(ctx, st, &watch, findings) {
			return false, nil
		}
		isOfOthers := func(f health.Finding) bool { return f.IsInOtherHands && !q.unattended }
		open := lists.Filter(findings, func(f health.Finding) bool { return isOfOthers(f) || !health.AreSteady([]health.Finding{f}) })
		if text := subjects(open); len(open) > 0 && text != shown && time.Since(began) > 10*time.Second {
			shown = text
			s.Noticef("Waiting up to %s for %s.\n", words.Span(time.Until(began.Add(limit)).Round(time.Second)), text)
		}
		return len(open) == 0, nil
	})
	if err != nil || st.Swarm == nil {
		s.recordUnjudged(ctx)
	}
	switch {
	case err != nil:
		return nil, err
	case st.Swarm == nil:
		return nil, diag.Diagnostic{Severity: diag.Error, Code: diag.NotHealthy, Summary: "It is not known whether the applications run",
			Detail: words.Sentence(words.Capital(cmp.Or(cluster.ProblemText(st.SwarmProblem), "no manager answers for the swarm"))), Remedy: "To see how the swarm stands: requeen status"}
	}
	if !waits {
		expected.Debts = lists.Filter(expected.Debts, func(d state.Debt) bool { return slices.Contains(s.promised().awaited, d.ID()) })
	}
	err = s.settle(ctx, q, st, expected, findings)
	for i := range findings {
		findings[i].IsInOtherHands = findings[i].IsInOtherHands && !waits // it was waited for in vain
	}
	return findings, err
}

// forceGivenUp replaces the tasks of the services that the swarm has given up after a step, and reports whether there were any.
func (s *Session) forceGivenUp(ctx context.Context, st *state.State, watch *health.Watch, findings []health.Finding) (found bool) {
	for _, f := range findings {
		if f.IsInOtherHands || !slices.Contains(s.promised().mayForce, f.Name) || !watch.NeedsForce(st, f) {
			continue
		}
		found = true
		s.Noticef("The swarm has given up %s, so its tasks are replaced.\n", f.Name)
		if err := s.runWorld().Shapes.ForceTasks(ctx, st, f.Name); err != nil {
			s.Warn("The tasks of "+f.Name+" can't be replaced", err)
		}
	}
	return found
}

// observeApplications observes the swarm, and the hosts' data once. The plan's own observation serves as the first where
// nothing can have changed an application since.
func (s *Session) observeApplications(ctx context.Context, q judging, isFirst bool) (*state.State, error) {
	data := s.inventoried
	if data == nil {
		return s.ObserveWith(ctx, observe.Options{Storage: true})
	}
	owesNothing := s.seen.Swarm != nil && s.seen.Swarm.Owed == nil && s.promised().unrecorded.Label() == ""
	if isFirst && (!s.promised().hasRun && s.seen == data || q.unattended && owesNothing) {
		return data, nil
	}
	seen, err := s.ObserveEngines(ctx)
	if err != nil {
		return nil, err
	}
	st := *seen
	st.Hosts = lists.Map(seen.Hosts, func(h state.Host) state.Host {
		h.Storage = cmp.Or(data.Host(h.Name), &h).Storage
		return h
	})
	return &st, nil
}

// expected returns what the applications of an observation are judged by.
func (s *Session) expected(ctx context.Context, q judging, st *state.State) health.Expected {
	expected := forecast.Expected(s.judged(q, st))
	if st.Swarm.Lock != nil && st.Swarm.Lock.Owner == Owner() {
		expected.ActiveRun = ""
	}
	declared := lists.Filter(expected.Debts, func(d state.Debt) bool { return s.cfg.Node(d.Node) != nil })
	expected.Containers = health.ContainerStates(declared, func(node string, names []string) (map[string]state.ContainerState, error) {
		return s.runWorld().Scaling.ContainerStates(ctx, node, names)
	})
	return expected
}

// judged returns the cluster of an observation, with the debts and approvals of the command.
func (s *Session) judged(q judging, st *state.State) *cluster.Cluster {
	return cluster.Join(s.cfg, withOwed(st, s.adjusted(q, *cmp.Or(st.Swarm.Owed, &state.Owed{}))))
}

// adjusted returns the swarm's record with the command's own debts, and without those that its flags give up.
func (s *Session) adjusted(q judging, record state.Owed) state.Owed {
	record.Reverted = lists.Filter(record.Reverted, func(part state.RevertedPart) bool {
		return !slices.Contains(s.promised().upToDate, part.ID)
	})
	owed := health.Merge(&record, s.promised().unrecorded)
	owed = health.Merge(&owed, state.Owed{GivenUp: q.givenUp})
	owed.Debts = lists.Filter(owed.Debts, func(d state.Debt) bool {
		isExcluded := d.Node != "" && q.Restore == "" && state.NamedBy(q.Exclude, d.ID())
		return !isExcluded && !slices.Contains(q.Approve, diag.ServicesDown+":"+d.ID())
	})
	return owed
}

// settle records the homes of the data, and leaves in the swarm's record what the findings show as still owed.
func (s *Session) settle(ctx context.Context, q judging, st *state.State, judged health.Expected, findings []health.Finding) error {
	c := s.judged(q, st)
	s.promised().accepted = lists.Filter(s.promised().accepted, func(id string) bool { // a task that does not run has no copy to accept
		return !slices.ContainsFunc(c.Homes.All(), func(h cluster.Home) bool { return h.ID == id && len(h.Away)+len(h.Faulty) > 0 })
	})
	err := s.persistRecord(ctx, st, func(record *statemgr.Record) {
		judged := judged
		if !replaceHomes(record, c) {
			judged.GivenUp = nil // so they stay given up until a later run records their homes
		}
		left := health.Settle(s.adjusted(q, record.Pending), judged, findings)
		left.Reverted = lists.Filter(left.Reverted, func(part state.RevertedPart) bool { return !c.History.HasBackupSinceRestore(part, s.Now()) })
		record.Pending = left
		if q.recordApplied != nil {
			q.recordApplied(&record.Applied)
		}
	})
	// A schedule may have no access to the repositories of other blocks. Its own backup confirms the homes for its next run.
	if problem := c.Homes.UnconfirmedProblem(); err == nil && problem != nil && !q.unattended {
		return recordProblem(problem)
	}
	return err
}

// recordUnjudged records the command's own debts if its end can't judge them.
func (s *Session) recordUnjudged(ctx context.Context) {
	if owed := s.promised().unrecorded; owed.Label() != "" && s.seen != nil && s.seen.Swarm != nil {
		if err := s.persistRecord(context.WithoutCancel(ctx), s.seen, addPending(owed)); err != nil {
			s.warnOfRecord("Later runs will not check the applications that this run has changed", err)
		}
	}
}

// Findings observes the swarm once, and judges some services and containers that are to run.
func (s *Session) Findings(ctx context.Context, debts []state.Debt) ([]health.Finding, error) {
	st, err := s.ObserveEngines(ctx)
	if err != nil || st.Swarm == nil {
		return nil, cmp.Or(err, apply.ErrNoManager)
	}
	return health.Judge(st, health.Expected{Owed: state.Owed{Debts: debts}, Containers: health.ContainerStates(debts,
		func(node string, names []string) (map[string]state.ContainerState, error) {
			return s.runWorld().Scaling.ContainerStates(ctx, node, names)
		})}), nil
}
