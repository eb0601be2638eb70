package state

import "github.com/requeen/requeen/internal/base/words"

// WithAsideAdvice appends to a remedy for low disk space how much old data restores have set aside (renamed and kept)
// on the host, and the command that deletes them. It returns the remedy unchanged if there are no such data.
func WithAsideAdvice(remedy string, asides []SetAside) string {
	var bytes int64
	bound := ""
	for _, a := range asides {
		if a.DataOf == "" || a.Unfinished {
			continue
		}
		bytes += a.Bytes
		if a.Bytes == 0 { // measuring the size timed out
			bound = "at least "
		}
	}
	amount := "data"
	if bytes > 0 {
		amount = bound + words.DecimalSize(bytes)
	} else if bound == "" {
		return remedy
	}
	return remedy + " requeen has set " + amount + " aside there (to delete that: requeen host cleanup -without-copy)."
}
