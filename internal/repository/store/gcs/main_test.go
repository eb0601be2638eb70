package gcs

import (
	"os"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/repository/store/object"
)

func TestMain(m *testing.M) {
	object.Pause = time.Millisecond // nothing is learnt from waiting between two tries
	os.Exit(m.Run())
}
