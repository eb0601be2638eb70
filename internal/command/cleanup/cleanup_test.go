package cleanup

import (
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/report/status"
)

// TestWhoseLeftoversGo: staging and production have nodes of the same names. In the wrong directory no
// "yes" removes what is nowhere else, and the question names the cluster of all that may go.
func TestWhoseLeftoversGo(t *testing.T) {
	copied, bare := status.Aside{Node: "m1", Superfluous: true}, status.Aside{Node: "m1", Superfluous: true, Superseded: true}
	if _, answer := (leftovers{asides: []status.Aside{copied, bare}}).question("production"); answer != "production" {
		t.Errorf("what is nowhere else goes after %q", answer)
	}
	if question, answer := (leftovers{asides: []status.Aside{copied}}).question("production"); answer != "yes" || !strings.Contains(question, `cluster "production"`) {
		t.Errorf("%q is answered by %q", question, answer)
	}
}
