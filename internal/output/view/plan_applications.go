package view

import (
	"cmp"
	"slices"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/output/layout"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
)

// maxApplicationRows is how many applications get a table row in a short plan, and maxListedNames how many others are named
// below the table.
const maxApplicationRows, maxListedNames = 5, 30

// plannedSource is a source that a plan reads or restores.
type plannedSource struct {
	application, kind string
	nodes             []string
	bytes             int64
	isUnmeasured      bool
}

// discoveredSourcesTable returns a table of the discovered sources that a step backs up. If there are many, it groups them by
// application.
func (v planView) discoveredSourcesTable(step document.Step) layout.Block {
	if step.Kind != document.ArchiveData || step.Data == nil {
		return nil
	}
	found := lists.Filter(step.Data.Sources, func(d document.DataSource) bool { return d.Found && d.LeftOut == "" })
	if len(found) > maxApplicationRows+1 && !v.isVerbose {
		return largestApplicationsTable(lists.Map(found, func(d document.DataSource) plannedSource {
			return plannedSource{
				application: cmp.Or(d.Application, d.ID()), kind: d.Kind, nodes: []string{d.Node},
				bytes: d.Bytes, isUnmeasured: d.Bytes == 0,
			}
		}))
	}
	return sourceTable(lists.Map(found, func(d document.DataSource) document.UnprotectedSource {
		return document.UnprotectedSource{
			Source: d.ID(), Node: d.Node, Bytes: d.Bytes, Services: d.Services, Containers: d.Containers,
		}
	}))
}

// idleVolumesParagraph names the volumes that a step backs up although nothing mounts them, the largest first.
func idleVolumesParagraph(step document.Step) layout.Block {
	if step.Kind != document.ArchiveData || step.Data == nil {
		return nil
	}
	idle := lists.Filter(step.Data.Sources, func(d document.DataSource) bool {
		return d.Unused && d.Kind == state.DataVolume && d.LeftOut == ""
	})
	if len(idle) == 0 {
		return nil
	}
	slices.SortStableFunc(idle, func(a, b document.DataSource) int { return cmp.Compare(b.Bytes, a.Bytes) })
	names := lists.Map(idle, func(d document.DataSource) string {
		if d.Bytes == 0 {
			return plain(d.ID())
		}
		return plain(d.ID()) + " (" + words.Size(d.Bytes) + ")"
	})
	return layout.Paragraph{Text: "Nothing mounts " + words.Few(names, maxListedNames) +
		". To leave a volume out, add it to exclude in the applications block."}
}

// largestApplicationsTable returns a row for each of the largest applications, and the names of the others.
func largestApplicationsTable(sources []plannedSource) layout.Block {
	name := func(own []plannedSource) string { return own[0].application }
	size := func(own []plannedSource) (sum int64) {
		for _, source := range own {
			sum += source.bytes
		}
		return sum
	}
	all := words.GroupBy(sources, func(source plannedSource) string { return source.application })
	slices.SortFunc(all, func(a, b []plannedSource) int { return cmp.Compare(name(a), name(b)) })
	shown, _ := largestBy(all, maxApplicationRows, size)
	table := layout.Table{Header: []string{"APPLICATION", "NODE", "SIZE", "DATA"}}
	for _, own := range shown {
		var nodes []string
		for _, source := range own {
			nodes = lists.AppendIfAbsent(nodes, source.nodes...)
		}
		bytes := words.Size(size(own))
		if size(own) == 0 {
			bytes = "-"
		} else if slices.ContainsFunc(own, func(source plannedSource) bool { return source.isUnmeasured }) {
			bytes = "over " + bytes
		}
		table.Rows = append(table.Rows,
			layout.Row{Cells: []string{name(own), abbreviateNamesForCell(nodes), bytes, describeSourceKindCounts(own)}})
	}
	shownNames := lists.Map(shown, name)
	others := lists.Filter(lists.Map(all, name), func(n string) bool { return !slices.Contains(shownNames, n) })
	if len(others) > 0 {
		return layout.UntitledSection(table,
			layout.Paragraph{Text: "also " + words.Few(others, maxListedNames) + " (each source: -verbose)"})
	}
	return table
}

// describeSourceKindCounts counts sources by kind, as in "3 volumes and 1 image".
func describeSourceKindCounts(sources []plannedSource) string {
	var parts []string
	for _, kind := range []struct{ name, many string }{
		{state.DataVolume, "volumes"}, {state.DataDirectory, "directories"},
		{state.DataDatabase, "databases"}, {state.DataImage, "images"},
	} {
		n := lists.Count(sources, func(source plannedSource) bool { return source.kind == kind.name })
		parts = append(parts, countIfAny(n, kind.name, kind.many)...)
	}
	return words.List(parts)
}
