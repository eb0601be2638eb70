//go:build slow

package host

import (
	"archive/tar"
	"errors"
	"io"
	"slices"
	"strings"
	"testing"
)

// namesIn reads a directory as a backup does.
func (d *dataHost) namesIn(dir string) (names, apart []string) {
	d.t.Helper()
	stream, err := d.host.OpenSource(d.t.Context(), "machine1", DataSource{Path: dir})
	if err != nil {
		d.t.Fatal(err)
	}
	for in := tar.NewReader(stream); ; {
		header, err := in.Next()
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			d.t.Fatal(err)
		}
		names = append(names, header.Name)
	}
	_, _ = io.Copy(io.Discard, stream)
	if err := stream.Close(); err != nil {
		d.t.Fatal(err)
	}
	slices.Sort(names)
	return names, stream.Apart()
}

// TestSubvolumesAreNoOtherFileSystem: on btrfs stat tells another device for each, by which
// tar would leave them out without a word. There it is told by name what not to read: what
// is in a mount point, also of a name that is a pattern, and the directory's snapshots.
func TestSubvolumesAreNoOtherFileSystem(t *testing.T) {
	d := newDataHost(t)
	from := d.path("from")
	for _, name := range []string{"pgdata/base", "a*/else", "ab/mine", ".snapshots/1/old"} {
		write(t, from+"/"+name, name, 0o644)
	}
	write(t, d.path("mounts"), strings.Join([]string{"21 1 0:30 / / rw - btrfs /dev/sda1 rw",
		"33 21 0:40 / " + from + "/a* rw - ext4 /dev/sdb1 rw", ""}, "\n"), 0o644)
	write(t, d.path("bin/stat"), `#!/bin/sh
case "$*" in
*%T*) echo btrfs ;;
*'%i .snapshots') echo 256 ;;
*) PATH=$REAL_PATH exec stat "$@" ;;
esac
`, 0o755)
	write(t, d.path("bin/tar"), `#!/bin/sh
case "$*" in *--one-file-system*) echo "subvolumes are left out" >&2; exit 2 ;; esac
PATH=$REAL_PATH exec tar "$@"
`, 0o755)
	names, apart := d.namesIn(from)
	for name, in := range map[string]bool{"./pgdata/base": true, "./ab/mine": true, "./a*/": true, "./a*/else": false, "./.snapshots/1/old": false} {
		if slices.Contains(names, name) != in {
			t.Errorf("%s in the archive: %v", name, !in)
		}
	}
	if !slices.Equal(apart, []string{from + "/a*", from + "/.snapshots"}) {
		t.Errorf("left out are %q", apart)
	}
}

// TestWhatTarLeavesOutIsTold, also where the kernel's list of mounts does not have it.
func TestWhatTarLeavesOutIsTold(t *testing.T) {
	d := newDataHost(t)
	from := d.path("from")
	write(t, from+"/sub set/x", "x", 0o644)
	write(t, d.path("bin/tar"), `#!/bin/sh
case "$*" in *--create*) echo 'tar: ./sub set/: file is on a different filesystem; not dumped' >&2 ;; esac
PATH=$REAL_PATH exec tar "$@"
`, 0o755)
	if _, apart := d.namesIn(from); !slices.Equal(apart, []string{from + "/sub set"}) {
		t.Errorf("left out are %q", apart)
	}
}
