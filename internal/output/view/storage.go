package view

import (
	"fmt"

	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/report/status"
	"github.com/requeen/requeen/internal/state"
)

// statusStorage writes a line for each repository, and one for each backup block.
func (s Screen) statusStorage(r *status.Report, all bool) {
	for _, repository := range r.Repositories {
		s.hanging("", fmt.Sprintf("Repository %q: %s", repository.Name, usageWords(repository)))
		if repository.Downloads.Runs > 0 && (all || r.Verdict != status.Attention) {
			s.hanging("", repository.Downloads.String())
		}
		if repository.Safety != nil && (all || r.Verdict != status.Attention) { // advice waits until the problems are solved
			s.hanging("", status.SafetyLine(repository.Name, *repository.Safety, ""))
		}
	}
	for _, b := range r.Backups {
		s.hanging("", fmt.Sprintf("Backup %q: %s%s", b.Name, keptWords(r, b), nextRunWords(r, b)))
	}
}

func usageWords(r status.Repository) string {
	text := "size unknown"
	if !r.Looked {
		return "could not be checked"
	}
	if r.Bytes != nil {
		text = fmt.Sprintf("%s (%s new in %d days)", words.Size(*r.Bytes), words.Size(r.RecentBytes), state.RecentDays)
	}
	if r.FreeBytes != nil {
		text += ", " + words.RoundSize(*r.FreeBytes) + " free"
	}
	return text
}

func keptWords(r *status.Report, b status.Backup) string {
	if !b.Looked {
		return "could not be checked"
	}
	text := fmt.Sprintf("%d kept", b.Stored)
	if b.NewestID != "" {
		text += ", newest " + words.ShortSpan(r.ObservedAt.Sub(b.TakenAt)) + " ago"
	}
	if b.InClear {
		text += ", unencrypted"
	}
	return text
}

// nextRunWords is empty where no timer is seen to run.
func nextRunWords(r *status.Report, b status.Backup) string {
	for _, schedule := range r.Schedules {
		if schedule.Backup == b.Name && schedule.Next != "" {
			return "; next run " + schedule.Next
		}
	}
	return ""
}
