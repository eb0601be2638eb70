//go:build slow

package host

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"testing/iotest"

	"github.com/requeen/requeen/internal/repository/archive"
	"github.com/requeen/requeen/internal/repository/restic"
	"github.com/requeen/requeen/internal/world/helper/changes"
	"github.com/requeen/requeen/internal/world/helper/staging"
)

// stageHost is a host whose place was restored from a snapshot of the directory "from".
type stageHost struct {
	*copyHost
	*restic.SourceReader
	fetched, failsAfter int // bytes
}

const largeFile = 20 << 20

var errLine = errors.New("the line is down")

func (s *stageHost) Fetch(ctx context.Context, ids []staging.ChunkID, send func(staging.CompressedChunk) error) error {
	return s.SourceReader.Fetch(ctx, ids, func(c staging.CompressedChunk) error {
		if s.failsAfter > 0 && s.fetched >= s.failsAfter {
			return errLine
		}
		content, err := archive.DecompressAll(c.Frame)
		s.fetched += len(content)
		return errors.Join(err, send(c))
	})
}

func newStageHost(t *testing.T) *stageHost {
	t.Helper()
	s := &stageHost{copyHost: newCopyHost(t)}
	large := make([]byte, largeFile)
	_, _ = rand.NewChaCha8([32]byte{}).Read(large)
	for name, content := range map[string]string{"large": string(large), "a/same": "same", "a/twin": "same", "a/rots": "sound", "a/b/late": "early",
		"gone/file": "gone", "odd\xff": "odd", "mode": "mode", "app.db": "SQLite format 3\x00" + strings.Repeat("p", 496)} {
		write(t, s.path("from/"+name), content, 0o644)
	}
	same, _ := os.Stat(s.path("from/a/same"))
	s.must(errors.Join(syscall.Mkfifo(s.path("from/pipe"), 0o640), os.Mkdir(s.path("from/empty"), 0o750), os.Chtimes(s.path("from/a/twin"), same.ModTime(), same.ModTime())))
	added, err := s.repo.ServeToHost(t.Context(), restic.Access{MayAdd: true}, func(ctx context.Context, password string, conn io.ReadWriter) error {
		_, err := s.host.RunResticBackup(ctx, ResticBackupRequest{MachineID: "machine1", HelperWorkDir: s.dir}, ResticConnection{PasswordAndStorageSettings: password, Conn: conn})
		return err
	})
	s.must(err)
	s.SourceReader, err = s.repo.OpenSourceReader(t.Context(), added.SnapshotIDs[0], "volume-pg")
	s.must(err)
	s.r.ID, s.r.Fill, s.r.Bytes = "r0.volume.pg", false, largeFile
	s.r.Snapshot = &ResticSnapshot{ID: added.SnapshotIDs[0], TopLevelDataFolder: "volume-pg", Tree: &SnapshotTree{Source: s, Progress: func(int64) {}},
		WithConnection: func(ctx context.Context, run func(context.Context, ResticConnection) error) error {
			_, err := s.repo.ServeToHost(ctx, restic.Access{VisibleSnapshotIDs: added.SnapshotIDs}, func(ctx context.Context, password string, conn io.ReadWriter) error {
				return run(ctx, ResticConnection{PasswordAndStorageSettings: password, Conn: conn})
			})
			return err
		}}
	s.swaps()
	s.r.ID = "r1.volume.pg"
	return s
}

func (s *stageHost) live(name string) string { return filepath.Join(s.r.Place, name) }

func (d *dataHost) stage(archive io.Reader) error {
	d.r.OnlyStage = true
	defer func() { d.r.OnlyStage = false }()
	_, err := d.restore(archive)
	return err
}

// describe returns a line for each entry, with all that a restore sets.
func (s *stageHost) describe(top string, withLinks bool) (lines []string) {
	s.t.Helper()
	s.must(filepath.Walk(top, func(name string, info fs.FileInfo, err error) error {
		if err != nil || strings.HasPrefix(info.Name(), ".requeen-") {
			return filepath.SkipDir
		}
		target, _ := os.Readlink(name)
		attributes, _ := changes.ExtendedAttributes(name)
		line := fmt.Sprintf("%q %s %s %q", strings.TrimPrefix(name, top), info.Mode(), target, attributes)
		if name != top {
			line += info.ModTime().String()
		}
		if info.Mode().IsRegular() {
			if line += fmt.Sprintf(" %.4x", staging.ChunkIDOf([]byte(read(s.t, name)))); withLinks {
				line += fmt.Sprint(" names: ", info.Sys().(*syscall.Stat_t).Nlink)
			}
		}
		lines = append(lines, line)
		return nil
	}))
	return lines
}

// swaps finishes the restore, and asserts that the place is as in the backup and which files are set aside.
func (s *stageHost) swaps(aside ...string) {
	s.t.Helper()
	done, err := s.restore(nil)
	s.must(err)
	s.isSwapped(done.Asides, aside...)
}

func (s *stageHost) isSwapped(setAsides []string, aside ...string) {
	s.t.Helper()
	if got, want := s.describe(s.r.Place, true), s.describe(s.path("from"), true); !slices.Equal(got, want) {
		s.t.Errorf("the place has\n%s\nand the backup\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
	var got []string
	for _, top := range setAsides {
		s.must(filepath.Walk(top, func(name string, info fs.FileInfo, err error) error {
			if err == nil && info.Mode().IsRegular() {
				got = append(got, strings.TrimPrefix(name, top+"/"))
			}
			return err
		}))
	}
	if !slices.Equal(got, aside) {
		s.t.Errorf("set aside are %q, want %q", got, aside)
	}
}

// overwrite changes the beginning of a file, and leaves its size and time as they were.
func (s *stageHost) overwrite(name string) {
	s.t.Helper()
	info, err := os.Stat(s.live(name))
	s.must(err)
	f, err := os.OpenFile(s.live(name), os.O_WRONLY, 0)
	s.must(err)
	_, err = f.WriteString("XX")
	s.must(errors.Join(err, f.Close(), os.Chtimes(s.live(name), info.ModTime(), info.ModTime())))
}

func TestOnlyTheDifferenceIsFetchedAndSetAside(t *testing.T) {
	for _, isMountPoint := range []bool{false, true} {
		t.Run(fmt.Sprint("mount point ", isMountPoint), func(t *testing.T) {
			s := newStageHost(t)
			if isMountPoint {
				write(t, s.path("mounts"), "1 1 0:1 / "+strings.ReplaceAll(s.r.Place, " ", `\040`)+" rw - ext4 /dev/x rw\n", 0o644)
			}
			s.overwrite("a/rots")
			write(t, s.live("added/file"), "added", 0o600)
			s.must(errors.Join(os.RemoveAll(s.live("gone")), os.Symlink("/etc", s.live("gone")), os.Chmod(s.live("mode"), 0o600),
				os.Remove(s.live("a/twin")), os.Link(s.live("a/same"), s.live("a/twin"))))
			before := s.describe(s.r.Place, false)
			s.must(s.stage(nil))
			if after := s.describe(s.r.Place, false); !slices.Equal(before, after) {
				t.Errorf("the stage has changed the place from\n%q\nto\n%q", before, after)
			}
			if s.fetched != len("sound"+"gone") {
				t.Errorf("the stage has fetched %d bytes", s.fetched)
			}

			s.overwrite("a/b/late")
			s.overwrite("base/2")
			s.must(errors.Join(os.Remove(s.live("odd\xff")), os.Remove(s.live("a/twin"))))
			write(t, s.live("later"), "later", 0o600)
			s.swaps("a/b/late", "a/rots", "added/file", "app.db", "base/1", "base/2", "later", "mode")
			if s.fetched != len("sound"+"gone"+"early"+"row") {
				t.Errorf("%d bytes were fetched in all", s.fetched)
			}
		})
	}
}

func TestADatabaseIsSetAsideWhole(t *testing.T) {
	s := newStageHost(t)
	s.r.Snapshot.Tree.ForbidsHardLinks = true
	s.overwrite("large")
	s.must(s.stage(nil))
	s.swaps(".hidden", "a/b/late", "a/rots", "a/same", "a/twin", "app.db", "base/1", "base/2", "gone/file", "large", "mode", "odd\xff")
	if largestChunk := 8 << 20; s.fetched > largestChunk {
		t.Errorf("%d bytes were fetched for one chunk", s.fetched)
	}
}

func TestAnInterruptedStageKeepsItsChunks(t *testing.T) {
	s := newStageHost(t)
	s.must(os.Remove(s.live("large")))
	s.failsAfter = largeFile / 2
	if err := s.stage(nil); !errors.Is(err, errLine) {
		t.Fatal(err)
	}
	s.r.ID, s.failsAfter = "r2.volume.pg", 0
	s.swaps("app.db")
	if left, _ := filepath.Glob(s.r.Place + ".requeen-r1*"); s.fetched != largeFile || len(left) > 0 {
		t.Errorf("%d bytes were fetched for %d, and %q are left", s.fetched, largeFile, left)
	}
}

// restic also fails at its end on a share whose attributes it can't remove.
func TestTheWorkOfAFailedResticIsCompleted(t *testing.T) {
	for _, isWave := range []bool{false, true} {
		t.Run(fmt.Sprint("wave ", isWave), func(t *testing.T) {
			s := newStageHost(t)
			s.must(os.RemoveAll(s.r.Place))
			serve, runs := s.r.Snapshot.WithConnection, 0
			s.r.Snapshot.WithConnection = func(ctx context.Context, run func(context.Context, ResticConnection) error) error {
				runs++
				err := serve(ctx, run)
				flat, _ := filepath.Glob(s.r.Place + ".*/data/mode")
				nested, _ := filepath.Glob(s.r.Place + ".*/data/*/*/mode")
				return errors.Join(err, os.WriteFile(append(flat, nested...)[0], []byte("\x00\x00\x00\x00"), 0o600), ErrUnpack)
			}
			if isWave {
				s.unpackTogether(nil, unpackingOf(s.r, nil))
			}
			if s.swaps(); runs != 1 || s.fetched != len("mode") {
				t.Errorf("restic has run %d times, and %d bytes were fetched after it", runs, s.fetched)
			}
		})
	}
}

func TestAnIncompleteStageDoesNotPassForWhole(t *testing.T) {
	s := newStageHost(t)
	for _, next := range []string{"r1.volume.pg", "r3.volume.pg"} { // the same restore, and another one
		s.must(os.RemoveAll(s.r.Place))
		s.r.IsIncomplete = true
		s.must(s.stage(nil))
		laid, _ := filepath.Glob(s.r.Place + ".*.new/mode")
		staged, _ := filepath.Glob(s.r.Place + ".*/data/mode")
		s.must(os.Remove(append(laid, staged...)[0]))
		s.r.ID, s.r.IsIncomplete = next, false
		s.swaps()
		s.r.ID = "r2.volume.pg"
	}
}

func TestAWriteAfterARefusedSwapIsCaught(t *testing.T) {
	s := newStageHost(t)
	unused := s.r.Unused
	s.r.Unused = func(context.Context) error { return errLine }
	if _, err := s.restore(nil); !errors.Is(err, errLine) {
		t.Fatal(err)
	}
	s.overwrite("a/b/late")
	s.r.Unused = unused
	s.swaps("a/b/late", "app.db")
}

func TestStagedPlacesAreSwappedAfterOneQuestion(t *testing.T) {
	s := newStageHost(t)
	first, second := s.r, s.r
	second.ID, second.Place = "r1.volume.second", s.path("docker/volumes/second/_data")
	write(t, second.Place+"/old", "old", 0o600)
	all := []DataRestore{first, second}
	stageAll := func() {
		for _, s.r = range all {
			s.must(s.stage(nil))
		}
	}
	stageAll()
	before := s.describe(first.Place, false)
	asides, err := s.host.SwapStaged(t.Context(), all, func(context.Context) error { return errLine })
	if after := s.describe(first.Place, false); !errors.Is(err, errLine) || len(asides) > 0 || !slices.Equal(before, after) {
		t.Fatalf("a refused swap returns %q and %v, and leaves %q", asides, err, after)
	}

	stageAll()
	write(t, first.Place+"/later", "later", 0o600)
	questions := 0
	asides, err = s.host.SwapStaged(t.Context(), all, func(context.Context) error { questions++; return nil })
	if err != nil || len(asides) != 2 || questions != 1 {
		t.Fatalf("the swap returns %q and %v after %d questions", asides, err, questions)
	}
	s.r = first
	s.isSwapped(asides[0], "app.db", "later")
	s.r = second
	s.isSwapped(asides[1], "old")
}

func TestAStageThatNeedsAFetchIsLeftToItsOwnRestore(t *testing.T) {
	s := newStageHost(t)
	s.must(s.stage(nil))
	s.overwrite("a/b/late")
	asides, err := s.host.SwapStaged(t.Context(), []DataRestore{s.r}, func(context.Context) error { return nil })
	if err == nil || len(asides) > 0 {
		t.Fatalf("a tree that shares a changed file is swapped in: %q, %v", asides, err)
	}
	s.swaps("a/b/late", "app.db")
}

func TestAStageThatIsGivenUpLeavesNoLink(t *testing.T) {
	s := newStageHost(t)
	before := s.describe(s.r.Place, true)
	s.must(s.stage(nil))
	left, _ := filepath.Glob(s.r.Place + ".requeen-r1*")
	s.must(s.host.RemoveDataAside(t.Context(), "prod", 7, "machine1", s.r.ID, left[0]))
	if after := s.describe(s.r.Place, true); !slices.Equal(before, after) || exists(s.path("state/restores/"+s.r.ID)) {
		t.Errorf("the record is left, or the place has changed from\n%q\nto\n%q", before, after)
	}
}

func TestAStagedArchiveServesTheNextRestore(t *testing.T) {
	d := newDataHost(t)
	d.r.ID = "r1.volume.pg"
	if err := d.stage(d.whole()); err != nil {
		t.Fatal(err)
	}
	d.holds("old")
	d.r.ID = "r2.volume.pg"
	if err := d.stage(iotest.ErrReader(errFetchedAgain)); err != nil {
		t.Fatal(err)
	}
	d.r.ID, d.r.SHA256 = "r3.volume.pg", "01"
	if err := d.stage(iotest.ErrReader(errFetchedAgain)); !errors.Is(err, errFetchedAgain) {
		t.Fatalf("the data of another backup were taken: %v", err)
	}
	if err := d.stage(d.whole()); err != nil {
		t.Fatal(err)
	}
	if _, err := d.restore(iotest.ErrReader(errFetchedAgain)); err != nil {
		t.Fatal(err)
	}
	d.isRestored()
}
