package observe

import (
	"os"
	"testing"

	"github.com/requeen/requeen/internal/world/privatedir"
)

// TestMain lets this program be the process that removes private directories.
func TestMain(m *testing.M) {
	privatedir.RunJanitorIfAsked()
	os.Exit(m.Run())
}
