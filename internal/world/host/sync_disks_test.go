package host

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/world/host/hosttest"
	"github.com/requeen/requeen/internal/world/host/scripts"
	"github.com/requeen/requeen/internal/world/host/ssh"
)

// newDisks returns disks in a directory. The next sync of them fails after failOnce was called.
func newDisks(t *testing.T) (_ HostDiskSyncer, failOnce func()) {
	dir := t.TempDir()
	hosttest.FakeID(t, dir)
	hosttest.Write(t, filepath.Join(dir, "sync"), failingSync, 0o755)
	pool, err := NewPool([]ssh.Target{{Name: "m1", Local: true}}, Options{testOnlyStateDir: dir})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = pool.Close() })
	h, _ := pool.Host("m1")
	h.Env = []string{"PATH=" + dir + ":" + os.Getenv("PATH")}
	return HostDiskSyncer{Host: h, EngineDataRoot: dir}, func() { hosttest.Write(t, filepath.Join(dir, "sync.fails"), "", 0o600) }
}

// failingSync reports a failed write once, as Linux does, if the file sync.fails lies beside it.
const failingSync = `#!/bin/sh
[ "$1" = -f ] && rm "$0.fails" 2>/dev/null || exit 0
echo 'Input/output error' >&2; exit 1
`

func TestAFailedSyncTearsTheImagesOfALoad(t *testing.T) {
	ids := []string{"sha256:" + strings.Repeat("a", 64)}
	for _, isOwnSync := range []bool{true, false} {
		disks, failOnce := newDisks(t)
		err := disks.LoadImagesAndSync(t.Context(), ids, func() error {
			if failOnce(); !isOwnSync && disks.Sync(t.Context(), time.Now()) == nil {
				t.Error("the other sync has succeeded")
			}
			return nil
		})
		if torn, _ := disks.PossiblyCorruptImages(t.Context()); !errors.Is(err, ErrDiskSyncFailed) || !slices.Equal(torn, ids) {
			t.Errorf("its own sync fails: %v; torn are %q after: %v", isOwnSync, torn, err)
		}
		err = disks.LoadImagesAndSync(t.Context(), ids, func() error { return nil })
		if torn, _ := disks.PossiblyCorruptImages(t.Context()); err != nil || len(torn) > 0 {
			t.Errorf("after another load torn are %q: %v", torn, err)
		}
	}
}

func TestARebootTearsAllImagesOfALoad(t *testing.T) {
	disks, _ := newDisks(t)
	dir := disks.EngineDataRoot
	ids := []string{"sha256:" + strings.Repeat("a", 64), "sha256:" + strings.Repeat("b", 64), "sha256:" + strings.Repeat("c", 64)}
	errReboot := errors.New("the host reboots")
	reboot := func() error {
		records, _ := filepath.Glob(filepath.Join(dir, "loading", "*"))
		for _, record := range records {
			hosttest.Write(t, record, "an earlier boot\n", 0o600)
		}
		return errReboot
	}
	for _, c := range []struct {
		loaded []string
		load   func() error
		torn   []string
	}{
		{ids, reboot, ids},
		{ids[:2], func() error { return nil }, ids[2:]},
	} {
		if err := disks.LoadImagesAndSync(t.Context(), c.loaded, c.load); err != nil && !errors.Is(err, errReboot) {
			t.Fatal(err)
		}
		if torn, err := disks.PossiblyCorruptImages(t.Context()); err != nil || !slices.Equal(torn, c.torn) {
			t.Errorf("torn are %q, want %q: %v", torn, c.torn, err)
		}
	}
}

func TestTheLastSyncFailsIfAnotherHasFailedDuringTheRun(t *testing.T) {
	disks, failOnce := newDisks(t)
	failOnce()
	other := ssh.Command{Script: scripts.GuardPrelude + `dir=$1; sync -f "$1"`, Args: []string{disks.EngineDataRoot}}
	if disks.Host.Run(t.Context(), other) == nil {
		t.Fatal("the other sync has succeeded")
	}
	if err := disks.Sync(t.Context(), time.Now().Add(-time.Hour)); !errors.Is(err, ErrDiskSyncFailed) {
		t.Errorf("in that run: %v", err)
	}
	if err := disks.Sync(t.Context(), time.Now()); err != nil {
		t.Errorf("in the next run: %v", err)
	}
}

func TestASyncThatHangsFails(t *testing.T) {
	disks, _ := newDisks(t)
	hosttest.Write(t, filepath.Join(disks.EngineDataRoot, "sync"), "#!/bin/sh\nexec sleep 600\n", 0o755)
	disks.Host.Env = append(disks.Host.Env, "sync_seconds=0.2")
	if err := disks.Sync(t.Context(), time.Now()); !errors.Is(err, ErrDiskSyncFailed) {
		t.Errorf("got %v", err)
	}
}

func TestTheSyncOfUutilsGetsAnOption(t *testing.T) {
	for version, want := range map[string]string{"sync (uutils coreutils) 0.8.0": "-d file\n", "sync (GNU coreutils) 9.7": "file\n"} {
		disks, _ := newDisks(t)
		hosttest.Write(t, filepath.Join(disks.EngineDataRoot, "sync"), "#!/bin/sh\n[ \"$1\" != --version ] || set -- '"+version+"'\nprintf '%s\\n' \"$*\"\n", 0o755)
		if got, err := disks.Host.Output(t.Context(), ssh.Command{Script: scripts.GuardPrelude + "sync file"}); got != want || err != nil {
			t.Errorf("%s gets %q: %v", version, got, err)
		}
	}
}
