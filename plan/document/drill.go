package document

import (
	"slices"

	"github.com/requeen/requeen/internal/base/lists"
)

// These constants are used only in a drill (a test restore). A drill's plan is never saved, so Kinds and the published
// schemas do not list them.
const (
	HoldClients = Kind("hold-clients") // HoldClients keeps the services that use a database from starting.
	CheckRows   = Kind("check-rows")   // CheckRows compares the databases with the backup, and then starts their clients.

	ForDrill = Purpose("drill") // ForDrill is the purpose of HoldClients and CheckRows steps.
)

// WithRowCheck returns a copy of a restore plan that compares the databases' rows with the backup before any of clients
// can change them. It also returns the clients that are containers: the check starts them, instead of their own steps.
func (p Plan) WithRowCheck(clients []string) (_ *Plan, containers []string) {
	steps := []Step{{ID: 1, Kind: HoldClients}}
	ids := map[int]int{}
	for _, s := range p.Steps {
		if s.Kind == AwaitServices {
			steps = append(steps, Step{ID: len(steps) + 1, Kind: CheckRows})
		}
		s.Containers = slices.Clone(s.Containers)
		for i, c := range s.Containers {
			if c.Start && slices.Contains(clients, c.Name) {
				s.Containers[i].Start = false
				containers = lists.AppendIfAbsent(containers, c.Name)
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
