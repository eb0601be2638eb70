package restore_test

import (
	"strings"
	"testing"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/internal/testing/applytest"
	"github.com/requeen/requeen/internal/testing/runtest"
)

// TestObjectNameTaken: what somebody made since the plan stays, and the run says what to type.
func TestObjectNameTaken(t *testing.T) {
	w := applytest.New(3)
	w.Objects.Taken = []string{"secret.b"}
	_, err := apply.Start(t.Context(), w.Process().Ports(), runtest.Request(runtest.BringsBack(w), t.TempDir()))
	if err == nil || !strings.Contains(err.Error(), "secret.b was made") || w.Objects.Made["service.web"] != 0 {
		t.Errorf("%v, and made is %v", err, w.Objects.Made)
	}
}
