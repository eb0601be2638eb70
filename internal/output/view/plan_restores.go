package view

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/output/layout"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/document"
)

// restores returns the diff of what comes from each backup.
func (v planView) restores() (sections layout.Document) {
	backupOf := func(s plan.Step) string {
		if s.Objects != nil {
			return s.Objects.Backup
		}
		return cmp.Or(s.DataRestore, &document.DataRestore{}).Backup
	}
	for _, steps := range words.Alike(v.Steps, backupOf) {
		heading := "Restored from backup " + backupOf(steps[0])
		if o := lists.Find(steps, func(s plan.Step) bool { return s.Origin != nil }).Origin; o != nil {
			heading += fmt.Sprintf(" (%s, %s ago)", words.Time(o.TakenAt), words.Span(v.PlannedAt.Sub(o.TakenAt)))
		}
		var diff layout.Diff
		isHarmless := func(s plan.Step) bool { return isSourceStep(s) && s.Risk != plan.Destructive }
		if harmless := lists.Filter(steps, isHarmless); len(harmless) > mostRows && !v.isVerbose {
			diff, steps = lists.Map(words.Alike(harmless, restoreCondition), manySources), slices.DeleteFunc(steps, isHarmless)
		}
		for _, step := range steps {
			diff = append(diff, restoredParts(step)...)
		}
		sections = append(sections, titled(heading, diff))
	}
	return sections
}

func restoredSource(step plan.Step) plannedSource {
	return plannedSource{application: cmp.Or(step.Origin.Application, sourceID(step)), kind: step.DataRestore.Kind}
}

// restoreCondition returns a clause if a step keeps the data that it finds in its place.
func restoreCondition(step plan.Step) string {
	if r := step.DataRestore; step.Kind == plan.RestoreVolume && !r.Replace && !r.Gone && step.Risk != plan.Destructive {
		return ", unless data are already there"
	}
	return ""
}

// manySources sums up steps that restore sources and replace nothing.
func manySources(steps []plan.Step) layout.Change {
	sources := lists.Map(steps, restoredSource)
	applications := lists.Set(lists.Map(sources, func(s plannedSource) string { return s.application }))
	var size int64
	var moves []string
	for _, step := range steps {
		if size += step.DataRestore.Bytes; step.Origin.Node != "" {
			moves = lists.AppendNew(moves, "from "+step.Origin.Node+" to "+step.Node)
		}
	}
	note := "of " + words.Few(applications, mostNames) + " (" + words.Size(size) + ")" + restoreCondition(steps[0])
	if len(moves) > 0 {
		note += "; data move " + words.List(moves)
	}
	return changeOf(layout.Add, kindCounts(sources), note)
}

// restoredParts returns the data, containers or objects that a step restores.
func restoredParts(step plan.Step) (diff layout.Diff) {
	action, where := layout.Add, "on "+words.Some(append([]string{step.Node}, step.With...))
	if step.Risk == plan.Destructive {
		action, where = layout.Update, "replaced "+where
	}
	switch r := step.DataRestore; {
	case step.Kind == plan.AwaitServices: // its objects are those of earlier steps
	case step.Objects != nil:
		for _, o := range step.Objects.Objects {
			c := changeOf(action, blockName(step.Objects.Kind, cmp.Or(o.As, o.Name)), "")
			if action == layout.Update {
				c.Note = "definition replaced"
			} else if o.As != "" {
				c.Note = "is " + o.Name + " in the backup"
			}
			diff = append(diff, c)
		}
	case r == nil:
	case step.RestoresSource():
		if place := cmp.Or(r.Volume, r.Path); !strings.Contains(r.Name, place) {
			where += " in " + place
		}
		if step.Origin != nil && step.Origin.Node != "" {
			where += ", from " + step.Origin.Node
		}
		return layout.Diff{changeOf(action, sourceID(step), where+" ("+words.Size(r.Bytes)+")"+restoreCondition(step))}
	case step.Kind == plan.RestoreFiles && len(r.Routes) == 0:
		return layout.Diff{changeOf(action, sourceID(step), words.List(words.Quoted(r.Paths))+" "+where)}
	case step.Kind == plan.RestoreContainers:
		containers := lists.Map(step.Containers, func(c document.ContainerWork) string { return c.Name })
		return layout.Diff{changeOf(action, words.Plural(len(containers), "container", "containers"), words.List(containers)+" "+where)}
	}
	return diff
}
