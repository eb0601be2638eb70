package view

import (
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/document"
)

// laterKind is the kind of a laterStep, which the plan's table shows where other steps have their plan.Kind.
type laterKind string

const (
	laterBackup   laterKind = "backup"
	laterSchedule laterKind = "schedule"
)

// laterStep is a backup or the installation of schedules, which the same apply plans and runs after the plan's own
// steps. It continues their numbers on screen, but is not a step in the plan file.
type laterStep struct {
	stepTitle
	number  int
	kind    laterKind
	blocks  []string // the names of the backup blocks that the step makes or schedules
	details []string
}

// laterSteps returns the backups and the installation of schedules that apply runs after the plan's own steps.
func laterSteps(p *plan.Plan) (steps []laterStep) {
	if len(p.Steps) == 0 {
		return nil // apply runs nothing for a plan without steps
	}
	byApplications := func(b document.FollowingBackup) string { return strings.Join(b.Only, ",") }
	for _, group := range words.GroupBy(p.FollowingBackups(), byApplications) {
		steps = append(steps, laterBackupStep(p, group))
	}
	if len(steps) > 0 && len(p.BackupStops) > 0 {
		subject := words.Plural(len(steps), "This backup stops ", "These backups stop ")
		last := &steps[len(steps)-1]
		last.details = append(last.details, subject+words.Some(p.BackupStops)+" while the data is read.")
	}
	if len(p.LaterSchedules) > 0 {
		steps = append(steps, laterScheduleStep(p))
	}
	for i := range steps {
		steps[i].number = len(p.Steps) + i + 1
	}
	return steps
}

// laterBackupStep returns the laterStep for backups that one run makes together. backups must not be empty.
func laterBackupStep(p *plan.Plan, backups []document.FollowingBackup) laterStep {
	s := laterStep{kind: laterBackup, blocks: lists.Map(backups, func(b document.FollowingBackup) string { return b.Block })}
	s.nodes, s.action = "-", "make "+describeBackupBlocks(s.blocks)
	if only := backups[0].Only; len(only) > 0 {
		s.action = "back up " + words.Some(only)
	}
	if followsRestore := !slices.Contains(p.FirstBackups, backups[0].Block); followsRestore {
		s.details = []string{"This makes the restored state the latest one, which a recovery uses."}
	}
	return s
}

// laterScheduleStep returns the laterStep that installs the schedules after the plan's own steps.
func laterScheduleStep(p *plan.Plan) laterStep {
	s := laterStep{kind: laterSchedule}
	var nodes []string
	for _, l := range p.LaterSchedules {
		s.blocks = append(s.blocks, l.Backup)
		s.details = append(s.details, l.Text)
		nodes = lists.AppendNew(nodes, l.Node)
	}
	s.nodes, s.action = someOf(nodes), "schedule "+describeBackupBlocks(s.blocks)
	if p.Request != nil && p.Request.NoLock {
		s.action = "check the schedule of " + describeBackupBlocks(s.blocks)
	}
	return s
}

// describeBackupBlocks returns the names of backup blocks with their kind, as in `backups "a" and "b"`.
func describeBackupBlocks(names []string) string {
	return words.Plural(len(names), "backup ", "backups ") + words.List(words.Quoted(names))
}
