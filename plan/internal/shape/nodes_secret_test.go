package shape

import (
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
)

func TestARemovedPasswordLabelIsNamedWithoutItsValue(t *testing.T) {
	node := &state.SwarmNode{Labels: map[string]string{"db_password": "hunter2", "zone": "a"},
		SecretLabels: []string{"db_password"}}
	shown := strings.Join(lostLabels(document.NodeChange{Labels: map[string]string{}}, node), " ")
	if strings.Contains(shown, "hunter2") || !strings.Contains(shown, "db_password") || !strings.Contains(shown, "zone=a") {
		t.Errorf("the removed labels are shown as %s", shown)
	}
}
