package view

import (
	"strings"
	"time"

	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/output/layout"
)

func plain(text string) string { return layout.Plain(text) }

// lines is plain for a text whose line ends stay.
func lines(text string) string {
	parts := strings.Split(text, "\n")
	for i := range parts {
		parts[i] = plain(parts[i])
	}
	return strings.Join(parts, "\n")
}

// clip cuts a text to a number of characters, the last of which then says so.
func clip(text string, width int) string {
	if r := []rune(text); len(r) > width {
		return string(r[:width-1]) + "…"
	}
	return text
}

func stamp(t time.Time) string {
	if t.IsZero() {
		return "-"
	}
	return t.UTC().Format("2006-01-02 15:04:05 UTC")
}

// countIfAny returns a number with its word, and nothing for zero.
func countIfAny(n int, one, many string) []string {
	if n <= 0 {
		return nil
	}
	return []string{words.Count(n, one, many)}
}
