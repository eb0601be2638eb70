package status

import (
	"fmt"

	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/forecast"
	"github.com/requeen/requeen/plan/document"
)

// placement reports the services that run without their data or lack a task, and the databases that nothing ties to their nodes.
func (j *judge) placement() {
	world := forecast.Observed(j.cluster)
	for _, r := range world.Results() {
		switch {
		case r.Outcome == document.WithoutData:
			j.find(NeedsHand, diag.DataLeftBehind, "", r.Name+" "+r.Text, r.Remedy)
		case r.Outcome == document.NoNode && len(r.After) > 0: // blockedServices has those without any task
			j.find(NeedsHand, diag.ServiceWontRun, "", r.Name+" "+r.Text, "Bring that node back, or make it active.")
		}
	}
	for _, db := range world.UntiedDatabases() {
		j.find(Note, diag.DataLeftBehind, "", fmt.Sprintf("Nothing ties the database %s to %s, which has its files. After a restart it may start empty on another node.", db.Service, db.Node.Name),
			fmt.Sprintf("Write a constraint into the file that it is deployed from, or: docker service update --constraint-add %s %s", j.in.State.Swarm.Tie(&db.Node.SwarmNode), db.Service))
	}
}
