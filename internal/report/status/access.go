package status

import (
	"fmt"

	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/state"
)

// checkScheduleLogins adds a finding for each node that a schedule with "authorize" needs but can't log in to.
func (j *judge) checkScheduleLogins() {
	cfg := j.in.Config
	isObserved := func(h *state.Host) bool { return h != nil && h.Looked == state.Present }
	for _, b := range cfg.Backups {
		for _, n := range cfg.Nodes {
			if !cluster.NeedsScheduleKey(&b, n) {
				continue
			}
			on, node := j.in.State.Host(b.Schedule.On), j.in.State.Host(n.Name)
			if !isObserved(on) || !isObserved(node) || on.Schedule(cfg.Cluster.Name, b.Name) == nil {
				continue // another finding covers this case
			}
			if why := cluster.ScheduleLoginProblem(cfg.Cluster.Name, b.Name, on, node); why != "" {
				text := fmt.Sprintf("The schedule of backup %q can't log in to %s: %s.", b.Name, n.Name, why)
				j.add(Finding{Severity: NeedsHand, Node: n.Name, Text: text, Remedy: "To authorize it: requeen apply",
					follows: rootCause{unavailableNodeName: n.Name}})
			}
		}
	}
}
