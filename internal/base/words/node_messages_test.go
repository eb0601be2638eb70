package words_test

import (
	"slices"
	"testing"

	"github.com/requeen/requeen/internal/base/words"
)

func TestOnce(t *testing.T) {
	have := words.MergeMessagesDifferingByNode([]words.NodeMessage{
		{Node: "m1", Text: "m1: root@10.0.0.11: no route to host"},
		{Node: "m2", Text: "m2: root@10.0.0.12: no route to host"},
		{Node: "m3", Text: "m3: root@10.0.0.13: login refused"},
		{Node: "m10", Text: "m10: root@10.0.0.20: no route to host"},
	})
	want := []string{"m1: root@10.0.0.11: no route to host. The same is true for m2 and m10.", "m3: root@10.0.0.13: login refused"}
	if !slices.Equal(have, want) {
		t.Errorf("%q", have)
	}
}
