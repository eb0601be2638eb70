//go:build lab

package drill

import (
	"fmt"
	"io"
	"os"

	"github.com/requeen/requeen/internal/world/effects/drill"
)

// With the build tag lab, RQ_TESTONLY_PAUSE_IN_DRILL=1 makes backup drill wait once the second engine
// leads, until its standard input is closed. That engine lives for less than a second otherwise.
func init() {
	if os.Getenv("RQ_TESTONLY_PAUSE_IN_DRILL") == "" {
		return
	}
	drillReached = func(stage string) {
		if stage == drill.StageCompare {
			fmt.Fprintln(os.Stderr, "testonly: paused in the drill")
			_, _ = io.Copy(io.Discard, os.Stdin)
		}
	}
}
