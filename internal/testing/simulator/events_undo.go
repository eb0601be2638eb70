package simulator

import (
	"regexp"
	"strings"

	"github.com/requeen/requeen/plan/document"
)

// undoEvents give a service the very data back that it had, also if it is away from their home.
var undoEvents = []event{
	{usage: "roll-back-and-undo SERVICE", isHarmful: true, requires: hasOneTask, run: func(r *Run, a arguments) {
		r.restoreAndUndo(a.service, "-restore=latest", "-only=application."+a.service.name)
	}},
	{usage: "restore-and-undo latest|first|noted source|database|application SERVICE", isHarmful: true, requires: hasOneTask,
		run: func(r *Run, a arguments) {
			part := a.words[1] + "." + a.service.name
			if a.words[1] == "source" {
				part = a.service.source()
			}
			r.restoreAndUndo(a.service, "-restore="+r.chooseBackup(a.words[0]), "-only="+part)
		}},
	{usage: "apply-and-undo SERVICE TEXT", isHarmful: true, run: func(r *Run, a arguments) {
		r.typePrintedUndo(a.service, r.apply(a.words...))
	}},
	{usage: "back-up-and-restore-copy SERVICE", isHarmful: true, requires: hasOneTask, run: func(r *Run, a arguments) {
		task := r.tasksOf(a.service)[0]
		r.backUp()
		r.returnTo(a.service, task.writes(), "-restore=latest", "-only="+a.service.source()+"@"+task.Host)
	}},
}

var undoCommand = regexp.MustCompile(`To undo the (?:rollback|restore):\s+requeen apply (.*)`)

// restoreAndUndo runs a restore, and types the undo that it prints.
func (r *Run) restoreAndUndo(s *service, flags ...string) {
	s.lastSeen = r.tasksOf(s)[0].writes()
	r.typePrintedUndo(s, r.apply(flags...))
}

// typePrintedUndo types the undo in the output of a restore. It must bring back what the service had when it stopped,
// which includes the write that a task makes while it is being stopped.
func (r *Run) typePrintedUndo(s *service, restore Result) {
	match := undoCommand.FindStringSubmatch(restore.output())
	if match == nil {
		r.report(Unexpected, s, r.event, "the restore has printed no undo")
		return
	}
	r.returnTo(s, s.lastSeen, strings.Fields(match[1])...)
}

// returnTo runs a restore after which a service must have some writes, and no others.
func (r *Run) returnTo(s *service, writes []string, flags ...string) {
	r.settle()
	s.acknowledged = writes
	r.expectSuccess(r.apply(flags...))
	s.acknowledged, s.backedUp, s.discarded = writes, writes, without(r.storedWrites(), writes)
	if problem := r.dataProblem(s); problem != "" {
		r.report(Unexpected, s, r.event, problem)
	}
}

// sparingUndo returns the fault for a plan's run. The event fail-backup is about the backups that follow a restore.
func sparingUndo(fault Fault, p *document.Plan) Fault {
	if fault == failedBackup && p.MakesUndo() {
		fault.Nth++
	}
	return fault
}
