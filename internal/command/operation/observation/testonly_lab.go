//go:build lab

package observation

import (
	"os"
	"time"
)

// With the build tag lab, RQ_TESTONLY_LOOKED_BEFORE=2m makes the program judge the loss of a quorum as if it had been
// observing for that long. The end-to-end tests build the program with that tag, and releases do not.
func init() {
	if d, err := time.ParseDuration(os.Getenv("RQ_TESTONLY_LOOKED_BEFORE")); err == nil {
		labExtraLeaderlessTime = d
	}
}
