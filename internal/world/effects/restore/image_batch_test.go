package restore

import (
	"testing"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/state"
)

// Two images of one batch may want the same tag, and the second must not take it from the first.
func TestATagIsInspectedAgainOnceItIsSet(t *testing.T) {
	node := imageIDs{"sha256:a": "sha256:a", "sha256:b": "sha256:b"}
	known := inspectTogether(t.Context(), node, []string{"shop:1", "sha256:a", "sha256:b"})
	for _, id := range []string{"sha256:a", "sha256:b"} {
		assignment := newTagAssignment(ports.ImageLoad{}, state.BackupImage{Reference: "shop:1", ID: id})
		if out, err := assignment.tagIfAlreadyOnNode(t.Context(), known, id); err != nil || !isImageOnNode(out) {
			t.Fatalf("%s: %+v, %v", id, out, err)
		}
	}
	if node["shop:1"] != "sha256:a" {
		t.Errorf("the tag is on %q", node["shop:1"])
	}
}
