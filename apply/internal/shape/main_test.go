package shape_test

import (
	"os"
	"testing"

	"github.com/requeen/requeen/apply/internal/runstate"
	"github.com/requeen/requeen/internal/testing/runtest"
)

func TestMain(m *testing.M) {
	runtest.SetUp(runstate.WithJournalWriteTestHook)
	os.Exit(m.Run())
}
