//go:build slow

package host

import (
	"crypto/sha256"
	"encoding/hex"
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/state"
)

// TestNoStopOnAnotherNodeKey: the swarm rotated its unlock key after it was proved, and the
// manager's node key is sealed with the new one. It would stay locked, so it is not stopped.
func TestNoStopOnAnotherNodeKey(t *testing.T) {
	f := newFakeHost(t)
	f.autolocked(&fakeEngine{key: "SWMKEY-1-verysecret"})
	file := f.path("docker/swarm/certificates/swarm-node.key")
	write(t, file, "sealed", 0o600)
	sum := sha256.Sum256([]byte("sealed"))
	f.run.NodeKeySHA256 = hex.EncodeToString(sum[:])
	write(t, file, "sealed anew", 0o600)
	f.begin()
	f.idle()
	f.up()
	if r := f.status(); r.Phase != state.PhaseFailed || !r.StoppedAt.IsZero() || !strings.Contains(r.Failure, "nothing was stopped") {
		t.Errorf("status %+v", r)
	}
	write(t, file, "sealed", 0o600)
	f.begin()
	f.idle()
	if r := f.status(); r.Phase != state.PhaseUnlocked {
		t.Errorf("begun anew, on the key that was proved: %+v", r)
	}
}
