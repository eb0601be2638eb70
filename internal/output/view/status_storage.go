package view

import (
	"fmt"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/output/layout"
	"github.com/requeen/requeen/internal/report/status"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan"
)

// statusStorageParagraphs returns a paragraph for each backup block and each repository, for "requeen status".
func statusStorageParagraphs(r *status.Report, all bool) layout.Block {
	var blocks []layout.Block
	for _, b := range r.Backups {
		text := strings.Join(append([]string{describeKeptBackups(r, b)}, backupDetails(r, b, all)...), "\n")
		blocks = append(blocks, layout.Paragraph{Label: fmt.Sprintf("Backup %q", b.Name), Text: text})
	}
	suspectsBreakIn := slices.ContainsFunc(r.Findings, func(f status.Finding) bool { return f.Code == diag.BackupsVanished })
	for _, repository := range r.Repositories {
		text := describeRepositoryUsage(repository)
		needsAdvice := repository.Downloads.IsWorthReducing() && r.Verdict != status.Attention // problems come first
		if needsAdvice || all && repository.Downloads.Runs > 0 {
			text += "\n" + repository.Downloads.String()
		}
		if (all || suspectsBreakIn) && repository.Safety != nil {
			text += "\n" + status.DeletionSafetyLine(repository.Name, *repository.Safety, "")
		}
		blocks = append(blocks, layout.Paragraph{Label: fmt.Sprintf("Repository %q", repository.Name), Text: text})
	}
	return layout.UntitledSection(blocks...)
}

func describeRepositoryUsage(r status.Repository) string {
	if !r.Looked {
		return "could not be checked"
	}
	text := "size unknown"
	if r.Bytes != nil {
		text = fmt.Sprintf("%s (%s new in %d days)", words.Size(*r.Bytes), words.Size(r.RecentBytes), state.RecentDays)
	}
	if r.FreeBytes != nil {
		text += ", " + words.RoundSize(*r.FreeBytes) + " free"
	}
	return text
}

func describeKeptBackups(r *status.Report, b status.Backup) string {
	text := fmt.Sprintf("%d kept", b.Stored)
	if !b.Looked {
		text = "could not be checked"
	}
	if b.NoUse > 0 {
		text += fmt.Sprintf(" (%d unusable)", b.NoUse)
	}
	if b.NewestID != "" {
		text += ", newest " + since(r, b.TakenAt)
	}
	if b.InClear {
		text += ", unencrypted"
	}
	isActive := func(s status.Schedule) bool { return s.Backup == b.Name && s.Next != "" }
	if next := lists.Find(r.Schedules, isActive).Next; next != "" {
		text += "; next run " + next
	}
	return text
}

// backupDetails returns the lines of detail below a backup block. Unless all is true, it reports only missing copies
// and databases that no drill could test.
func backupDetails(r *status.Report, b status.Backup, all bool) (details []string) {
	if all && b.NewestID != "" {
		details = append(details, fmt.Sprintf("newest: %s, %s, uploaded to repository %q %s",
			b.NewestID, words.Size(b.Bytes), b.Repository, since(r, b.UploadedAt)))
		if !b.InClear {
			details = append(details, "test-decrypted: "+since(r, b.OpenedAt))
		}
	}
	for _, c := range b.Copies {
		switch {
		case !c.Looked:
			details = append(details, fmt.Sprintf("repository %q could not be checked", c.Repository))
		case !c.Holds:
			details = append(details, fmt.Sprintf("repository %q does not have the newest backup (%d kept)", c.Repository,
				c.Stored))
		case all:
			details = append(details, fmt.Sprintf("repository %q has the newest backup (%d kept)", c.Repository, c.Stored))
		}
	}
	for _, source := range b.Sources {
		switch {
		case !all || source.Name == plan.PartSwarm:
		case source.BackupID == "":
			details = append(details, source.Name+": not backed up")
		default:
			details = append(details, source.Name+": "+since(r, source.TakenAt)+", in "+source.BackupID)
		}
	}
	for _, d := range b.Databases {
		if all || d.Untried != "" {
			details = append(details, describeDatabaseStatus(r, d))
		}
	}
	for _, p := range b.PointInTime {
		details = append(details, describeWindows(r, p, all))
	}
	return details
}
