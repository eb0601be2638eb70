package view

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/output/layout"
	"github.com/requeen/requeen/internal/report/status"
	"github.com/requeen/requeen/plan/document"
)

// defaultMaxTableRows is how many sources or services a table lists, unless a flag asks for all.
const defaultMaxTableRows = 10

var sourceTableHeader = []string{"SOURCE", "NODE", "SIZE", "USED BY"}

// largestSources returns up to most sources, the largest in their original order, and a clause such as "and 3 more". It
// returns the whole list and "" if that would omit at most one.
func largestSources(list []document.UnprotectedSource, most int) (shown []document.UnprotectedSource, rest string) {
	return largestBy(list, most, func(s document.UnprotectedSource) int64 { return s.Bytes })
}

func largestBy[T any](list []T, most int, size func(T) int64) (shown []T, rest string) {
	if len(list) <= most+1 { // the clause would take the last one's line
		return list, ""
	}
	order := make([]int, len(list))
	for i := range order {
		order[i] = i
	}
	slices.SortStableFunc(order, func(a, b int) int { return cmp.Compare(size(list[b]), size(list[a])) })
	for _, i := range slices.Sorted(slices.Values(order[:most])) {
		shown = append(shown, list[i])
	}
	return shown, fmt.Sprintf("and %d more", len(list)-most)
}

// sourceRows returns a table row for each source, with the columns of sourceTableHeader.
func sourceRows(list []document.UnprotectedSource) (rows [][]string) {
	for _, s := range list {
		size := "-"
		if s.Bytes > 0 {
			size = words.Size(s.Bytes)
		}
		users := slices.Clone(s.Services)
		for _, name := range s.Containers {
			users = append(users, "container "+name)
		}
		rows = append(rows, []string{plain(s.Source), plain(s.Node), size, plain(dash(abbreviateNamesForCell(users)))})
	}
	return rows
}

// abbreviateNamesForCell lists up to three names for a table cell. Of more names, it lists two and counts the others.
func abbreviateNamesForCell(names []string) string {
	if len(names) > 3 {
		return words.Few(names, 2)
	}
	return strings.Join(names, ", ")
}

// writeOmittedRowsHint writes rest, which counts the rows that a table omits, with the flag that shows them. It writes
// nothing if rest is "".
func (s Screen) writeOmittedRowsHint(indent, rest, toSeeAll string) {
	if rest != "" {
		s.printf("%s%s (to see all: %s)\n", indent, rest, toSeeAll)
	}
}

// describeSourceCount returns the number of sources with their total size, as far as that is known.
func describeSourceCount(list []document.UnprotectedSource) string {
	text := words.Count(len(list), "source", "sources")
	switch bytes := status.TotalKnownBytes(list); {
	case bytes == 0:
		return text
	case slices.ContainsFunc(list, func(s document.UnprotectedSource) bool { return s.Bytes == 0 }):
		return text + ", at least " + words.Size(bytes)
	default:
		return text + ", " + words.Size(bytes)
	}
}

// WriteFirstBackupSources writes the sources that the first backup of a new configuration will contain. a is nil if they are not
// known.
func (s Screen) WriteFirstBackupSources(a *status.Applications) {
	if a == nil {
		s.paragraph("", "The applications' volumes, files and images could not be checked. requeen plan tries again.\n")
		return
	}
	switch {
	case len(a.Pending) > 0:
		s.paragraph("", fmt.Sprintf("Not backed up yet (%s). The first backup will include them:",
			describeSourceCount(a.Pending)))
		isImage := func(p document.UnprotectedSource) bool { return strings.HasPrefix(p.Source, "image.") }
		images := lists.Filter(a.Pending, isImage)
		data, _ := largestSources(slices.DeleteFunc(slices.Clone(a.Pending), isImage), defaultMaxTableRows)
		shownImages, _ := largestSources(images, max(0, defaultMaxTableRows-len(data)))
		s.indented("  ", sourceTable(slices.Concat(data, shownImages)))
		if rest := len(a.Pending) - len(data) - len(shownImages); rest > 0 {
			s.paragraph("  ", fmt.Sprintf("and %d more. To see all: requeen status -all", rest))
		}
		if bytes := status.TotalKnownBytes(images); bytes > 0 {
			s.paragraph("", fmt.Sprintf("The images need up to %s, and are stored only once. "+
				"A recovery needs no registry for them.",
				words.Size(bytes)))
		}
	case len(a.NotChecked) == 0:
		s.paragraph("", "The applications use no volume, bind mount or local image. "+
			"Backups will include any that are added later.")
	}
	if len(a.NotChecked) > 0 {
		s.paragraph("", fmt.Sprintf("Not checked: %s. The data on a host is not backed up until requeen can reach it.",
			words.Few(a.NotChecked, 8)))
	}
	s.printf("\n")
}

func sourceSection(title string, list []document.UnprotectedSource) layout.Block {
	return layout.Section{Title: title + " (" + describeSourceCount(list) + ")", Blocks: []layout.Block{sourceTable(list)}}
}

func sourceTable(list []document.UnprotectedSource) layout.Table {
	return tableOf(sourceTableHeader, sourceRows(list))
}
