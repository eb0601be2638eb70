package view

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/output/layout"
	"github.com/requeen/requeen/internal/report/status"
	"github.com/requeen/requeen/schema"
)

// maxListedNodes is the number of nodes above which healthy workers are counted instead of listed.
const maxListedNodes = 12

// statusNodeTable returns the table of nodes for "requeen status". It returns nil if no node has a problem, unless all is
// true.
func statusNodeTable(r *status.Report, all bool) layout.Block {
	isOfNode := func(f status.Finding) bool {
		return f.Node != "" && f.Severity != status.Note && f.Code != diag.DataShrunk
	}
	hasProblem := r.Condition.Name != cluster.Healthy || slices.ContainsFunc(r.Nodes, status.Node.Unseen) ||
		len(r.Nodes) > 1 && slices.ContainsFunc(r.Findings, isOfNode)
	if !all && !hasProblem {
		return nil
	}
	table := layout.Table{
		Header: []string{"", "NODE", "ROLE", "STATE", "TASKS", "ENGINE", "CERT", "DISK FREE", "CLOCK SKEW"},
	}
	for _, n := range r.Nodes {
		isHealthyWorker := n.Fine && !n.Unseen() && n.Role == schema.RoleWorker
		if all || !isHealthyWorker || len(r.Nodes) <= maxListedNodes {
			table.Rows = append(table.Rows, statusNodeRow(r, n, all))
		}
	}
	if hidden := len(r.Nodes) - len(table.Rows); hidden > 0 {
		return layout.UntitledSection(table, sentence("and %s without problems", words.Count(hidden, "worker", "workers")))
	}
	return table
}

func statusNodeRow(r *status.Report, n status.Node, all bool) (row layout.Row) {
	mark, role, tasks, cert, free, skew := "ok", n.Role, "-", "-", "-", "-"
	isItsProblem := func(f status.Finding) bool { return f.Node == n.Name && f.Severity == status.NeedsHand }
	if slices.ContainsFunc(r.Findings, isItsProblem) {
		mark, row.Tone = "!", layout.Danger
	} else if !n.Fine || n.Unseen() {
		mark, row.Tone = "?", layout.Warning
	}
	if n.Leader {
		role = "leader"
	}
	if r.Leader != "" { // only a swarm with a leader lists tasks
		tasks = fmt.Sprint(n.RunningTasks)
	}
	if n.CertificateExpiry.After(r.ObservedAt) {
		cert = words.ShortSpan(n.CertificateExpiry.Sub(r.ObservedAt))
	} else if !n.CertificateExpiry.IsZero() {
		cert = "expired"
	}
	details := []string{n.Address, n.Availability, n.Reason}
	if n.DiskTotal > 0 {
		free = fmt.Sprintf("%d %%", n.DiskFree*100/n.DiskTotal)
		details = append(details, words.Size(n.DiskFree)+" of "+words.Size(n.DiskTotal)+" free")
	}
	if n.Looked {
		skew = words.ShortSpan(time.Duration(n.ClockSkewSeconds * float64(time.Second)))
	}
	engine, _, _ := strings.Cut(n.EngineVersion, "+") // without a distribution's suffix
	row.Cells = []string{mark, n.Name, role, string(n.State), tasks, dash(engine), cert, free, skew}
	if all {
		known := lists.Filter(details, func(text string) bool { return text != "" })
		row.Details = []layout.Block{layout.Paragraph{Text: strings.Join(known, "; "), Tone: layout.Muted}}
	}
	return row
}
