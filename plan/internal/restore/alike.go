package restore

import "github.com/requeen/requeen/internal/words"

// alike gathers the names of those of which the same is true, so that it is said once for hundreds.
type alike struct {
	what  []string // in the order in which it was found
	names map[string][]string
}

func (a *alike) add(what, name string) {
	if a.names == nil {
		a.names = map[string][]string{}
	}
	if a.names[what] == nil {
		a.what = append(a.what, what)
	}
	a.names[what] = append(a.names[what], name)
}

// Services begin a sentence.
func Services(names []string) string {
	return words.Plural(len(names), "Service ", "Services ") + words.Few(names, 8)
}
