package schema

import (
	"fmt"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/repository/repourl"
)

// Location returns the repository's URL in a form that is equal for two blocks that store in the same place.
func (r *Repository) Location() string { return repourl.CanonicalLocation(r.URL) }

// checkURL finds what is wrong with a repository's URL without looking at what it names.
func (l *loader) checkURL(f field[string]) {
	u, wrong := repourl.Parse(f.val)
	for _, p := range wrong {
		report, text := l.err, p.Text+"."
		if p.Odd {
			report = l.warn
		}
		if p.Secret {
			report = l.errHidden
		} else if u != nil {
			text = fmt.Sprintf("%q: %s", f.val, text)
		}
		report(f.at, p.Summary, text, p.Remedy)
	}
}

// repositoryNotes is the reference's text about the kinds of URLs.
func repositoryNotes() string {
	var b strings.Builder
	b.WriteString(`Parameters of ` + "`url`" + `. [Repositories](../how-to/repositories.md) covers credentials, several copies, retention policies
and limits.

| kind | parameter | meaning |
|---|---|---|
`)
	for _, bucket := range repourl.Buckets {
		for _, p := range bucket.Parameters {
			doc := p.Doc
			if p.Values != nil && !slices.Equal(p.Values, repourl.YesOrNo) {
				doc += " (`" + strings.Join(p.Values, "`, `") + "`)"
			} else if p.Values != nil {
				doc += " (`true` or `false`)"
			}
			fmt.Fprintf(&b, "| `%s://` | `%s` | %s |\n", bucket.Scheme, p.Name, doc)
		}
	}
	b.WriteString("\n")
	return b.String()
}
