package engine

import (
	"io"
	"os/exec"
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

// TestAWatchedCommandEndsWithoutHeartbeats keeps the script's input open, as a lost machine does.
func TestAWatchedCommandEndsWithoutHeartbeats(t *testing.T) {
	script := strings.NewReplacer(IsolatedCommandFilesPath, t.TempDir(), "sleep 60", "sleep 0.1").
		Replace(watchedCommandEntrypointScript)
	entrypoint := exec.CommandContext(t.Context(), "timeout", "60", "sh", "-c", script, "marker", "true")
	input, err := entrypoint.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	go func() { _, _ = io.WriteString(input, "\nalive\n") }()
	if out, _ := entrypoint.Output(); string(out) != "marker000" || entrypoint.ProcessState.ExitCode() == 124 {
		t.Errorf("the script has printed %q, and ended with %s", out, entrypoint.ProcessState)
	}
}
