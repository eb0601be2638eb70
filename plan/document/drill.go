package document

import (
	"slices"

	"github.com/requeen/requeen/internal/base/lists"
)

// The steps of a drill. Its plan is never saved, so Kinds and the published schemas lack them.
const (
	HoldClients = Kind("hold-clients") // the services that use a database are kept from starting
	CheckRows   = Kind("check-rows")   // the databases are compared with the backup, and then their clients start

	ForDrill = Purpose("drill")
)

// WithRowCheck returns a restore in which rows are compared before any of the clients can change them. It also
// returns those clients that are containers: the check starts them, in place of their own steps.
func (p Plan) WithRowCheck(clients []string) (_ *Plan, containers []string) {
	steps, ids := []Step{{ID: 1, Kind: HoldClients}}, map[int]int{}
	for _, s := range p.Steps {
		if s.Kind == AwaitServices {
			steps = append(steps, Step{ID: len(steps) + 1, Kind: CheckRows})
		}
		s.Containers = slices.Clone(s.Containers)
		for i, c := range s.Containers {
			if c.Start && slices.Contains(clients, c.Name) {
				s.Containers[i].Start, containers = false, lists.AppendNew(containers, c.Name)
			}
		}
		ids[s.ID] = len(steps) + 1
		s.ID = ids[s.ID]
		steps = append(steps, s)
	}
	p.Steps, p.Hazards = steps, slices.Clone(p.Hazards)
	for i, h := range p.Hazards {
		p.Hazards[i].Step = ids[h.Step]
	}
	return &p, containers
}
