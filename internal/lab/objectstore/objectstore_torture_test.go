//go:build lab && torture

package objectstore

import (
	"errors"
	"io"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/repository/repoerr"
)

// A server that dies in the middle of an upload, and of a reading.
func TestServerDies(t *testing.T) {
	s := newServer(t)
	r := repositoryAt(t, s.url())
	err := store(t.Context(), r, backupID, &trigger{r: noise(80 << 20), at: 40 << 20, do: s.kill})
	says(t, err, "can't be reached", "The backup does not exist")
	_, err = r.List(t.Context())
	says(t, err, "can't be reached", "may hold backups that requeen can't see")
	s.start()
	if list, err := r.List(t.Context()); err != nil || len(list) != 0 {
		t.Errorf("%v, %v", list, err)
	}
	if err := store(t.Context(), r, backupID, noise(80<<20)); err != nil {
		t.Fatal(err)
	}
	in, err := r.OpenObject(t.Context(), backupID, "swarm.tar")
	if err != nil {
		t.Fatal(err)
	}
	defer in.Close()
	_, err = io.Copy(io.Discard, &trigger{r: in, at: 20 << 20, do: s.kill})
	says(t, err, "can't be read to its end")
	if errors.Is(err, repoerr.ErrDigest) {
		t.Errorf("taken for damage: %v", err)
	}
}

// A slow line takes as long as it takes, and one whose connections break now
// and then comes to the same end.
func TestPoorLine(t *testing.T) {
	s := newServer(t)
	slow := newLine(t, s.address)
	slow.slow.Store(int64(2 * time.Millisecond))
	if err := store(t.Context(), repositoryAt(t, urlAt(slow.address)), backupID, noise(24<<20)); err != nil {
		t.Errorf("slow: %v", err)
	}
	broken := newLine(t, s.address)
	r := repositoryAt(t, urlAt(broken.address))
	src := &everyBytes{r: noise(60 << 20), each: 25 << 20, do: broken.cut}
	if err := store(t.Context(), r, "20260301T040507Z-0a1b2c", src); err != nil {
		t.Errorf("broken: %v", err)
	}
	in, err := r.OpenObject(t.Context(), "20260301T040507Z-0a1b2c", "swarm.tar")
	if err != nil {
		t.Fatal(err)
	}
	defer in.Close()
	if n, err := io.Copy(io.Discard, &everyBytes{r: in, each: 25 << 20, do: broken.cut}); err != nil || n != 60<<20 {
		t.Errorf("read %d: %v", n, err)
	}
	broken.cutAt.Store(1) // for good
	_, err = r.List(t.Context())
	says(t, err, "can't be reached")
}
