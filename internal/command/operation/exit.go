package operation

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/output/terminal"
	"github.com/requeen/requeen/internal/output/view"
	"github.com/requeen/requeen/internal/rules/forecast"
	"github.com/requeen/requeen/internal/rules/health"
	"github.com/requeen/requeen/internal/rules/outcome"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/document"
)

// conclude observes the end of an apply, given the result of its steps, and returns the error for its outcome.
func (s *Session) conclude(ctx context.Context, opts ApplyOptions, err error) error {
	if s.JSON { // the line of an error stays the last one
		defer s.ShowEnding()
	}
	p := s.applying
	if p == nil || IsInterruption(err) || errors.As(err, new(*apply.NotApprovedError)) {
		return err
	}
	if err == nil {
		s.AddTasks(followUps(p)...)
	}
	if len(opts.Approve) > 0 && len(s.made) > 0 { // a backup that accepts a loss also accepts the directory
		s.inventoried = nil
	}
	goals, divided := p.OpenGoals(), s.dividedData()
	givenUp, recordApplied := s.givenUp(), s.nextApplied(p, err)
	if hasNotBegun := recordApplied == nil; hasNotBegun { // only the command's own approvals count
		givenUp = s.promised().accepted
	}
	j, unjudged := s.judgeApplications(ctx, judging{ApplyOptions: opts, givenUp: givenUp, recordApplied: recordApplied,
		hasFailed: err != nil, needsSwarm: len(goals) == 0})
	if IsInterruption(unjudged) && err == nil {
		return &apply.InterruptedError{Done: "all steps are done, but the applications were not checked", Next: "to check them: requeen apply"}
	}
	if accepted := s.promised().accepted; len(accepted) > 0 && unjudged == nil {
		s.Sayf("Accepted (%s): the home of %s is where %s services run.%s\n",
			diag.DataLeftBehind, words.List(accepted), words.Plural(len(accepted), "its", "their"), divided)
	}
	for _, code := range opts.Approve {
		if id, isForgiven := strings.CutPrefix(code, diag.ServicesDown+":"); isForgiven && unjudged == nil {
			s.Sayf("Accepted (%s): %s no longer fails a run.\n", diag.ServicesDown, id)
		}
	}
	if hasOtherError := err != nil || len(goals) > 0; hasOtherError && isRecordError(unjudged) && !isRecordError(err) {
		s.warnOfRecord("The state record is not up to date", unjudged)
	}
	failing := health.Failing(j)
	s.ownTroubles = lists.Filter(j, func(f health.Finding) bool { return f.Blame() == health.Itself && document.IsTrouble(f) })
	s.showTroubles(failing)
	switch outcome.Decide(s.observedFacts(err, unjudged, j)).Main() {
	case outcome.None:
		return nil
	case outcome.OpenGoal:
		return notReached(p)
	case outcome.Unverified:
		return unjudged
	case outcome.UnrestoredPart:
		return errMissingParts
	case outcome.FailingWorkload:
		return notAsPlanned(failing)
	}
	return err
}

// observedFacts returns the facts of an apply that has ended. runErr includes the sources that its backups lack.
func (s *Session) observedFacts(runErr, unjudged error, findings []health.Finding) outcome.Facts {
	return outcome.Facts{
		HasFailedRun: runErr != nil,
		Unmet:        s.applying.Unmet,
		IsUnverified: unjudged != nil,
		Unrestored:   s.missingParts(),
		Workloads: lists.Map(findings, func(f health.Finding) outcome.Workload {
			return outcome.Workload{Name: f.Subject(), Blame: f.Blame()}
		}),
	}
}

// followUps returns a task for each goal that a recovery or a restore leaves to the next apply.
func followUps(p *plan.Plan) (tasks []plan.Hazard) {
	for _, u := range lists.Filter(p.Unmet, func(u plan.Unmet) bool { return u.IsFollowUp }) {
		task := plan.Hazard{Code: u.Code, Node: u.Node, Text: "Not reached yet: " + u.Goal + ".", Remedy: "To continue"}
		if onlyWaited := u.Code == diag.NotHealthy || u.Code == diag.NodeDiffers || u.Code == diag.SwarmDiffers; onlyWaited {
			tasks = append(tasks, task.AsTask(document.TaskRequired, "requeen apply"))
			continue
		}
		task.Remedy = u.Remedy
		tasks = append(tasks, task.AsTask(document.TaskRequired))
	}
	return tasks
}

// missingParts returns a sentence for each part that differs from its backup.
func (s *Session) missingParts() []string {
	return lists.Map(document.Tasks(s.tasks, document.TaskMissing), func(h plan.Hazard) string { return h.Text })
}

var errMissingParts = diag.Diagnostic{Severity: diag.Error, Code: diag.NotAsItWas, Summary: "Not everything is as in the backup",
	Remedy: "see the list at the end of the output"}

// ConcludeUnattended ends a backup run, given the result of its steps. Apart from those, it fails only for a service that
// runs without its data, or for a state record that can't be used. A run that has failed records the homes as well.
func (s *Session) ConcludeUnattended(ctx context.Context, failure error) error {
	if IsInterruption(failure) || errors.As(failure, new(*WaitError)) {
		return failure
	}
	planned := cmp.Or(s.inventoried, s.seen)
	findings, err := s.judgeApplications(ctx, judging{ApplyOptions: unattended, hasFailed: failure != nil})
	switch {
	case failure != nil:
		if isRecordError(err) && !isRecordError(failure) {
			s.warnOfRecord("The state record is not up to date", err)
		}
		return failure
	case err == nil || isRecordError(err):
	case planned == nil:
		return err
	case planned.Swarm == nil: // a backup that is young enough is enough, whether the swarm answers or not
		return nil
	default: // the backup is made, and its plan's observation still shows where the services ran
		c := cluster.Join(s.cfg, planned)
		findings, err = health.Judge(planned, forecast.Expected(c)), nil
		if info := planned.Swarm.Record; info.IsUnusable() {
			err = recordProblem(cluster.UnusableRecord(info))
		}
	}
	strays := lists.Filter(findings, func(f health.Finding) bool { return f.Blame() == health.Data })
	if len(strays) == 0 {
		return err
	}
	texts := lists.Map(strays, func(f health.Finding) string { return strings.TrimSpace(f.Name + " " + f.Text() + " " + f.Copies) })
	return diag.Diagnostic{Severity: diag.Error, Code: diag.DataLeftBehind, Summary: withoutData(strays), Detail: strings.Join(texts, " "),
		Remedy: view.Ways(document.TroubleOf(strays[0]))}
}

func notReached(p *plan.Plan) error {
	if len(p.Steps) == 0 { // the plan has just named the goals
		return terminal.ExitStatus(diag.ExitError)
	}
	var all diag.Diagnostics
	for _, u := range p.OpenGoals() {
		if u.HCL != "" {
			u.Remedy = "To see the node blocks that take the data along: requeen plan"
		}
		if waitedForSwarm := p.Recovery != nil && u.Code == diag.NotHealthy; waitedForSwarm {
			u.Reason, u.Remedy = "It has waited for the recovery.", "To reach it now: requeen apply"
		}
		all = append(all, diag.Diagnostic{Severity: diag.Error, Code: u.Code, Summary: StepsDoneBut + u.Goal, Detail: u.Reason, Remedy: u.Remedy})
	}
	return all
}

// StepsDoneBut begins the error for a goal that a plan with steps does not reach.
const StepsDoneBut = "The steps are done, but this goal is not reached: "

// notAsPlanned returns the error for the findings that fail an apply.
func notAsPlanned(failing []health.Finding) error {
	d := diag.Diagnostic{Severity: diag.Error, Code: document.TroubleOf(health.Worst(failing)[0]).Code, Remedy: "follow the lines above, and then: requeen apply",
		Summary: fmt.Sprintf("%s %s not as planned", subjects(failing), words.Plural(len(failing), "is", "are"))}
	if !slices.ContainsFunc(failing, func(f health.Finding) bool { return f.Blame() != health.Data }) {
		d.Summary = withoutData(failing)
	}
	return d
}

func withoutData(strays []health.Finding) string {
	return words.Count(len(strays), "service runs without its data", "services run without their data") + ": " + subjects(strays)
}

func subjects(list []health.Finding) string {
	names := lists.Map(list, health.Finding.Subject)
	for i := 1; i < len(names); i++ {
		names[i] = health.MidSentence(names[i])
	}
	return words.Few(names, 8)
}

// showTroubles writes the findings that fail an apply, each with its ways out.
func (s *Session) showTroubles(failing []health.Finding) {
	troubles := lists.Map(health.Worst(failing), func(f health.Finding) document.Trouble {
		t := document.TroubleOf(f)
		t.Text = strings.TrimSpace(t.Text + " " + f.Copies)
		return t
	})
	if !s.JSON {
		s.Screen(s.Out).FailingTroubles(troubles, s.Chdir)
		return
	}
	for _, t := range troubles {
		s.writeNote(t.Node, t.Name+" "+t.Text, view.Ways(t))
	}
}

// showOwnTroubles names the services that are not as they should be for their own reasons.
func (s *Session) showOwnTroubles() {
	if len(s.ownTroubles) == 0 {
		return
	}
	each := lists.Map(s.ownTroubles, func(f health.Finding) string {
		if f.State == health.UpdateStuck {
			return f.Subject() + " has a paused update"
		}
		return f.Subject() + " " + f.Standing()
	})
	text := "Not caused by requeen: " + strings.Join(each, ", ") + "."
	if s.JSON {
		s.writeNote("", text, "To see why: requeen status")
		return
	}
	s.Sayf("%s To see why:\n$ %s", text, view.Typed(s.Chdir, "status"))
}

func (s *Session) writeNote(node, text, remedy string) {
	_ = terminal.WriteReviewed(s.Out, EventLine{view.LinesVersion, apply.Event{Type: apply.Note, At: s.Now().UTC(), Node: node, Text: text, Remedy: remedy}})
}
