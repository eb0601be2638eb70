package view

import "strings"

// Prompt writes a question, and leaves the cursor after it. On a terminal the question is wrapped between words.
func (s Screen) Prompt(question string) {
	if s.Width > 0 {
		var wrapped strings.Builder
		Screen{Out: &wrapped, Width: s.Width - 1}.Prose(strings.TrimSpace(question))
		leadingNewlines := strings.TrimSuffix(question, strings.TrimLeft(question, "\n"))
		question = leadingNewlines + strings.TrimSuffix(wrapped.String(), "\n") + " "
	}
	s.printf("%s", question)
}
