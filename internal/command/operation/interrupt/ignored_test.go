package interrupt

import (
	"os"
	"os/signal"
	"syscall"
	"testing"
	"testing/synctest"

	"github.com/requeen/requeen/plan/document"
)

// The simulator runs commands in a bubble, where a write to a closed pipe or socket raises SIGPIPE, too.
func TestARunInABubbleSurvivesABrokenPipe(t *testing.T) {
	delivered := make(chan os.Signal, 1)
	signal.Notify(delivered, syscall.SIGPIPE)
	defer signal.Stop(delivered)
	synctest.Test(t, func(t *testing.T) {
		interrupted, stop := CatchSignals(&document.Plan{})
		defer stop()
		if err := syscall.Kill(os.Getpid(), syscall.SIGPIPE); err != nil {
			t.Fatal(err)
		}
		<-delivered
		if isClosed(interrupted) {
			t.Error("SIGPIPE has interrupted the run")
		}
	})
}
