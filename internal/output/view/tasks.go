package view

import (
	"fmt"
	"strings"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/output/layout"
	"github.com/requeen/requeen/plan/document"
)

// WriteMoveOutcome writes the result of a move.
func (s Screen) WriteMoveOutcome(text string) {
	s.printf("\n")
	s.writeDocument(layout.Paragraph{Text: plain(text), Tone: layout.Good})
}

// WriteTasksLeftToUser writes the work that a command leaves to the user. Optional tasks come first, so that every command below
// "Left to do" is required.
func (s Screen) WriteTasksLeftToUser(hazards []document.Hazard) {
	s.writeUserTaskList("Optional:", document.Tasks(hazards, document.TaskOptional))
	s.writeUserTaskList("Left to do:", document.Tasks(hazards, document.TaskMissing, document.TaskRequired))
}

// writeUserTaskList writes a list of tasks under a heading. Hazards with the same remedy share one entry.
func (s Screen) writeUserTaskList(heading string, hazards []document.Hazard) {
	if len(hazards) > 0 {
		s.printf("\n%s\n", s.paint(bold, heading))
	}
	for i, group := range words.GroupBy(hazards, func(h document.Hazard) string { return h.Remedy }) {
		task, mark := group[0].Task, fmt.Sprintf("%d.", i+1)
		if task.Kind == document.TaskOptional {
			mark = "-"
		}
		causes := lists.Map(group, func(h document.Hazard) string { return h.Text })
		row := layout.Row{Cells: []string{mark, strings.TrimSpace(strings.Join(append(causes, task.Instruction), " "))}}
		for command := range strings.Lines(task.Commands) {
			row.Details = append(row.Details, layout.Code(s.Invocation.WithGlobalFlags(strings.TrimSpace(command))))
		}
		s.writeDocument(layout.Table{Rows: []layout.Row{row}})
	}
}
