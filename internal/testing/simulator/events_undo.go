package simulator

import (
	"regexp"
	"strings"
)

// undoEvents give a service the very data back that it had, also if it is away from their home.
var undoEvents = []event{
	{usage: "roll-back-and-undo SERVICE", isHarmful: true, requires: hasOneTask, run: (*Run).rollBackAndUndo},
	{usage: "back-up-and-restore-copy SERVICE", isHarmful: true, requires: hasOneTask, run: func(r *Run, a arguments) {
		task := r.tasksOf(a.service)[0]
		r.backUp()
		r.returnTo(task, "-restore=latest", "-only="+a.service.source()+"@"+task.Host)
	}},
}

var undoCommand = regexp.MustCompile(`To undo the rollback:\s+requeen apply (.*)`)

// rollBackAndUndo rolls an application back, and types the undo that the rollback prints.
func (r *Run) rollBackAndUndo(a arguments) {
	task := r.tasksOf(a.service)[0]
	match := undoCommand.FindStringSubmatch(r.apply("-restore=latest", "-only=application."+a.service.name).output())
	if match == nil {
		r.report(Unexpected, a.service, r.event, "the rollback has printed no undo")
		return
	}
	r.returnTo(task, strings.Fields(match[1])...)
}

// returnTo runs a restore after which a service must have the writes that an earlier task saw, and no others.
func (r *Run) returnTo(earlier Task, flags ...string) {
	r.settle()
	s, writes := r.service(earlier.Service), earlier.writes()
	s.acknowledged = writes
	r.expectSuccess(r.apply(flags...))
	s.acknowledged, s.backedUp, s.discarded = writes, writes, without(r.storedWrites(), writes)
	if problem := r.dataProblem(s); problem != "" {
		r.report(Unexpected, s, r.event, problem)
	}
}
