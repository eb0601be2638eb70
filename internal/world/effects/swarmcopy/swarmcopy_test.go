package swarmcopy

import (
	"archive/tar"
	"bytes"
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// files writes a swarm directory, and gives where.
func files(t *testing.T, content map[string][]byte) string {
	t.Helper()
	dir := t.TempDir()
	for name, data := range content {
		file := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(file), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(file, data, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

// TestALogGoesWithoutItsPreallocatedZeros: what is behind the last record is not
// sent, what is before is the same, and nothing else of the directory is cut.
func TestALogGoesWithoutItsPreallocatedZeros(t *testing.T) {
	segment := make([]byte, 3<<20)
	copy(segment, "record")
	segment[1<<20+5] = 7 // in the second buffer that is read
	zeros := make([]byte, 9000)
	dir := files(t, map[string][]byte{
		"raft/wal-v3-encrypted/0.wal": segment,
		"raft/wal-v3-encrypted/1.wal": make([]byte, 1<<20),
		"raft/wal-v3-encrypted/0.tmp": []byte("the next segment"),
		"certificates/swarm-node.key": zeros,
	})
	var sent bytes.Buffer
	if err := WriteTrimmedTar(&sent, dir); err != nil {
		t.Fatal(err)
	}
	have := map[string][]byte{}
	for r := tar.NewReader(&sent); ; {
		h, err := r.Next()
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			t.Fatal(err)
		}
		if !strings.HasPrefix(h.Name, "swarm/") {
			t.Errorf("%s is outside of swarm/", h.Name)
		}
		if h.Typeflag == tar.TypeReg {
			if h.Mode != 0o600 {
				t.Errorf("%s has mode %o", h.Name, h.Mode)
			}
			if have[h.Name], err = io.ReadAll(r); err != nil {
				t.Fatal(err)
			}
		}
	}
	log := have["swarm/raft/wal-v3-encrypted/0.wal"]
	if len(log) != 1<<20+walPageSize || !bytes.Equal(log, segment[:len(log)]) {
		t.Errorf("the log came as %d bytes", len(log))
	}
	if !bytes.Equal(append(slices.Clone(log), make([]byte, len(segment)-len(log))...), segment) {
		t.Error("with its zeros again the log is not the same")
	}
	if empty, sent := have["swarm/raft/wal-v3-encrypted/1.wal"]; !sent || len(empty) != 0 {
		t.Errorf("an empty segment came as %d bytes", len(empty))
	}
	if key := have["swarm/certificates/swarm-node.key"]; !bytes.Equal(key, zeros) {
		t.Errorf("a file that is no log came as %d bytes", len(key))
	}
	if _, sent := have["swarm/raft/wal-v3-encrypted/0.tmp"]; sent {
		t.Error("a preallocated next segment was sent")
	}
}

func TestContentEnd(t *testing.T) {
	for _, c := range []struct {
		size, last int // last: the offset of the last byte that is not zero, -1 for none
		want       int64
	}{
		{0, -1, 0}, {10, -1, 0}, {10, 9, 10}, {walPageSize, 0, walPageSize}, {walPageSize + 1, walPageSize, walPageSize + 1}, {3 * walPageSize, walPageSize - 1, walPageSize}, {3 * walPageSize, walPageSize, 2 * walPageSize},
		{2<<20 + 3, 1 << 20, 1<<20 + walPageSize}, {2<<20 + 3, 2<<20 + 2, 2<<20 + 3},
	} {
		data := make([]byte, c.size)
		if c.last >= 0 {
			data[c.last] = 1
		}
		f, err := os.Open(filepath.Join(files(t, map[string][]byte{"a.wal": data}), "a.wal"))
		if err != nil {
			t.Fatal(err)
		}
		if have, err := sizeWithoutTrailingZeros(f, int64(c.size)); err != nil || have != c.want {
			t.Errorf("%d bytes, the last at %d: %d, %v, want %d", c.size, c.last, have, err, c.want)
		}
		f.Close()
	}
}
