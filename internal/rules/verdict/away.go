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

// away finds the services that are without their data. A recovery would bring those back, without the newer writes.
func (j *judge) away() {
	names := func(hosts []state.HomeHost) string {
		return words.Some(lists.Map(hosts, func(h state.HomeHost) string { return h.Name }))
	}
	for _, h := range j.Cluster.Homes() {
		a, faults := j.Cluster.Application(h.Service), h.Faults()
		cause, remedy := "", "To see both copies, and how to choose: requeen status"
		switch {
		case a == nil:
			continue
		case a.Ran() && len(h.Away) == 1 && j.Cluster.IsCopiedByHand(h.ID, j.Cluster.NodeAt(h.Hosts[0]), j.Cluster.NodeAt(h.Away[0])):
			cause = fmt.Sprintf("%s runs on %s with a copy of %s, whose home is %s", a.Name, names(h.Away), sourcesMark, names(h.Hosts))
		case a.Ran() && len(h.Away) > 0:
			cause = fmt.Sprintf("%s runs on %s without %s, which is on %s", a.Name, names(h.Away), sourcesMark, names(h.Hosts))
		case a.Ran() && h.IsUndecided:
			cause = fmt.Sprintf("%s is back on %s, without the writes to %s that it has made on %s", a.Name, names(h.Hosts), sourcesMark, names(h.Others))
		case len(faults) == 0, faults[0].Fault == state.DirectoryReplaced && AreSuspect(j.flaws, []string{h.ID}):
			continue
		default:
			cause = a.Name + " " + cluster.FaultText(faults[0].Fault, sourcesMark, faults[0].Node)
			remedy = "To see how it gets its data back: requeen status"
		}
		for _, n := range j.Needs {
			if application := cmp.Or(a.Stack, a.Name); slices.Contains(j.byBlock[n.Block.Name], application) {
				j.flaws = append(j.flaws, Flaw{Kind: Away, State: AtRisk, Applications: []string{application}, Block: n.Block.Name, Code: diag.DataLeftBehind,
					Sources: []string{h.ID}, cause: cause, remedy: remedy})
			}
		}
	}
}

// AreSuspect reports whether the newest copy of each of some sources is reported as suspect.
func AreSuspect(flaws []Flaw, sources []string) bool {
	isUnreported := func(id string) bool {
		return !slices.ContainsFunc(flaws, func(f Flaw) bool { return f.Kind == Suspect && slices.Contains(f.Sources, id) })
	}
	return !slices.ContainsFunc(sources, isUnreported)
}
