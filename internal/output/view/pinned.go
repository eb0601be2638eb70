package view

import (
	"fmt"
	"time"

	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/state"
)

// pinnedState is a backup's state in a list, with whether it is pinned.
func pinnedState(b state.Backup, verbose bool) string {
	if b.Pinned == nil && b.IsUndo() {
		return "undo, " + backupState(b, verbose)
	}
	if b.Pinned == nil {
		return backupState(b, verbose)
	}
	return "pinned, " + backupState(b, verbose)
}

// pinWords tell since when a backup is pinned, and why; "" where it is not.
func pinWords(p *state.Pin, now time.Time) string {
	if p == nil {
		return ""
	}
	text := fmt.Sprintf("since %s (%s ago)", stamp(p.At), words.Age(now, p.At))
	if !p.Until.IsZero() {
		text += ", until " + stamp(p.Until)
	}
	if p.Reason != "" {
		text += ": " + p.Reason
	}
	return text
}
