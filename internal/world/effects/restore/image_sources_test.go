package restore

import (
	"bytes"
	"errors"
	"io"
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/repository/archive"
)

func TestALayerIsSentUntilItsNodeHasLoadedIt(t *testing.T) {
	var packed bytes.Buffer
	layer := archive.File{Name: "blobs/sha256/" + strings.Repeat("a", 64), Data: make([]byte, 1<<20), Mode: 0o600}
	if err := archive.WriteTar(&packed, []archive.File{layer, {Name: "manifest.json", Data: []byte("[]"), Mode: 0o600}}); err != nil {
		t.Fatal(err)
	}
	var layers imageLoadsByNode
	for i, c := range []struct {
		node    string
		refusal error
		isSent  bool
	}{{"m1", errors.New("no space left"), true}, {"m1", nil, true}, {"m1", nil, false}, {"w1", nil, true}} {
		var sent int64
		_, err := layers.forNode(c.node).loadWithoutSentLayers(bytes.NewReader(packed.Bytes()), func(r io.Reader) (_ string, err error) {
			sent, err = io.Copy(io.Discard, r)
			return "id", errors.Join(err, c.refusal)
		})
		if !errors.Is(err, c.refusal) || (sent > 1<<20) != c.isSent {
			t.Errorf("load %d has sent %d bytes: %v", i, sent, err)
		}
	}
}
