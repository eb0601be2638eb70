package operation

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/output/terminal"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/plan/planfile"
)

// FirstBackups makes the backups that a plan has announced for after its steps. They are planned only now, because their
// data are found in the running swarm. Like a schedule's, such a plan needs no review.
func (s *Session) FirstBackups(ctx context.Context, opts ApplyOptions, done *plan.Plan) (err error) {
	text := "The applications are back. Their backup follows."
	switch {
	case done.Creates():
		text = "The swarm is created. Its first backup follows."
	case done.Recovery != nil && !slices.ContainsFunc(done.Steps, plan.Step.RestoresData):
		text = "The swarm is back. Its backup follows."
	}
	opts.Digest, opts.Approve = "", nil // they were for the steps
	byApplications := func(b document.FollowingBackup) string { return strings.Join(b.Only, ",") }
	for _, group := range words.Alike(done.FollowingBackups(), byApplications) {
		failure := s.makeFollowing(ctx, opts, done, group, text)
		if IsInterruption(failure) {
			return failure
		}
		err = cmp.Or(err, failure)
	}
	return err
}

// makeFollowing makes backups of the same applications in one run.
func (s *Session) makeFollowing(ctx context.Context, opts ApplyOptions, done *plan.Plan, backups []document.FollowingBackup, heading string) error {
	targets := lists.Map(backups, func(b document.FollowingBackup) string { return plan.TargetBackup + b.Block })
	request := Request{first: true, Backup: true, Targets: targets, Quick: backups[0].Only}
	if !slices.Contains(done.FirstBackups, backups[0].Block) {
		request.afterRestore = &state.AfterRestore{Parts: done.CompletelyRestored()}
	}
	p, err := s.PlanToRun(ctx, request, s.JSON)
	if err != nil {
		return err
	}
	raw, digest, err := planfile.Encode(p)
	if err = errors.Join(err, BackupOnly(p)); err != nil {
		return err
	}
	if len(p.Steps) > 0 {
		s.Sayf("\n%s\n", heading)
		if err := s.runPlan(ctx, opts, p, digest, raw, false); err != nil {
			return err
		}
	}
	for _, b := range backups {
		if err := NotMade(p, b.Block, true); err != nil {
			return err
		}
	}
	return nil
}

// backUpAfter makes the backups that follow a plan. Their failure is only a warning after a recovery or a restore, whose
// result stands. With -create or -backup, in contrast, the backup itself was asked for.
func (s *Session) backUpAfter(ctx context.Context, opts ApplyOptions, p *plan.Plan) error {
	err := s.FirstBackups(ctx, opts, p)
	if err == nil || IsInterruption(err) || p.Creates() || p.BackupRequested {
		return err
	}
	causes := terminal.Explain(err)
	for i := range causes {
		causes[i].Severity = diag.Warning
	}
	s.Screen(s.Err).Diagnostics(causes)
	s.addBackupTask("The backup after this run has failed, so a recovery may use an older state.")
	return nil
}

func (s *Session) addBackupTask(text string) {
	task := plan.Hazard{Code: diag.LeftAsItIs, Text: text, Remedy: "Back up the restored state"}
	s.AddTasks(task.AsTask(document.TaskRequired, "requeen apply -backup"))
}

// restoreRecorder returns Request.RecordRestored for a plan. The refill of a lost host repeats the complete restores.
func (s *Session) restoreRecorder(p *plan.Plan) func(context.Context, *state.State, []plan.Step) {
	return func(ctx context.Context, seen *state.State, steps []plan.Step) {
		done := *p
		done.Steps = steps
		parts := document.RevertedBy(&done, cluster.Join(s.cfg, seen), s.Now())
		for i, part := range parts {
			parts[i].IsComplete = slices.ContainsFunc(steps, func(step plan.Step) bool {
				d := step.DataRestore
				replacesAllFiles := d.Inside == nil && (d.Replace || d.Gone)
				return d.Kind+"."+d.Name == part.ID && replacesAllFiles
			})
		}
		if len(parts) > 0 {
			_ = s.recorder(p)(ctx, seen, state.Owed{Reverted: parts}) // the end of the command tries again
		}
	}
}

// recordReverted has the swarm remember the restores that a recovery would undo, until a backup follows them. It goes by
// the backups that exist now, since a schedule may have added one after the plan was made.
func (s *Session) recordReverted(ctx context.Context, p *plan.Plan, result apply.Result) {
	restores := p.Rollback != nil || slices.ContainsFunc(p.Steps, plan.Step.RestoresData)
	if !restores || s.seen == nil || s.seen.Swarm == nil {
		return
	}
	parts := lists.Filter(document.RevertedBy(p, cluster.Join(s.cfg, s.seen), s.Now()), func(part state.RevertedPart) bool {
		return !slices.ContainsFunc(result.Backups, func(b state.Backup) bool { return b.Holds(part.ID) && b.TakenAt.After(p.PlannedAt) })
	})
	upToDate := s.promised().upToDate
	if !result.LacksData {
		upToDate = append(upToDate, p.CompletelyRestored()...)
	}
	s.promised().upToDate = lists.Filter(upToDate, func(id string) bool {
		return !slices.ContainsFunc(parts, func(part state.RevertedPart) bool { return part.ID == id })
	})
	if len(parts) == 0 {
		return
	}
	_ = s.recorder(p)(ctx, s.seen, state.Owed{Reverted: parts}) // the end of the command tries again
	isUnforeseen := func(part state.RevertedPart) bool { return part.OutdatedAt.After(p.PlannedAt) }
	if len(p.FollowingBackups()) == 0 && slices.ContainsFunc(parts, isUnforeseen) {
		s.addBackupTask("There is a newer backup than the plan has seen, so a recovery would undo this restore.")
	}
}
