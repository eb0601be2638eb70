package view

import (
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/plan/document"
)

// postPlanStepKind is the kind of a postPlanStep, which the plan's table shows where other steps have their document.Kind.
type postPlanStepKind string

const (
	postPlanBackup   postPlanStepKind = "backup"
	postPlanSchedule postPlanStepKind = "schedule"
)

// postPlanStep is a backup or the installation of schedules, which the same apply plans and runs after the plan's own
// steps. It continues their numbers on screen, but is not a step in the plan file.
type postPlanStep struct {
	stepTitle
	number           int
	kind             postPlanStepKind
	backupBlockNames []string // the names of the backup blocks that the step makes or schedules
	details          []string
}

// postPlanSteps returns the backups and the installation of schedules that apply runs after the plan's own steps.
func postPlanSteps(p *document.Plan) (steps []postPlanStep) {
	if len(p.Steps) == 0 {
		return nil // apply runs nothing for a plan without steps
	}
	byApplications := func(b document.FollowingBackup) string { return strings.Join(b.Only, ",") }
	for _, group := range words.GroupBy(p.FollowingBackups(), byApplications) {
		steps = append(steps, postPlanBackupStep(p, group))
	}
	if len(steps) > 0 && len(p.BackupStops) > 0 {
		subject := words.Plural(len(steps), "This backup stops ", "These backups stop ")
		last := &steps[len(steps)-1]
		last.details = append(last.details, subject+words.Some(p.BackupStops)+" while the data is read.")
	}
	if len(p.LaterSchedules) > 0 {
		steps = append(steps, postPlanScheduleStep(p))
	}
	for i := range steps {
		steps[i].number = len(p.Steps) + i + 1
	}
	return steps
}

// postPlanBackupStep returns the postPlanStep for backups that one run makes together. backups must not be empty.
func postPlanBackupStep(p *document.Plan, backups []document.FollowingBackup) postPlanStep {
	s := postPlanStep{
		kind:             postPlanBackup,
		backupBlockNames: lists.Map(backups, func(b document.FollowingBackup) string { return b.Block }),
	}
	s.nodes, s.action = "-", "make "+describeBackupBlocks(s.backupBlockNames)
	if only := backups[0].Only; len(only) > 0 {
		s.action = "back up " + words.Some(only)
	}
	if followsRestore := !slices.Contains(p.FirstBackups, backups[0].Block); followsRestore {
		s.details = []string{"This makes the restored state the latest one, which a recovery uses."}
	}
	return s
}

// postPlanScheduleStep returns the postPlanStep that installs the schedules after the plan's own steps.
func postPlanScheduleStep(p *document.Plan) postPlanStep {
	s := postPlanStep{kind: postPlanSchedule}
	var nodes []string
	for _, l := range p.LaterSchedules {
		s.backupBlockNames = append(s.backupBlockNames, l.Backup)
		s.details = append(s.details, l.Text)
		nodes = lists.AppendIfAbsent(nodes, l.Node)
	}
	s.nodes, s.action = abbreviateNamesForCell(nodes), "schedule "+describeBackupBlocks(s.backupBlockNames)
	if p.Request != nil && p.Request.NoLock {
		s.action = "check the schedule of " + describeBackupBlocks(s.backupBlockNames)
	}
	return s
}

// describeBackupBlocks returns the names of backup blocks with their kind, as in `backups "a" and "b"`.
func describeBackupBlocks(names []string) string {
	return words.Plural(len(names), "backup ", "backups ") + words.List(words.Quoted(names))
}
