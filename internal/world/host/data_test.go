//go:build slow

package host

import (
	"errors"
	"io"
	"slices"
	"strings"
	"testing"
)

// TestRemovedDataAreNoBackup: while an application is at rest nothing uses its volume, and a cron
// job may prune it. What tar has read until then is not all of it, and older backups are to stay.
func TestRemovedDataAreNoBackup(t *testing.T) {
	d := newDataHost(t)
	write(t, d.path("bin/tar"), `#!/bin/sh
case "$*" in
*--create*)
	(PATH=$REAL_PATH exec tar "$@")
	rm -rf "$FAKE/from"
	echo 'tar: ./base/2: File removed before we read it' >&2
	exit 1 ;;
esac
PATH=$REAL_PATH exec tar "$@"
`, 0o755)
	stream, err := d.host.OpenSource(t.Context(), "machine1", DataSource{Path: d.path("from")})
	if err != nil {
		t.Fatal(err)
	}
	_, err = io.Copy(io.Discard, stream)
	if err = errors.Join(err, stream.Close()); !errors.Is(err, ErrGuard) || !strings.Contains(err.Error(), "was removed while it was read") {
		t.Errorf("got %v", err)
	}
}

// TestDataNamesOtherFileSystems: what is mounted below a directory is not in its archive,
// and is told; what is mounted there of the same file system is in it.
func TestDataNamesOtherFileSystems(t *testing.T) {
	d := newDataHost(t)
	from := d.path("from")
	write(t, d.path("mounts"), strings.Join([]string{
		"21 1 8:1 / / rw shared:1 - ext4 /dev/sda1 rw",
		"31 21 8:2 / " + d.path("") + " rw shared:2 - ext4 /dev/sdb1 rw",
		"32 31 8:2 /x " + from + "/bound rw shared:2 - ext4 /dev/sdb1 rw",
		`33 31 0:40 / ` + from + `/a\040share rw - nfs srv:/a rw`,
		"34 31 0:41 / " + from + "-other rw - nfs srv:/b rw", ""}, "\n"), 0o644)
	stream, err := d.host.OpenSource(t.Context(), "machine1", DataSource{Path: from})
	if err != nil {
		t.Fatal(err)
	}
	n, err := io.Copy(io.Discard, stream)
	if err != nil || n == 0 {
		t.Fatal(n, err)
	}
	if err := stream.Close(); err != nil {
		t.Fatal(err)
	}
	if got := stream.Apart(); !slices.Equal(got, []string{from + "/a share"}) || stream.Changed() != "" {
		t.Errorf("apart are %q, changed %q", got, stream.Changed())
	}
}
