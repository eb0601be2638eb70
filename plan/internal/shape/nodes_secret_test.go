package shape

import (
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
)

func TestAPasswordLabelIsNamedWithoutItsValue(t *testing.T) {
	node := &state.SwarmNode{Labels: map[string]string{"db_password": "hunter2", "zone": "a"}}
	for name, shown := range map[string]string{
		"removed":   strings.Join(lostLabels(document.NodeChange{Labels: map[string]string{}}, node), " "),
		"inherited": changeWords(document.NodeChange{Labels: node.Labels}),
	} {
		if !strings.HasSuffix(shown, "'db_password=(sensitive)' zone=a") {
			t.Errorf("the %s labels are shown as %s", name, shown)
		}
	}
}
