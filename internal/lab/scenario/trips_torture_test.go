//go:build lab && torture

package scenario

import (
	"testing"

	"github.com/requeen/requeen/internal/lab"
)

// tenfoldGrowth is by how much the trips may grow with ten times the nodes or volumes.
const tenfoldGrowth = 1.2

func TestTripsOfTenNodes(t *testing.T) {
	newDistantSwarm(t, lab.Options{Name: "tripsn", Workers: 9}, 1, tenfoldGrowth).countsMainCommands()
}

func TestTripsOfManyVolumes(t *testing.T) {
	newDistantSwarm(t, lab.Options{Name: "tripsv", Workers: 1}, 10, tenfoldGrowth).countsMainCommands()
}
