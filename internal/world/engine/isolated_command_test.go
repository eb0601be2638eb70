package engine

import (
	"slices"
	"strings"
	"testing"
)

// TestTrialOutputEndsWithItsStatus wherever the engine divides it. One that is truncated has none.
func TestTrialOutputEndsWithItsStatus(t *testing.T) {
	for stream, status := range map[string]string{"rows\nMARK069": "069", "rows\nMARK06": "", "rows\n0000000": ""} {
		for size := 1; size <= len(stream); size++ {
			var got strings.Builder
			out := endMarkerStrippingWriter{destination: &got, endMarker: "MARK", onEndMarker: func() {}}
			for piece := range slices.Chunk([]byte(stream), size) {
				if _, err := out.Write(piece); err != nil {
					t.Fatal(err)
				}
			}
			if out.exitStatus != status || status != "" && got.String() != "rows\n" {
				t.Errorf("%q in pieces of %d: %q, status %q", stream, size, got.String(), out.exitStatus)
			}
		}
	}
}
