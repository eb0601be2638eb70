package view

import (
	"fmt"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/output/layout"
	"github.com/requeen/requeen/internal/report/status"
	"github.com/requeen/requeen/internal/rules/verdict"
	"github.com/requeen/requeen/internal/state"
)

// minListedApplications is how many applications "requeen status" lists if none needs attention.
const minListedApplications = 5

// statusApplicationTable returns the table of applications for "requeen status", with the worst state first.
func statusApplicationTable(r *status.Report, all bool) layout.Block {
	list := slices.Clone(r.Protection)
	slices.SortStableFunc(list, func(a, b verdict.Application) int { return applicationRank(a) - applicationRank(b) })
	urgent := lists.Count(list, func(a verdict.Application) bool { return a.IsAlarming() || a.Drills.HasFailed })
	shown := min(max(minListedApplications, urgent), defaultMaxTableRows)
	if all || len(list) <= shown+1 {
		shown = len(list)
	}
	table := layout.Table{Header: []string{"APPLICATION", "STATE", "LAST GOOD BACKUP", "LAST DRILL"}}
	for _, a := range list[:shown] {
		table.Rows = append(table.Rows, applicationRow(r, a, all))
	}
	summary := ""
	if all {
		table.Header = append(table.Header, "SIZE")
		summary = r.DrillSummary()
	} else if rest := list[shown:]; len(rest) > 0 {
		summary = fmt.Sprintf("and %d more: %s", len(rest), describeProtectionCounts(rest))
	}
	return layout.UntitledSection(table, layout.Paragraph{Text: summary})
}

func applicationRank(a verdict.Application) int {
	rank := slices.Index(verdict.States, a.State)
	if a.IsAlarming() || a.Drills.HasFailed {
		return rank
	}
	return rank + len(verdict.States)
}

func applicationRow(r *status.Report, a verdict.Application, all bool) layout.Row {
	backup, size := "-", "-"
	if !a.AsOf.IsZero() {
		backup = since(r, a.AsOf)
	}
	row := layout.Row{Cells: []string{a.Name, protectionStateLabel(a.State), backup, describeLastDrill(r, a.Drills)}}
	if a.IsAlarming() {
		row.Tone = layout.Danger
	}
	if !all {
		return row
	}
	if a.Bytes > 0 {
		size = words.Size(a.Bytes)
	}
	row.Cells = append(row.Cells, size)
	row.Details = []layout.Block{layout.Paragraph{Text: a.Reason}}
	if a.Drills.Result != "" {
		text := strings.TrimSuffix(a.Drills.Text(verdict.RelativeTimeFormatter(r.ObservedAt))+": "+a.Drills.Reason, ": ")
		row.Details = append(row.Details, sentence("drill of %s: %s", a.Name, text))
	}
	return row
}

func describeLastDrill(r *status.Report, d verdict.Drills) string {
	result := strings.ReplaceAll(d.Result, "_", " ")
	if d.Result == state.ProofPassed && d.Checked == "" {
		result = "only started"
	}
	return strings.TrimSpace(result + " " + since(r, d.At))
}
