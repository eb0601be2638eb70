package view

import (
	"fmt"
	"slices"
	"strconv"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/output/layout"
	"github.com/requeen/requeen/plan/document"
)

// maintenanceAction returns the action of a step that only a maintenance has, or has in that sense. It returns "" for
// any other step.
func maintenanceAction(step document.Step) string {
	if !step.Maintains() {
		return ""
	}
	switch step.Kind {
	case document.Preflight:
		if step.Command != "" {
			return "check the host, and run maintenance.prepare"
		}
		return "check the host"
	case document.EnterMaintenance:
		return "check the swarm, and record the node's state"
	case document.Install:
		return "install Docker " + step.Maintenance.EngineVersion
	case document.Reboot:
		return "reboot the host"
	case document.Start:
		return "wait for Docker"
	case document.CheckMounts:
		return "wait for the mounts"
	case document.LeaveMaintenance:
		return "record that the node is done"
	}
	return ""
}

// addMaintenanceChange adds a step's reboot or new Docker version to the diff entry of its node.
func addMaintenanceChange(c *layout.Change, step document.Step) {
	switch work := step.Maintenance; {
	case step.Kind == document.Reboot:
		c.Note = "is rebooted"
	case step.Kind == document.Install && work.OldEngineVersion != work.EngineVersion:
		c.Attributes = append(c.Attributes, layout.Attribute{
			Name: "engine_version", Old: strconv.Quote(work.OldEngineVersion), New: strconv.Quote(work.EngineVersion),
		})
	}
}

// foldedMaintenance returns the rows for a plan's maintenance steps, each as a group of steps. Nodes that go through the
// same sequence share their rows, even if their services differ.
func foldedMaintenance(steps []document.Step) (rows [][]document.Step) {
	isPreflight := func(s document.Step) bool { return s.Kind == document.Preflight }
	rows = words.GroupBy(lists.Filter(steps, isPreflight), func(s document.Step) string { return s.Command })
	steps = lists.Filter(steps, func(s document.Step) bool { return s.Maintains() && !isPreflight(s) })
	rowsByNode := lists.Map(words.GroupBy(steps, document.Step.Where), mergeConstraintSteps)
	for _, similar := range words.GroupBy(rowsByNode, maintenanceSequence) {
		for i := range similar[0] {
			var row []document.Step
			for _, ofNode := range similar {
				row = append(row, ofNode[i]...)
			}
			row[0] = withAllServices(row)
			rows = append(rows, row)
		}
	}
	return rows
}

// mergeConstraintSteps returns the rows of one node: one for all its constraints, and one for each other step.
func mergeConstraintSteps(steps []document.Step) (rows [][]document.Step) {
	for i, step := range steps {
		if i > 0 && step.Tie != nil && steps[i-1].Tie != nil {
			rows[len(rows)-1] = append(rows[len(rows)-1], step)
		} else {
			rows = append(rows, []document.Step{step})
		}
	}
	return rows
}

// maintenanceSequence returns a key that is equal for nodes whose rows differ only in their services.
func maintenanceSequence(rows [][]document.Step) (key string) {
	for _, row := range rows {
		key += fmt.Sprintln(row[0].Kind, row[0].Risk, row[0].Change)
	}
	return key
}

// withAllServices returns a copy of a row's first step that names the services and containers of all its steps.
func withAllServices(row []document.Step) document.Step {
	first := row[0]
	var wait document.ServiceWait
	for _, step := range row {
		if step.Tie != nil {
			wait.Services = lists.AppendIfAbsent(wait.Services, step.Tie.Service)
		} else if step.Await != nil {
			wait.Services = lists.AppendIfAbsent(wait.Services, step.Await.Services...)
			wait.Containers = slices.Concat(wait.Containers, step.Await.Containers)
		}
	}
	if first.Tie != nil {
		first.Tie = &document.Tie{Service: words.Few(wait.Services, maxUngroupedSimilarSteps), Home: first.Tie.Home}
	} else if first.Await != nil {
		first.Await = &wait
	}
	return first
}
