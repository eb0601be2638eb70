package view

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/report/status"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/schema"
)

// manyNodes is from how many nodes on workers that are fine are told in one
// line.
const manyNodes = 12

// Status writes a report: the applications, the repositories and backups, the swarm, and what to do.
// Backups and nodes get their tables where one has a problem, or with all.
// It fits 80 columns; a screen of 110 and more gets further columns. Colours repeat what the words say.
func (s Screen) Status(r *status.Report, all bool) {
	s.statusVerdict(r, all)
	s.statusDrills(r, all)
	s.statusApplications(r.Applications, all)
	s.statusStorage(r, all)
	if all || slices.ContainsFunc(r.Backups, needsDetails) {
		s.printf("\n")
		s.statusBackups(r, all)
	}
	isOfNode := func(f status.Finding) bool {
		return f.Node != "" && f.Severity != status.Note && f.Code != diag.DataShrunk
	}
	showsNodes := all || r.Condition.Name != plan.Healthy || slices.ContainsFunc(r.Nodes, status.Node.Unseen) || len(r.Nodes) > 1 && slices.ContainsFunc(r.Findings, isOfNode)
	s.statusHead(r, showsNodes)
	if showsNodes {
		s.statusNodes(r, all)
	}
	s.findings(r, all)
	if r.Condition.Name != plan.Healthy && r.Condition.Name != plan.Degraded {
		s.printf("\n%s\n", s.paint(bold, "Step by step: requeen explain recovery"))
	}
}

func (s Screen) statusHead(r *status.Report, inDetail bool) {
	q := r.Quorum
	head := fmt.Sprintf("%s is %s", r.Cluster, r.Condition.Name)
	st := green
	switch r.Verdict {
	case status.Attention:
		st = red
	case status.Unsure:
		st = yellow
	}
	leader := "no leader found"
	if r.Leader != "" {
		leader = r.Leader + " leads"
	} else if r.Condition.Name == plan.Stalled {
		leader = "no write is committed"
	}
	up, end := "up", ", "+spare(q)
	if r.Leader == "" { // what no leader confirms was only seen
		up = "seen up"
	}
	if r.Condition.Name == plan.Unknown && q.Spare < 0 { // there may be one
		end = ""
	}
	margin := fmt.Sprintf("%d of %s %s, quorum %d%s", q.Up, words.Count(q.Managers, "manager", "managers"), up, q.Quorum, end)
	if !inDetail && q.Managers == 1 {
		margin = "1 of 1 manager up"
	}
	s.printf("%s: %s; %s\n", s.paint(st, head), margin, leader)
	if !inDetail {
		s.printf("%s\n\n", s.paint(dim, "Checked "+stamp(r.ObservedAt)+"; for sizes, paths, drills and nodes: -all"))
		return
	}
	lock := "not auto-locked"
	if r.AutolockUnknown {
		lock = "auto-lock unknown"
	}
	if r.Autolock {
		lock = "auto-locked, unlock key known"
		if !r.UnlockKeyKnown {
			lock = "auto-locked, unlock key not known"
		}
	}
	line := fmt.Sprintf("Checked %s; %s", stamp(r.ObservedAt), lock)
	if r.Epoch != "" {
		line += "; epoch " + r.Epoch
	}
	s.printf("%s\n\n", s.paint(dim, line))
}

// wide tells whether the further columns fit.
func (s Screen) wide() bool { return s.Width >= 110 }

func (s Screen) statusNodes(r *status.Report, all bool) {
	head := []string{"", "NODE", "ROLE", "STATE", "TASKS", "ENGINE", "CERT", "FREE", "SKEW"}
	if s.wide() {
		head = append(head, "AVAIL", "ADDRESS", "WHY")
	}
	rows := [][]string{head}
	hidden := 0
	for _, n := range r.Nodes {
		if !all && n.Fine && !n.Unseen() && n.Role == schema.RoleWorker && len(r.Nodes) > manyNodes {
			hidden++
			continue
		}
		rows = append(rows, s.nodeRow(r, n))
	}
	s.table("", rows)
	if hidden > 0 {
		s.printf("and %s without problems (to show them: -all)\n", words.Count(hidden, "worker", "workers"))
	}
	s.printf("\n")
}

func (s Screen) nodeRow(r *status.Report, n status.Node) []string {
	mark, role := "ok", n.Role
	switch {
	case slices.ContainsFunc(r.Findings, func(f status.Finding) bool { return f.Node == n.Name && f.Severity == status.NeedsHand }):
		mark = "!"
	case !n.Fine, n.Unseen():
		mark = "?"
	}
	if n.Leader {
		role = "leader"
	}
	cert, free, skew := "-", "-", "-"
	if !n.CertificateExpiry.IsZero() {
		cert = "expired"
		if left := n.CertificateExpiry.Sub(r.ObservedAt); left > 0 {
			cert = words.ShortSpan(left)
		}
	}
	if n.DiskTotal > 0 {
		free = fmt.Sprintf("%d %%", n.DiskFree*100/n.DiskTotal)
		if s.wide() {
			free = fmt.Sprintf("%s of %s", words.Size(n.DiskFree), words.Size(n.DiskTotal))
		}
	}
	if n.Looked {
		skew = words.ShortSpan(time.Duration(n.ClockSkewSeconds * float64(time.Second)))
	}
	engine := n.EngineVersion
	if !s.wide() { // without a distribution's suffix
		engine, _, _ = strings.Cut(engine, "+")
	}
	tasks := fmt.Sprint(n.RunningTasks)
	if r.Leader == "" { // whose list tells them
		tasks = "-"
	}
	row := []string{mark, n.Name, role, string(n.State), tasks, dash(engine), cert, free, skew}
	if s.wide() {
		row = append(row, dash(n.Availability), n.Address, n.Reason)
		if used := tableWidth(row); s.Width > 0 && used > s.Width {
			row[len(row)-1] = clip(n.Reason, max(20, len([]rune(n.Reason))-(used-s.Width)))
		}
	}
	return row
}

// tableWidth is about what a row takes: each column as wide as its own cell or
// the widest that is usual for it.
func tableWidth(row []string) int {
	usual := []int{2, 10, 7, 8, 5, 14, 5, 22, 6, 6, 15}
	w := 0
	for i, cell := range row {
		n := len([]rune(cell))
		if i < len(usual) {
			n = max(n, usual[i])
		}
		w += n + 2
	}
	return w
}

func dash(s string) string {
	return cmp.Or(s, "-")
}

func backupMark(b status.Backup) string {
	switch {
	case !b.Looked:
		return "?"
	case b.Due || slices.ContainsFunc(b.Sources, func(source status.Source) bool { return source.Late || source.Missing || source.Suspect != "" }):
		return "!"
	}
	return "ok"
}

// needsDetails reports whether there is more to know of a backup than its age and its next run.
func needsDetails(b status.Backup) bool {
	lacksCopy := slices.ContainsFunc(b.Copies, func(c status.Copy) bool { return !c.Holds })
	hasUntried := slices.ContainsFunc(b.Databases, func(d status.Database) bool { return d.Untried != "" })
	lacksData := slices.ContainsFunc(b.Sources, func(source status.Source) bool { return source.Late || source.Missing })
	return !b.Looked || b.Due || lacksData || b.NoUse > 0 || lacksCopy || hasUntried
}

func (s Screen) statusBackups(r *status.Report, all bool) {
	if len(r.Backups) == 0 {
		return
	}
	rows := [][]string{{"", "BACKUP", "NEWEST", "TAKEN", "UPLOADED", "OPENED", "KEPT"}}
	if s.wide() {
		rows[0] = append(rows[0], "SIZE", "REPOSITORY", "WHY")
	}
	for _, b := range r.Backups {
		newest, kept := dash(b.NewestID), fmt.Sprint(b.Stored)
		if !b.Looked {
			kept = "-"
		}
		if b.NoUse > 0 {
			kept += fmt.Sprintf(" (%d bad)", b.NoUse)
		}
		opened := s.since(r, b.OpenedAt)
		switch {
		case b.InClear:
			opened = "unencrypted"
		case b.NewestID != "" && b.OpenedAt.IsZero():
			opened = "never"
		}
		row := []string{backupMark(b), b.Name, newest, s.since(r, b.TakenAt), s.since(r, b.UploadedAt), opened, kept}
		if s.wide() {
			row = append(row, words.Size(b.Bytes), b.Repository, clip(b.Reason, max(20, s.Width-120)))
		}
		rows = append(rows, row)
	}
	s.table("", rows)
	for _, b := range r.Backups {
		s.statusCopies(b)
		s.statusSources(r, b, all)
	}
	s.printf("\n")
}

// statusSources is a line on the data of a backup, each with the age of its newest copy. Found sources
// are counted, unless all are asked for.
func (s Screen) statusSources(r *status.Report, b status.Backup, all bool) {
	var parts []string
	var found []status.Source
	for _, source := range b.Sources {
		switch {
		case source.Name == plan.PartSwarm:
		case source.Found && !all && source.BackupID == "":
		case source.Found && !all:
			found = append(found, source)
		case source.BackupID == "":
			parts = append(parts, source.Name+" (in no backup)")
		case source.BackupID == b.NewestID:
			parts = append(parts, source.Name+" "+words.ShortSpan(r.ObservedAt.Sub(source.TakenAt)))
		default:
			parts = append(parts, fmt.Sprintf("%s %s, in %s", source.Name, words.ShortSpan(r.ObservedAt.Sub(source.TakenAt)), source.BackupID))
		}
	}
	for _, group := range words.Alike(found, func(source status.Source) string { return source.BackupID }) {
		var bytes int64
		for _, source := range group {
			bytes += source.Bytes
		}
		text := fmt.Sprintf("%s (%s) %s", words.Count(len(group), "found source", "found sources"), words.Size(bytes), words.ShortSpan(r.ObservedAt.Sub(group[0].TakenAt)))
		if group[0].BackupID != b.NewestID {
			text += ", in " + group[0].BackupID
		}
		parts = append(parts, text)
	}
	if len(parts) > 0 {
		s.hanging("   ", fmt.Sprintf("age of the data in %q: %s", b.Name, strings.Join(parts, "; ")))
	}
	s.statusDatabases(r.ObservedAt, b.Databases)
}

// statusCopies is a line on the repositories of a backup with copies.
func (s Screen) statusCopies(b status.Backup) {
	var parts []string
	for _, c := range b.Copies {
		word := "does not have it"
		switch {
		case !c.Looked:
			word = "could not be checked"
		case c.Holds:
			word = "has it"
		}
		text := fmt.Sprintf("%q %s", c.Repository, word)
		if c.Looked {
			text += fmt.Sprintf(" (%d kept)", c.Stored)
		}
		parts = append(parts, text)
	}
	if len(parts) > 0 {
		s.hanging("   ", fmt.Sprintf("the newest %q backup: %s", b.Name, strings.Join(parts, ", ")))
	}
}

func (s Screen) since(r *status.Report, t time.Time) string {
	if t.IsZero() {
		return "-"
	}
	age := words.ShortSpan(r.ObservedAt.Sub(t))
	if s.wide() {
		age += " ago"
	}
	return age
}
