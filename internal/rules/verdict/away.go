package verdict

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/state"
)

// away finds the services that have left the home of their data. A recovery would take the home's copy, without their newer writes.
func (j *judge) away() {
	names := func(hosts []state.HomeHost) string {
		return words.Some(lists.Map(hosts, func(h state.HomeHost) string { return h.Name }))
	}
	for _, h := range lists.Filter(j.Cluster.Homes(), func(h cluster.Home) bool { return len(h.Away) > 0 || h.IsUndecided }) {
		a := j.Cluster.Application(h.Service)
		if a == nil || !a.Ran() {
			continue
		}
		cause := fmt.Sprintf("%s runs on %s without %s, which is on %s", a.Name, names(h.Away), sourcesMark, names(h.Hosts))
		if len(h.Away) == 0 {
			cause = fmt.Sprintf("%s is back on %s, without the writes to %s that it has made on %s", a.Name, names(h.Hosts), sourcesMark, names(h.Others))
		}
		for _, n := range j.Needs {
			if application := cmp.Or(a.Stack, a.Name); slices.Contains(j.byBlock[n.Block.Name], application) {
				j.flaws = append(j.flaws, Flaw{Kind: Away, State: AtRisk, Applications: []string{application}, Block: n.Block.Name, Code: diag.DataLeftBehind,
					Sources: []string{h.ID}, cause: cause, remedy: "To see both copies, and how to choose: requeen status"})
			}
		}
	}
}
