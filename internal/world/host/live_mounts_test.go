//go:build slow

package host

import (
	"os"
	"slices"
	"testing"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
)

func TestInsideComparesAMountWithItsPlaceOnTheHost(t *testing.T) {
	f := newFakeHost(t)
	root := f.path("data")
	write(t, root+"/file", "", 0o600)
	// This process stands for a container, and its root for a mount.
	mounts := []state.LiveMount{{Process: os.Getpid(), Target: "/", Path: "/"}, {Process: os.Getpid(), Target: "/", Path: root},
		{Process: os.Getpid(), Target: root, Path: "/"}, {Process: 1 << 30, Target: "/", Path: root}}
	seen, err := f.host.InspectLiveMounts(t.Context(), "machine1", mounts)
	outdated := lists.Map(seen, func(m state.LiveMount) bool { return m.IsOutdated })
	if err != nil || !slices.Equal(outdated, []bool{false, true, false, false}) {
		t.Errorf("of its place, another place, no mount point and no process, outdated are %v: %v", outdated, err)
	}
	if root := seen[0]; root.Seen == nil || !root.Seen.HasFiles || root.ChangedAt.IsZero() || seen[3].Seen != nil {
		t.Errorf("the root is observed as %+v, and the mount of no process as %+v", root, seen[3])
	}
}

func TestInsideTellsAnUnreadableMountFromAnEndedProcess(t *testing.T) {
	f := newFakeHost(t)
	mounts := []state.LiveMount{{Process: os.Getpid(), Target: "/", Path: f.path("gone")}, {Process: 1 << 30, Target: "/", Path: "/"}}
	seen, err := f.host.InspectLiveMounts(t.Context(), "machine1", mounts)
	if err != nil || !seen[0].IsUnreadable || seen[1].IsUnreadable {
		t.Errorf("the mounts are %+v: %v", seen, err)
	}
}

func TestInsideFindsAMountThatMayHaveComeTooLate(t *testing.T) {
	f := newFakeHost(t)
	mounts := []state.LiveMount{
		{Process: os.Getpid(), Target: "/proc", Path: "/proc"},
		{Process: os.Getpid(), Target: "/proc", Path: "/proc/self"}, // as after a bind mount within one file system
		{Process: os.Getpid(), Target: "/proc", Path: "/"},
	}
	seen, err := f.host.InspectLiveMounts(t.Context(), "machine1", mounts)
	below := lists.Map(seen, func(m state.LiveMount) bool { return m.MayBeBelowMount })
	if err != nil || !slices.Equal(below, []bool{false, true, true}) {
		t.Errorf("the mounts are observed as %+v: %v", seen, err)
	}
}

func TestAReplacedFileIsNotBelowAMount(t *testing.T) {
	seen := parseMountedFile("2049:12:-rw-r--r--")
	if seen.mayBeBelow(parseMountedFile("2049:13:-rw-r--r--")) || !seen.mayBeBelow(parseMountedFile("2050:12:-rw-r--r--")) {
		t.Error("only another file system shows that a file lies below a mount")
	}
}
