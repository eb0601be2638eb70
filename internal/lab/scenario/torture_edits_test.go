//go:build lab && torture

package scenario

import (
	"testing"

	"github.com/requeen/requeen/internal/lab"
)

// TestManyEdits makes each edit of node blocks twice, in the order that the seed draws.
func TestManyEdits(t *testing.T) {
	newSwarm(t, lab.Options{Name: "edits", Suite: "sid", Managers: 3, Workers: 1}).edits(2*len(editsOfLivingNodes), 2*len(editsOfDeadNodes))
}

// TestOneLoss destroys a worker, compares the result with its row of status -if-lost, and takes the way back.
func TestOneLoss(t *testing.T) {
	newSwarm(t, lab.Options{Name: "loss", Suite: "sid", Managers: 3, Workers: 1}).makesEdits(func(*editedSwarm) []nodeEdit { return editsOfDeadNodes[1:2] })
}
