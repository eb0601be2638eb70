package main

import (
	_ "embed" // the page
	"fmt"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"text/template"

	"github.com/requeen/requeen/internal/base/lists"
)

// figure is a row for users: the first of a section that begins with some words.
type figure struct {
	section, start string
	label          string // "" for the row's own
	isInReadme     bool   // it is of the way that the quick start takes
}

var figures = []figure{
	{sectionServerBackups, "first backup of a server with 20 applications, through ssh", "first backup of a server with 20 applications", true},
	{sectionServerBackups, "its next backup, 1 % changed, through ssh", "its next backup, 1 % changed", true},
	{sectionServerRecovery, "its recovery from an empty host, through ssh", "its recovery from an empty host", true},
	{sectionDistance, "plan", "", false},
	{sectionDistance, "unchanged backup", "", true},
	{sectionDistance, "restore of", "", false},
	{sectionRollback, "downtime in a rollback", "", false},
	{sectionRollback, "downtime in a distant rollback", "", true},
	{sectionLargeData, "first backup of 4 GB, in", "", false},
	{sectionLargeData, "first backup of 4 GB, by", "", false},
	{sectionLargeData, "recovery of 4 GB, in", "recovery of 4 GB from a bucket", false},
	{sectionLargeData, "recovery of 4 GB, by", "", false},
	{sectionHourly, "hourly run", "", false},
	{sectionManyNodes, "backup of", "", false},
	{sectionSlowLinks, "their recovery", "recovery of ten nodes with slow links", false},
	{sectionManyFiles, "pause in a backup", "pause in a backup of 200,000 files", true},
	{sectionQuorum, "recovery from the loss", "", true},
}

var databaseFigures = []figure{
	{sectionPostgreSQL, "first backup of", "", false},
	{sectionPostgreSQL, "its next backup, 20,000 rows appended", "next backup of 3 GB of PostgreSQL, 20,000 rows appended", true},
	{sectionPostgreSQL, "its next backup, 20,000 random updates", "", false},
	{sectionPostgreSQL, "storing the WAL", "storing the WAL of 20,000 random updates in it", true},
	{sectionPostgreSQL, "size of that WAL", "", false},
	{sectionPostgreSQL, "memory to store", "", false},
	{sectionPostgreSQL, "its restore", "", false},
}

var rebootFigures = []figure{{sectionReboot, "downtime of a database", "", false}}

//go:embed page.md.tmpl
var pageTemplate string

const (
	figuresHead = "| what | requeen | to compare |\n|---|---|---|\n"
	notMeasured = "(not measured)"
)

var readmeTable = regexp.MustCompile(regexp.QuoteMeta(figuresHead) + `(\|.*\n)*`)

// row returns the first row of a section that begins with some words, or an empty one.
func (r *Results) row(section, start string) Row {
	return lists.Find(lists.Find(r.Sections, func(s Section) bool { return s.Name == section }).Rows, func(row Row) bool { return strings.HasPrefix(row.What, start) })
}

// table returns some figures, each with its first comparison.
func (r *Results) table(list []figure) string {
	table := figuresHead
	for _, f := range list {
		row := r.row(f.section, f.start)
		label := lists.Find([]string{f.label, row.What, f.start}, func(text string) bool { return text != "" })
		if len(row.Ours.Values) == 1 {
			label += " (one round)"
		}
		table += fmt.Sprintf("| %s | %s | %s: %s |\n", label, row.Ours.rough(), row.Other.Label, row.Other.rough())
	}
	return table
}

// page returns docs/reference/performance.md.
func (r *Results) page() (string, error) {
	isShown := map[string]bool{} // by section
	row := func(section, start string) Row {
		isShown[section] = true
		return r.row(section, start)
	}
	table := func(list []figure) string {
		for _, f := range list {
			isShown[f.section] = true
		}
		return r.table(list)
	}
	values := template.FuncMap{
		"isMeasured": func(section string) bool { return !slices.Contains(r.missing(), section) },
		"overview":   func() string { return table(figures) },
		"databases":  func() string { return table(databaseFigures) },
		"reboots":    func() string { return table(rebootFigures) },
		"ours":       func(section, start string) string { return row(section, start).Ours.rough() },
		"other":      func(section, start string) string { return row(section, start).Other.rough() },
		"machine": func() string { // of the figures that precede it on the page
			shown := lists.Filter(r.Sections, func(s Section) bool { return isShown[s.Name] })
			machines := lists.Map(shown, func(s Section) string { return s.Machine.words() })
			return strings.Join(lists.SortedUnique(machines), ", or ")
		},
	}
	var page strings.Builder
	err := template.Must(template.New("page").Funcs(values).Parse(pageTemplate)).Execute(&page, nil)
	return page.String(), err
}

// withKeyFigures returns the README with its table rendered.
func (r *Results) withKeyFigures(readme string) string {
	shown := lists.Filter(slices.Concat(figures, databaseFigures), func(f figure) bool { return f.isInReadme })
	return readmeTable.ReplaceAllLiteralString(readme, r.table(shown))
}

func (r *Results) saveReadme(file string) error {
	readme, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	return os.WriteFile(file, []byte(r.withKeyFigures(string(readme))), 0o644)
}

// rough returns a series' median with its unit, and the two digits that three rounds support.
func (s Series) rough() string {
	if len(s.Values) == 0 {
		return notMeasured
	}
	median, unit := spreadOf(s.Values).Median, " "+s.Unit
	switch {
	case s.Unit == "requests":
		unit = ""
	case s.Unit == "bytes" && median >= 1e9:
		median, unit = median/1e9, " GB"
	case s.Unit == "bytes":
		median, unit = median/1e6, " MB"
	}
	twoDigits, _ := strconv.ParseFloat(strconv.FormatFloat(median, 'e', 1, 64), 64)
	return strconv.FormatFloat(twoDigits, 'f', -1, 64) + unit
}
