//go:build lab && torture

package scenario

import (
	"testing"

	"github.com/requeen/requeen/internal/lab"
)

// TestManyEdits makes each edit of node blocks, in the order that the seed draws.
func TestManyEdits(t *testing.T) {
	newSwarm(t, lab.Options{Name: "edits", Suite: "sid", Managers: 3, Workers: 1}).edits(len(editsOfLivingNodes), len(editsOfDeadNodes))
}
