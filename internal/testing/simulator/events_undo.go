package simulator

import (
	"regexp"
	"strings"
)

// undoEvents give a service the very data back that it had, also if it is away from their home.
var undoEvents = []event{
	{usage: "roll-back-and-undo SERVICE", isHarmful: true, requires: hasOneTask, run: func(r *Run, a arguments) {
		r.restoreAndUndo(a.service, "-restore=latest", "-only=application."+a.service.name)
	}},
	{usage: "restore-and-undo latest|first|noted source|database|application|swarm SERVICE", isHarmful: true, requires: hasOneTask,
		run: func(r *Run, a arguments) {
			flags := []string{"-restore=" + r.chooseBackup(a.words[0])}
			switch selector := a.words[1]; selector {
			case "source":
				flags = append(flags, "-only="+a.service.source())
			case "database", "application":
				flags = append(flags, "-only="+selector+"."+a.service.name)
			}
			r.restoreAndUndo(a.service, flags...)
		}},
	{usage: "restore-file-and-undo SERVICE TEXT", isHarmful: true, requires: hasOneTask, run: (*Run).restoreFileAndUndo},
	{usage: "apply-and-undo SERVICE TEXT", isHarmful: true, run: func(r *Run, a arguments) {
		r.typePrintedUndo(a.service, r.apply(a.words...))
	}},
	{usage: "finish-and-undo SERVICE", isHarmful: true, run: func(r *Run, a arguments) {
		result := r.apply()
		a.service.lastSeen = a.service.lastReplaced
		r.typePrintedUndo(a.service, result)
	}},
	{usage: "plan-listed-undo SERVICE", isInstant: true, run: (*Run).planListedUndo},
	{usage: "back-up-and-restore-copy SERVICE", isHarmful: true, requires: hasOneTask, run: func(r *Run, a arguments) {
		task := r.tasksOf(a.service)[0]
		r.backUp()
		r.returnTo(a.service, task.writes(), "-restore=latest", "-only="+a.service.source()+"@"+task.Host)
	}},
}

var undoCommand = regexp.MustCompile(`To undo the (?:rollback|restore):\s+requeen apply (.*)`)

var listedUndo = regexp.MustCompile(`(\d{8}T\d{6}Z-\w+).* undo, `)

// planListedUndo plans the restore of a service's source from the first undo that backup list shows.
func (r *Run) planListedUndo(a arguments) {
	match := listedUndo.FindStringSubmatch(r.requeen(Fault{}, "backup", "list").output())
	if match == nil {
		r.report(Unexpected, a.service, r.event, "no undo is listed")
		return
	}
	r.plan([]string{"-restore=" + match[1], "-only=" + a.service.source()})
}

// fileEditor is a backend whose tasks can change a file.
type fileEditor interface {
	Edit(t Task, name, content string) (former string)
}

// restoreFileAndUndo changes a file, and restores it together with the files in the event's other flags. The printed undo
// must bring the change back.
func (r *Run) restoreFileAndUndo(a arguments) {
	const changed = "changed"
	s, task, file := a.service, r.tasksOf(a.service)[0], r.inFirstBackup(a.service)[0]
	editor, canEdit := r.backend.(fileEditor)
	if !canEdit {
		r.report(Unexpected, s, r.event, "the backend can't change a file")
		return
	}
	original := editor.Edit(task, file, changed)
	restore := r.apply(append(a.words, "-only="+s.source(), "-files="+file)...)
	match := undoCommand.FindStringSubmatch(restore.output())
	if match == nil || editor.Edit(task, file, original) != original {
		r.report(Unexpected, s, r.event, "the restore has not replaced the file, or has printed no undo")
		return
	}
	r.expectSuccess(r.apply(strings.Fields(match[1])...))
	if editor.Edit(task, file, original) != changed {
		r.report(Unexpected, s, r.event, "the undo has not brought the changed file back")
	}
}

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
