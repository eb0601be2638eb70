package backup

import (
	"archive/tar"
	"errors"
	"io"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/world/effects/reach"
	"github.com/requeen/requeen/internal/world/effects/swarmcopy"
	"github.com/requeen/requeen/internal/world/raftdir"
	"github.com/requeen/requeen/internal/world/raftdir/raftdirtest"
)

// TestALiveBackupBelongsToRoot: who restores by hand unpacks it as root, with the owners that it names. The
// swarm's keys must not belong to whoever has the number there of the user who ran requeen here.
func TestALiveBackupBelongsToRoot(t *testing.T) {
	c := swarmcopy.SwarmDirectoryCopy{TarPath: filepath.Join(t.TempDir(), "swarm.tar"), ExtractedDir: t.TempDir()}
	built := raftdirtest.Build(t, filepath.Join(c.ExtractedDir, "swarm"), raftdirtest.Options{Services: 1, TailSecrets: 1})
	if err := os.WriteFile(c.TarPath, []byte("as the host sent it"), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := settle(t.Context(), c, ports.StoreRequest{MinIndex: built.Last}); err != nil {
		t.Fatal(err)
	}
	file, err := os.Open(c.TarPath)
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	keys := 0
	for in := tar.NewReader(file); ; {
		h, err := in.Next()
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			t.Fatal(err)
		}
		if h.Uid != 0 || h.Gid != 0 || h.Uname != "" || h.Gname != "" {
			t.Errorf("%s belongs to %d (%s), %d (%s)", h.Name, h.Uid, h.Uname, h.Gid, h.Gname)
		}
		if h.Name == "swarm/certificates/swarm-node.key" {
			keys++
		}
	}
	if keys != 1 {
		t.Errorf("the node key is in it %d times", keys)
	}
}

// TestALiveCopyHoldsTheNewestWrite: the version of an object is the index before its own entry, and the disk does
// not know yet that this one is committed. A forced engine forgets what is not marked so.
func TestALiveCopyHoldsTheNewestWrite(t *testing.T) {
	c := swarmcopy.SwarmDirectoryCopy{TarPath: filepath.Join(t.TempDir(), "swarm.tar"), ExtractedDir: t.TempDir()}
	built := raftdirtest.Build(t, filepath.Join(c.ExtractedDir, "swarm"), raftdirtest.Options{Secrets: 1, TailSecrets: 1})
	if err := os.WriteFile(c.TarPath, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	req := ports.StoreRequest{MinIndex: built.Last - 1, Run: ports.Run{SwarmID: raftdirtest.ClusterID}}
	if err := settle(t.Context(), c, req); err != nil {
		t.Fatal(err)
	}
	r, err := raftdir.Verify(t.Context(), filepath.Join(c.ExtractedDir, "swarm"), raftdir.Options{})
	if err != nil || r.Commit != built.Last || r.Objects.Secrets != 2 {
		t.Errorf("committed up to %d of %d, %d secrets, %v", r.Commit, built.Last, r.Objects.Secrets, err)
	}
	req.MinIndex = built.Last // of an object that was seen, whose entry is the next one
	var bad *ports.UnreadableError
	if _, _, err := newEffects(reach.Options{Now: time.Now}).prove(t.Context(), c, req, func(ports.StoreProgress) {}); !errors.As(err, &bad) {
		t.Errorf("a copy without an object that was seen: %v", err)
	}
}
