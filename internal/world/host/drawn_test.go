package host

import (
	"os"
	"testing"

	"github.com/requeen/requeen/internal/testing/seed"
)

// drawn says which points a test tries of many: every stride-th one from first on. The seed chooses
// them, and make torture tries all.
func drawn(t *testing.T, of int) (first, stride int) {
	t.Helper()
	if os.Getenv("RQ_TORTURE") != "" {
		return 0, 1
	}
	seed.Report(t)
	return seed.Value() % of, of
}
