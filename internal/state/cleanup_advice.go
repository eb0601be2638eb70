package state

import "github.com/requeen/requeen/internal/base/words"

// WithSetAsideCleanupAdvice appends to a remedy for low disk space how much old data restores have set aside (renamed and kept)
// on the host, and the command that deletes them. It returns the remedy unchanged if there are no such data.
func WithSetAsideCleanupAdvice(remedy string, asides []SetAside) string {
	var bytes int64
	qualifier := ""
	for _, a := range asides {
		if a.DataOf == "" || a.Unfinished {
			continue
		}
		bytes += a.Bytes
		if a.Bytes == 0 { // measuring the size timed out
			qualifier = "at least "
		}
	}
	amount := "data"
	if bytes > 0 {
		amount = qualifier + words.DecimalSize(bytes)
	} else if qualifier == "" {
		return remedy
	}
	return remedy + " requeen has set " + amount + " aside on that host (to delete it: requeen host cleanup -without-copy)."
}
