package view

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan"
)

// How many applications have a row in a short plan, and how many others are named below the table.
const mostApplications, mostNames = 5, 30

// plannedSource is a source that a plan reads or restores.
type plannedSource struct {
	application, kind string
	nodes             []string
	bytes             int64
	isUnmeasured      bool
}

// isSourceStep reports whether a short plan can count a step under its application. A dump always has an entry of
// its own, because a command reads it.
func isSourceStep(step plan.Step) bool {
	return step.Origin != nil && step.DataRestore != nil && step.DataRestore.Dump == nil
}

func sourceID(step plan.Step) string { return step.DataRestore.Kind + "." + step.DataRestore.Name }

// restoredApplications writes many steps that restore sources as one entry.
func (s Screen) restoredApplications(p *plan.Plan, group []plan.Step) {
	var backups []string
	sources := lists.Map(group, func(step plan.Step) plannedSource {
		r := step.DataRestore
		backups = lists.AppendNew(backups, fmt.Sprintf("%s (%s old)", r.Backup, words.Span(p.PlannedAt.Sub(step.Origin.TakenAt))))
		return plannedSource{application: cmp.Or(step.Origin.Application, sourceID(step)), kind: r.Kind,
			nodes: append([]string{step.Node}, step.With...), bytes: r.Bytes}
	})
	s.entry(group, "restore "+kindCounts(sources), group[0].Risk, "From "+words.Plural(len(backups), "backup ", "backups ")+words.List(backups)+".")
	s.applicationTable(sources)
	s.remarks(group, func(step plan.Step) string {
		if step.Origin.Node == "" {
			return ""
		}
		return "From " + step.Origin.Node + " to " + step.Node + "."
	})
	// The first sentence of a reason names the source. The others may say anything.
	s.remarks(group, func(step plan.Step) string {
		_, rest, _ := strings.Cut(step.Reason, ". ")
		return rest
	})
}

// remarks writes each remark about steps that restore sources once, with those sources or their number.
func (s Screen) remarks(group []plan.Step, remark func(plan.Step) string) {
	remarked := lists.Filter(group, func(step plan.Step) bool { return remark(step) != "" })
	for _, alike := range words.Alike(remarked, remark) {
		who := words.List(lists.Map(alike, sourceID))
		if len(alike) > fewSteps {
			who = words.Count(len(alike), "source", "sources")
		}
		s.hanging("      ", who+": "+remark(alike[0]))
	}
}

// readApplications writes the found sources that a step reads, by application.
func (s Screen) readApplications(step plan.Step) {
	var sources []plannedSource
	for _, d := range step.Data.Sources {
		if d.Found && d.LeftOut == "" {
			sources = append(sources, plannedSource{application: cmp.Or(d.Application, d.ID()), kind: d.Kind, nodes: []string{d.Node}, bytes: d.Bytes, isUnmeasured: d.Bytes == 0})
		}
	}
	s.applicationTable(sources)
}

// applicationTable writes a row for each of the largest applications, and the names of the others.
func (s Screen) applicationTable(sources []plannedSource) {
	name := func(own []plannedSource) string { return own[0].application }
	size := func(own []plannedSource) (sum int64) {
		for _, source := range own {
			sum += source.bytes
		}
		return sum
	}
	all := words.Alike(sources, func(source plannedSource) string { return source.application })
	slices.SortFunc(all, func(a, b []plannedSource) int { return cmp.Compare(name(a), name(b)) })
	shown, _ := largestBy(all, mostApplications, size)
	rows := [][]string{{"APPLICATION", "NODE", "SIZE", "DATA"}}
	for _, own := range shown {
		var nodes []string
		for _, source := range own {
			nodes = lists.AppendNew(nodes, source.nodes...)
		}
		bytes := words.Size(size(own))
		if size(own) == 0 {
			bytes = "-"
		} else if slices.ContainsFunc(own, func(source plannedSource) bool { return source.isUnmeasured }) {
			bytes = "over " + bytes
		}
		rows = append(rows, []string{plain(name(own)), plain(someOf(nodes)), bytes, kindCounts(own)})
	}
	s.fittedTable("      ", rows)
	shownNames := lists.Map(shown, name)
	others := lists.Filter(lists.Map(all, name), func(n string) bool { return !slices.Contains(shownNames, n) })
	if len(others) > 0 {
		s.paragraph("      ", plain("also "+words.Few(others, mostNames)+" (each source: -verbose)"))
	}
}

// kindCounts returns "3 volumes and 1 image".
func kindCounts(sources []plannedSource) string {
	var parts []string
	for _, kind := range []struct{ name, many string }{
		{state.DataVolume, "volumes"}, {state.DataDirectory, "directories"}, {state.DataDatabase, "databases"}, {state.DataImage, "images"},
	} {
		parts = append(parts, countIfAny(lists.Count(sources, func(source plannedSource) bool { return source.kind == kind.name }), kind.name, kind.many)...)
	}
	return words.List(parts)
}
