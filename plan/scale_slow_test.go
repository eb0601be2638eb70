//go:build slow

package plan_test

import (
	"testing"

	"github.com/requeen/requeen/internal/testing/plantest"
)

// TestTenThousandNodes: the plan for ten thousand nodes and five thousand services allocates 300 MB at most, and not
// much more than sixteen plans for a sixteenth of them.
func TestTenThousandNodes(t *testing.T) {
	const factor = 16
	for name, input := range scales {
		smallCount, smallBytes := plantest.Cost(t, input(10000/factor))
		count, bytes := plantest.Cost(t, input(10000))
		if count > 2*factor*smallCount || bytes > min(2*factor*smallBytes, 300<<20) {
			t.Errorf("%s: 10,000 nodes take %d allocations and %d KiB, and 625 nodes take %d and %d KiB",
				name, count, bytes>>10, smallCount, smallBytes>>10)
		}
	}
}
