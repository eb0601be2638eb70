package state

import "github.com/requeen/requeen/internal/base/words"

// WithAsideAdvice adds to the remedy for a lack of room how much requeen has set aside on that host, if anything.
func WithAsideAdvice(remedy string, asides []SetAside) string {
	var bytes int64
	bound := ""
	for _, a := range asides {
		if a.DataOf == "" || a.Unfinished {
			continue
		}
		if bytes += a.Bytes; a.Bytes == 0 { // not counted in time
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
