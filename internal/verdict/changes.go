package verdict

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/words"
)

// Changes returns a warning for each loss in a block's newest backup that may be on purpose. Its text stays the same
// from night to night.
func (r Report) Changes(block string) (list []state.Problem) {
	changes := lists.Filter(r.changes[block], func(c state.DataChange) bool {
		return !slices.ContainsFunc(r.Applications, func(a Application) bool { return slices.Contains(a.LeftOut, c.Source) })
	})
	for _, group := range words.Alike(changes, func(c state.DataChange) string { return c.Kind + c.Before + cmp.Or(c.Application, c.Source) }) {
		c := group[0]
		sources := words.Few(lists.Map(group, func(c state.DataChange) string { return c.Source }), mostNamed)
		text, part := c.Application+" is gone, or no longer uses "+sources, "application."+c.Application
		switch c.Kind {
		case state.SourceRenewed:
			text = cmp.Or(c.Application, "An application") + " has a new or empty volume in place of the data of " + sources
		case state.FilesRewritten:
			text = "Most old files of " + sources + " were rewritten"
		}
		if c.Application == "" || c.Kind == state.FilesRewritten && len(group) == 1 {
			part = c.Source
		}
		list = append(list, state.Problem{Code: diag.DataChanged,
			Text:   fmt.Sprintf("%s. Backup %s has the earlier data, and stays until %s.", text, c.Before, c.RetainedUntil().Format(time.DateOnly)),
			Remedy: "If that was not on purpose: requeen apply -restore=" + c.Before + " -only=" + words.Argument(part)})
	}
	return list
}
