//go:build slow

package host

import (
	"archive/tar"
	"errors"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/world/host/ssh"
)

// TestASlowReaderGetsTheWholeStream: a repository takes a part of what it stores only every
// few seconds, and the host's command may be done long before the last is read.
func TestASlowReaderGetsTheWholeStream(t *testing.T) {
	d := newDataHost(t)
	write(t, d.path("from/file"), strings.Repeat("x", 50<<10), 0o644)
	stream, err := d.host.OpenSource(t.Context(), "machine1", DataSource{Path: d.path("from")})
	if err != nil {
		t.Fatal(err)
	}
	time.Sleep(2 * ssh.HeldFor) // the repository is at work on what came before
	members := tar.NewReader(stream)
	for {
		_, err := members.Next()
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	if err := stream.Close(); err != nil {
		t.Error(err)
	}
}
