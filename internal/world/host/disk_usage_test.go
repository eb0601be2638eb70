//go:build slow

package host

import (
	"os"
	"strings"
	"testing"
	"time"
)

// Holes take no room in an archive either.
func TestDiskUsageLeavesOutHoles(t *testing.T) {
	f := newFakeHost(t)
	write(t, f.path("pg data/rows"), strings.Repeat("row\n", 1<<18), 0o600)
	if err := os.Truncate(f.path("pg data/rows"), 1<<30); err != nil {
		t.Fatal(err)
	}
	if size := f.host.DiskUsage(t.Context(), f.path("pg data"), time.Minute); size < 1<<20 || size > 8<<20 {
		t.Errorf("it takes %d bytes", size)
	}
}
