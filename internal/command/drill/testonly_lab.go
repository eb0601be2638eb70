//go:build lab

package drill

import (
	"fmt"
	"io"
	"os"

	"github.com/requeen/requeen/internal/world/effects/drill"
)

// With the build tag lab, RQ_TESTONLY_PAUSE_IN_DRILL=1 pauses backup drill from the moment the second Docker daemon is
// the leader until the standard input is closed. Without the pause, that daemon runs for less than a second.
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
