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
