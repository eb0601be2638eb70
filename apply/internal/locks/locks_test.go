package locks

import (
	"fmt"
	"testing"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/diag"
)

func TestAReadOnlyRepositoryHasOneCauseAndOneRemedy(t *testing.T) {
	cause := diag.Diagnostic{Summary: "Its lock can't be taken", Detail: "permission denied.", Remedy: "check the access"}
	detail, remedy := describeLockFailure(fmt.Errorf("%w: %w", ports.ErrRepositoryReadOnly, cause))
	if want := "The repository is read-only: permission denied."; detail != want {
		t.Errorf("the detail is %q, want %q", detail, want)
	}
	if want := "Give requeen write access to the repository, and run the same command again."; remedy != want {
		t.Errorf("the remedy is %q, want %q", remedy, want)
	}
}
