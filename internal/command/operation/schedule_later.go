package operation

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/output/terminal"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/planfile"
	"github.com/requeen/requeen/schema"
)

// isBack reports whether a run has done the steps that bring the swarm and its data back. It may have failed
// after them: in a backup, or because a service does not run or a host did not return.
func isBack(p *plan.Plan, err error) bool {
	var failure *apply.RunError
	if !errors.As(err, &failure) || failure.Step == 0 {
		return err == nil
	}
	return !slices.ContainsFunc(p.Steps, func(s plan.Step) bool {
		return s.ID >= failure.Step && (s.OfRecovery() || s.RestoresData() || p.Creates())
	})
}

// schedulesDue returns the schedules that a plan has announced. Those whose data are not all back are marked,
// unless a backup of the data was made all the same: a scheduled one can do no more harm then.
func (s *Session) schedulesDue(p *plan.Plan, result apply.Result) []plan.LaterSchedule {
	list := slices.Clone(p.LaterSchedules)
	for i := range list {
		b := s.cfg.Backup(list[i].Backup)
		hasData := b != nil && (b.Applications != nil || len(b.Data) > 0)
		list[i].LacksData = hasData && (list[i].LacksData || result.LacksData)
		for _, made := range slices.Concat(result.Backups, s.made) {
			if made.Backup == list[i].Backup && len(made.Data) > 0 {
				list[i].LacksData = false
			}
		}
	}
	return list
}

// LaterSchedules installs the schedules with which a recovery or the replacement of a host ends. earlier is what
// has failed since the swarm was back. It is returned, followed by what is said of a schedule that is missing.
func (s *Session) LaterSchedules(ctx context.Context, recovery *plan.Plan, due []plan.LaterSchedule, earlier error) error {
	made := s.made
	defer func() { s.made = made }()
	missing, err := s.PutSchedules(ctx, due)
	switch {
	case err == nil:
		return earlier
	case errors.Is(err, apply.ErrInterrupted), errors.Is(err, context.Canceled):
		return errors.Join(earlier, &apply.InterruptedError{Done: "the swarm is back, but its schedule may be missing", Next: "to install it: requeen apply"})
	}
	said := unscheduled(recovery, missing, err, earlier)
	return errors.Join(append(terminal.Explain(earlier), said), earlier)
}

// PutSchedules makes a plan of only these schedules and runs it. With an error it returns the blocks that have none.
func (s *Session) PutSchedules(ctx context.Context, due []plan.LaterSchedule) (missing []string, err error) {
	p, err := s.PlanToRun(ctx, Request{Schedules: due}, s.JSON)
	if err == nil && len(p.Steps) > 0 {
		err = s.RunSchedules(ctx, p)
		if !errors.Is(err, apply.ErrInterrupted) {
			_, _ = s.Observe(ctx) // a step that has failed may have started its timer. Else the last observation serves
		}
	}
	for _, l := range due {
		if !s.isScheduled(l) {
			missing = append(missing, l.Backup)
		}
	}
	if err != nil {
		return missing, err
	}
	return missing, s.ScheduleObstacles(p, due)
}

// ScheduleObstacles returns the goals that a plan of schedules does not reach. A node that is away is only a warning.
func (s *Session) ScheduleObstacles(p *plan.Plan, due []plan.LaterSchedule) error {
	var causes diag.Diagnostics
	for _, u := range p.Unmet {
		cause := diag.Diagnostic{Severity: diag.Error, Code: u.Code, Node: u.Node, Summary: NotReached + u.Goal, Detail: u.Reason, Remedy: u.Remedy}
		isOfAbsentNode := u.Code == diag.ScheduleUnplaced && !slices.ContainsFunc(due, func(l plan.LaterSchedule) bool { return l.Node == u.Node })
		if isOfAbsentNode {
			cause.Severity, cause.Summary = diag.Warning, "The schedule has no login on "+u.Node+" yet"
			terminal.ScreenOf(s.Err).Diagnostics(diag.Diagnostics{cause})
			continue
		}
		causes = append(causes, cause)
	}
	return causes.Err()
}

// isScheduled reports whether the last observation has found a schedule at work on its host.
func (s *Session) isScheduled(l plan.LaterSchedule) bool {
	if s.seen == nil || s.seen.Host(l.Node) == nil {
		return false
	}
	have := s.seen.Host(l.Node).Schedule(s.cfg.Cluster.Name, l.Backup)
	return have != nil && have.Sound() && have.Rehearsal != state.RehearsalElsewhere
}

// RunSchedules runs a plan without a review: a recovery's plan has announced it, or node add asks for it.
func (s *Session) RunSchedules(ctx context.Context, p *plan.Plan) error {
	for _, step := range p.Steps {
		if !step.Schedules() {
			return fmt.Errorf("the step %s %s needs a review", step.Kind, step.Where())
		}
	}
	raw, digest, err := planfile.Encode(p)
	if err != nil {
		return err
	}
	s.Sayf("\nThe schedule follows.\n")
	return s.InTurn(ctx, func() error {
		_, err := s.runSteps(ctx, ApplyOptions{}, p, digest, raw, false)
		return err
	})
}

// unscheduled is the last message of a recovery whose schedules are not in place: what is back, which
// backups are not made, why, and what to type.
func unscheduled(recovery *plan.Plan, missing []string, cause, earlier error) diag.Diagnostic {
	back, lack := "The swarm is back", "a schedule could not be renewed"
	var failure *apply.RunError
	servicesFail := errors.As(earlier, &failure) && slices.Contains([]string{diag.ServicesDown, diag.ApplicationsNotBack}, failure.Diag.Code)
	if !servicesFail && slices.ContainsFunc(recovery.Steps, func(s plan.Step) bool { return s.Kind == plan.AwaitServices }) {
		back = "The applications are back"
	}
	if recovery.Creates() {
		back = "The swarm is created"
	}
	if len(missing) > 0 {
		lack = "no scheduled backup runs for " + words.List(words.Quoted(missing))
	}
	var details, remedies []string
	causes := terminal.Explain(cause)
	for _, d := range causes {
		if d.Summary != "" {
			details = append(details, words.Sentence(d.Summary))
		}
		details = append(details, d.Detail)
		if d.Remedy != "" {
			remedies = append(remedies, words.Sentence(words.Capital(strings.TrimSuffix(d.Remedy, " Then plan again."))))
		}
	}
	remedy := strings.Join(slices.Compact(remedies), " ")
	if !strings.Contains(remedy, "requeen apply") {
		remedy += " Then install the schedule: requeen apply"
	}
	code := causes[0].Code
	if code == "" || inTheWay(cause) { // whoever waited for the lock would begin with the recovery again
		code = diag.ScheduleUnplaced
	}
	return diag.Diagnostic{Severity: diag.Error, Code: code, Summary: back + ", but " + lack,
		Detail: strings.TrimSpace(strings.Join(slices.Compact(details), " ")), Remedy: strings.Trim(remedy, " .")}
}

// SchedulesOf returns all declared schedules.
func SchedulesOf(cfg *schema.Config) (list []plan.LaterSchedule) {
	for _, b := range cfg.Backups {
		if b.Schedule != nil {
			list = append(list, plan.LaterSchedule{Backup: b.Name, Node: b.Schedule.On})
		}
	}
	return list
}
