package document

import "strings"

// TaskKind says how much a task matters.
type TaskKind string

// The kinds of tasks.
const (
	TaskMissing  TaskKind = "missing"  // a part is not back, so the run fails
	TaskRequired TaskKind = "required" // the run succeeds, but its result is incomplete or does not last without the task
	TaskOptional TaskKind = "optional"
)

// Task is work that a run leaves to the user. The run's last lines list it.
type Task struct {
	Kind        TaskKind `json:"kind"`               // missing, required or optional
	Instruction string   `json:"instruction"`        // the remedy without its commands
	Commands    string   `json:"commands,omitempty"` // one on each line, without placeholders
}

// AsTask returns the hazard with its remedy as the instruction of a task. The remedy then ends with the commands.
func (h Hazard) AsTask(kind TaskKind, commands ...string) Hazard {
	h.Task = Task{Kind: kind, Instruction: h.Remedy, Commands: strings.Join(commands, "\n")}
	if len(commands) > 0 {
		h.Task.Instruction = strings.TrimSuffix(h.Remedy, ".") + ":"
	}
	h.Remedy = strings.TrimSpace(h.Task.Instruction + " " + strings.Join(commands, " && "))
	return h
}

// Tasks returns the hazards that are tasks of the given kinds, in the order of those kinds.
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
