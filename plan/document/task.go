package document

import (
	"strings"

	"github.com/requeen/requeen/internal/base/cmdline"
)

// TaskKind is the importance of a Task that a run leaves to the user.
type TaskKind string

// These are the kinds of tasks.
const (
	TaskMissing  TaskKind = "missing"  // Something was not restored, so the run fails.
	TaskRequired TaskKind = "required" // The run succeeds, but its result is incomplete or does not last without the task.
	TaskOptional TaskKind = "optional"
)

// Task is work that a run leaves to the user. The run lists its tasks at the end of its output.
type Task struct {
	Kind        TaskKind `json:"kind"`        // Kind is missing, required or optional.
	Instruction string   `json:"instruction"` // Instruction is the remedy without its commands.
	// Commands holds the commands to run, one per line and without placeholders.
	Commands string `json:"commands,omitempty"`
}

// AsTask returns a copy of the hazard with a Task of the given kind, whose instruction is the hazard's remedy. The
// commands are stored in the task, and appended to the remedy.
func (h Hazard) AsTask(kind TaskKind, commands ...string) Hazard {
	h.Task = Task{Kind: kind, Instruction: h.Remedy}
	if len(commands) > 0 {
		h.Task.Instruction = strings.TrimSuffix(h.Remedy, ".") + ":"
	}
	return h.WithCommands(commands...)
}

// WithCommands returns a copy of a hazard whose task has other commands.
func (h Hazard) WithCommands(commands ...string) Hazard {
	h.Task.Commands = strings.Join(commands, "\n")
	h.Remedy = strings.TrimSpace(h.Task.Instruction + " " + strings.Join(commands, " && "))
	return h
}

// AsRestoreTask is AsTask with the command of a restore. If the advisor refuses that restore, the task has no command,
// and its instruction gives the reason.
func (h Hazard) AsRestoreTask(kind TaskKind, advisor cmdline.Advisor, r cmdline.Restore) Hazard {
	if refusal := advisor.Refusal(r); refusal != "" {
		h.Remedy = strings.TrimSuffix(h.Remedy, ".") + ": " + refusal
		return h.AsTask(kind)
	}
	return h.AsTask(kind, r.String())
}

// Tasks returns the hazards that have a task of one of the given kinds, in the order of those kinds.
func Tasks(hazards []Hazard, kinds ...TaskKind) (tasks []Hazard) {
	for _, kind := range kinds {
		for _, h := range hazards {
			if h.Task.Kind == kind {
				tasks = append(tasks, h)
			}
		}
	}
	return tasks
}
