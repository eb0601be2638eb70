package view

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/output/layout"
	"github.com/requeen/requeen/plan/document"
)

// restoreSections returns a section for each backup that the plan restores from, with a diff of the restored items.
func (v planView) restoreSections() (sections layout.Document) {
	backupOf := func(s document.Step) string {
		if s.Objects != nil {
			return s.Objects.Backup
		}
		if s.DataRestore != nil {
			return s.DataRestore.Backup
		}
		return ""
	}
	for _, steps := range words.GroupBy(v.Steps, backupOf) {
		heading := "Restored from backup " + backupOf(steps[0])
		replaysWAL := func(s document.Step) bool { return len(s.Replays()) > 0 } // Its origin is as new as that WAL.
		if o := lists.Find(steps, func(s document.Step) bool { return s.Origin != nil && !replaysWAL(s) }).Origin; o != nil {
			heading += fmt.Sprintf(" (%s, %s ago)", words.Time(o.TakenAt), words.Span(v.PlannedAt.Sub(o.TakenAt)))
		}
		if slices.ContainsFunc(steps, replaysWAL) {
			heading += " and stored WAL"
		}
		var diff layout.Diff
		isHarmless := func(s document.Step) bool { return restoresNonDumpSource(s) && s.Risk != document.Destructive }
		if harmless := lists.Filter(steps, isHarmless); len(harmless) > defaultMaxTableRows && !v.isVerbose {
			diff = lists.Map(words.GroupBy(harmless, keepsExistingDataClause), restoredSourcesSummary)
			steps = slices.DeleteFunc(steps, isHarmless)
		}
		for _, step := range steps {
			diff = append(diff, restoredItemsDiff(step)...)
		}
		sections = append(sections, titled(heading, diff))
	}
	return sections
}

func restoredSource(step document.Step) plannedSource {
	return plannedSource{application: cmp.Or(step.Origin.Application, sourceID(step)), kind: step.DataRestore.Kind}
}

// keepsExistingDataClause returns a clause to append if a restore step keeps any data that is already at its target, or "".
func keepsExistingDataClause(step document.Step) string {
	r := step.DataRestore
	isHarmlessRestore := step.Kind == document.RestoreVolume && step.Risk != document.Destructive
	if isHarmlessRestore && !r.Replace && !r.Gone {
		return ", unless the target already has data"
	}
	return ""
}

// restoredSourcesSummary combines steps that restore sources without replacing anything into one diff entry.
func restoredSourcesSummary(steps []document.Step) layout.Change {
	sources := lists.Map(steps, restoredSource)
	applications := lists.SortedUnique(lists.Map(sources, func(s plannedSource) string { return s.application }))
	var size int64
	var moves []string
	for _, step := range steps {
		size += step.DataRestore.Bytes
		if step.Origin.Node != "" {
			moves = lists.AppendIfAbsent(moves, "from "+step.Origin.Node+" to "+step.Node)
		}
	}
	note := "of " + words.Few(applications, maxListedNames) + " (" + words.Size(size) + ")" + keepsExistingDataClause(steps[0])
	if len(moves) > 0 {
		note += "; the data moves " + words.List(moves)
	}
	return changeOf(layout.Add, describeSourceKindCounts(sources), note)
}

// restoredItemsDiff returns the diff entries for the data, containers or swarm objects that a step restores.
func restoredItemsDiff(step document.Step) (diff layout.Diff) {
	action, where := layout.Add, "on "+words.Some(append([]string{step.Node}, step.With...))
	if step.Risk == document.Destructive {
		action, where = layout.Update, "replaced "+where
	}
	switch r := step.DataRestore; {
	case step.Kind == document.AwaitServices: // its objects are those of earlier steps
	case step.Objects != nil:
		for _, o := range step.Objects.Objects {
			c := changeOf(action, kindWithQuotedName(step.Objects.Kind, cmp.Or(o.As, o.Name)), "")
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
		return layout.Diff{changeOf(action, sourceID(step), where+" ("+words.Size(r.Bytes)+")"+keepsExistingDataClause(step))}
	case step.Kind == document.RestoreFiles && len(r.Routes) == 0:
		return layout.Diff{changeOf(action, sourceID(step), words.List(words.Quoted(r.Paths))+" "+where)}
	case step.Kind == document.RestoreContainers:
		containers := lists.Map(step.Containers, func(c document.ContainerWork) string { return c.Name })
		subject := words.Plural(len(containers), "container", "containers")
		return layout.Diff{changeOf(action, subject, words.List(containers)+" "+where)}
	}
	return diff
}
