package ssh

import (
	"strings"
	"testing"
)

// TestExitErrorSaysWhatTarSaid: tar ends with a line that names no reason, and tells of files that
// a database writes meanwhile.
func TestExitErrorSaysWhatTarSaid(t *testing.T) {
	const why = "tar: ./base/1: Cannot open: Input/output error"
	for _, text := range []string{why, why + "\ntar: Exiting with failure status due to previous errors\n", "requeen-reads /srv\n" + why + "\ntar: Error is not recoverable: exiting now",
		why + "\ntar: ./wal/2: file changed as we read it\ntar: ./db.sock: socket ignored\ntar: Exiting with failure status due to previous errors"} {
		if got := (&ExitError{Host: "m1", Status: 2, Stderr: text}).Error(); !strings.HasSuffix(got, ": "+why) {
			t.Errorf("%q gives %q", text, got)
		}
	}
}
