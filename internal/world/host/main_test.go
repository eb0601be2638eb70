package host

import (
	"os"
	"testing"

	"github.com/requeen/requeen/internal/repository/archive"
	"github.com/requeen/requeen/internal/world/host/hosttest"
)

// TestMain lets the test binary be the helper that it puts on "hosts".
func TestMain(m *testing.M) {
	if len(os.Args) > 1 && os.Args[1] == "host-helper" {
		os.Exit(RunHelper(os.Args[2:], archive.DecompressWithin, os.Stdin, os.Stdout))
	}
	os.Exit(m.Run())
}

var (
	eventually = hosttest.Eventually
	write      = hosttest.Write
	read       = hosttest.Read
	exists     = hosttest.Exists
)
