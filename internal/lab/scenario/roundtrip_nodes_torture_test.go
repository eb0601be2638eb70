//go:build lab && torture

package scenario

import (
	"slices"
	"testing"

	"github.com/requeen/requeen/internal/lab"
)

// TestRoundTripOfTwoNodes is the round trip with a proxy on the manager, and the applications on a worker.
func TestRoundTripOfTwoNodes(t *testing.T) {
	s := &roundTrip{shop: &shop{swarm: newSwarm(t, lab.Options{Name: "pair", Suite: "current", Managers: 1, Workers: 1}), manager: "m1", worker: "w1"}}
	subjects, bystanders := workerApplications()
	s.subjects, s.all = subjects, slices.Concat(subjects, bystanders)
	must(t, s.lab.DeployBox(s.ctx, func(line string) { t.Log(line) }))
	must(t, s.lab.ImportDatabaseImages(s.ctx, s.worker))
	s.on(s.manager, "docker network create -d overlay --attachable public && docker run -d --restart always --stop-signal KILL --dns 127.0.0.1 "+
		"--label part=panels/proxy --name proxy --network public "+lab.BoxImage+" sleep 9999999")
	s.on(s.manager, "for n in 1 2 3 4 5 6; do docker network create local$n && docker network connect local$n proxy; done") // an engine may take these before the overlay
	s.deploys(s.all)
	s.initialisesIncrementally()
	s.edit(initApplications, "\n  applications {\n    exclude = [\"volume.willow\"]\n  }")
	s.edit("\nbackup \"state\" {", weeklyWillow+"\nbackup \"state\" {")

	if torture() {
		t.Run("rollback", func(t *testing.T) { s.plays(t, episode{"rollback", s.rollsBack}) })
	}
	t.Run("recovery", func(t *testing.T) { s.plays(t, episode{"recovery", s.recoversOnOtherEngines}) })
}
