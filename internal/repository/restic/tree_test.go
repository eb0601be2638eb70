package restic

import (
	"context"
	"crypto/sha256"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/requeen/requeen/internal/repository/archive"
	"github.com/requeen/requeen/internal/repository/store/file"
	"github.com/requeen/requeen/internal/repository/store/storetest"
	"github.com/requeen/requeen/internal/testing/seed"
	"github.com/requeen/requeen/internal/world/helper/staging"
)

// copied is a source, its repository, and a copy that builds keep up with it.
type copied struct {
	*testing.T
	repo      Repository
	dir, live string
	listed    int // the files in the last listing that was sent
	*SourceReader
}

func newCopied(t *testing.T) *copied {
	t.Helper()
	dir := t.TempDir()
	t.Chdir(dir)
	c := &copied{T: t, dir: dir, live: dir + "/volume-a/_data"}
	c.repo = Repository{Store: file.Open(storetest.At(t, "file://"+dir+"/repo")), Prefix: "node/", Password: NewPassword()}
	must(t, c.repo.Create(t.Context()))
	must(t, os.MkdirAll(c.live, 0o755))
	must(t, os.MkdirAll("copy/data", 0o700))
	return c
}

func (c *copied) Listing(ctx context.Context, known map[string]staging.Subtree) ([]staging.Directory, error) {
	list, err := c.SourceReader.Listing(ctx, known)
	for _, d := range list {
		c.listed += len(d.Files)
	}
	return list, err
}

func (c *copied) build(snapshot string) staging.TransferStats {
	var err error
	c.SourceReader, err = c.repo.OpenSourceReader(c.Context(), snapshot, "volume-a")
	must(c.T, err)
	c.listed = 0
	transfer, err := c.buildFrom(c, snapshot)
	must(c.T, err)
	return transfer
}

func (c *copied) buildFrom(source staging.Source, version string) (staging.TransferStats, error) {
	here, there := net.Pipe()
	defer func() { _ = here.Close() }()
	go func() {
		_ = staging.Serve(c.dir+"/copy", "", archive.DecompressWithin, there, there)
		_ = there.Close()
	}()
	return staging.RequestAndServeBuild(c.Context(), staging.Request{Version: version}, source, here, here, func(int64) {})
}

func (c *copied) backUp() string {
	added, err := c.repo.RunLocally(c.Context(), Access{MayAdd: true}, Command{Args: []string{"backup", "volume-a/_data"}})
	must(c.T, err)
	return added.SnapshotIDs[0]
}

func (c *copied) restore(from Repository, snapshot, target string) {
	must(c.T, os.RemoveAll(target))
	_, err := from.RunLocally(c.Context(), Access{VisibleSnapshotIDs: []string{snapshot}},
		Command{Args: []string{"restore", "--no-lock", snapshot, "--target=" + target}})
	must(c.T, err)
}

// update brings the copy to a new backup, and compares it with a fresh restore of that.
func (c *copied) update() staging.TransferStats {
	c.Helper()
	snapshot := c.backUp()
	c.restore(c.repo, snapshot, "fresh")
	before := storetest.Keys(c.T, c.repo.Store, "node/")
	d := c.build(snapshot)
	got, want := describeTree(c.T, "copy/data"), describeTree(c.T, "fresh/volume-a/_data")
	for _, line := range slices.Concat(got, want) {
		if isInCopy := slices.Contains(got, line); isInCopy != slices.Contains(want, line) {
			c.Errorf("in the copy %v, in a fresh restore %v: %s", isInCopy, !isInCopy, line)
		}
	}
	if storetest.Keys(c.T, c.repo.Store, "node/") != before {
		c.Error("the build has changed the repository")
	}
	return d
}

// describeTree returns a line for each entry, with all that a restore sets.
func describeTree(t *testing.T, top string) (lines []string) {
	t.Helper()
	firstNames := map[uint64]string{}
	must(t, filepath.Walk(top, func(name string, info fs.FileInfo, err error) error {
		if err != nil {
			return err
		}
		st, relative := info.Sys().(*syscall.Stat_t), strings.TrimPrefix(name, top)
		if _, has := firstNames[st.Ino]; !has {
			firstNames[st.Ino] = relative
		}
		var content []byte
		if info.Mode().IsRegular() {
			content, err = os.ReadFile(name)
		}
		target, _ := os.Readlink(name)
		line := fmt.Sprintf("%q %v %d:%d %d %.4x %q, also %q", relative, info.Mode(), st.Uid, st.Gid, info.ModTime().UnixNano(), sha256.Sum256(content), target, firstNames[st.Ino])
		for _, attribute := range []string{"user.0", "user.1", defaultACL, "system.posix_acl_access"} {
			value := make([]byte, 100)
			n, _ := unix.Lgetxattr(name, attribute, value)
			line += fmt.Sprintf(" %x", value[:max(n, 0)])
		}
		lines = append(lines, line)
		return err
	}))
	return lines
}

const defaultACL = "system.posix_acl_default"

// changeAtRandom makes one change. Many fail, as where a name is taken.
func changeAtRandom(r *rand.Rand, top string) {
	var all, dirs []string
	_ = filepath.Walk(top, func(name string, info fs.FileInfo, _ error) error {
		if all = append(all, name); info.IsDir() {
			dirs = append(dirs, name)
		}
		return nil
	})
	old, dir := all[r.IntN(len(all))], dirs[r.IntN(len(dirs))]
	fresh := dir + "/" + []string{"a", "b", "c", "d", "e", "o\"d\xff\n"}[r.IntN(6)]
	info, _ := os.Lstat(old)
	isPlain, text := info.IsDir() || info.Mode().IsRegular(), []byte(strings.Repeat(fmt.Sprint(r.Int()), r.IntN(3)))
	switch n := r.IntN(17); {
	case n < 3:
		_ = os.Mkdir(fresh, 0o755)
	case n < 6:
		_ = os.Remove(fresh)
		_ = os.WriteFile(fresh, text, 0o644)
	case n == 6 && info.Mode().IsRegular():
		_ = os.WriteFile(old, text, 0o644)
		_ = os.Chtimes(old, time.Time{}, info.ModTime())
	case n == 7 && old != top:
		_ = os.RemoveAll(old)
		_ = os.Symlink([]string{"/nowhere/x", "/nowhere/y"}[r.IntN(2)], old)
	case n == 8 && old != top:
		_ = os.RemoveAll(old)
	case n == 9 && old != top:
		_ = os.Rename(old, fresh)
	case n == 10 || n == 11:
		_ = os.Link(old, fresh)
	case n == 12 && isPlain:
		_ = syscall.Chmod(old, 0o700|r.Uint32N(0o10000))
	case n == 13:
		_ = os.Lchown(old, r.IntN(3), r.IntN(3))
	case n == 14:
		_ = unix.Lsetxattr(old, fmt.Sprint("user.", r.IntN(2)), append(text, '.'), 0)
		_ = unix.Lremovexattr(old, fmt.Sprint("user.", r.IntN(2)))
	case n == 15: // user::rwx, user:7:r--, group::r-x, mask::r-x, other::---
		_ = unix.Lsetxattr(dir, defaultACL, []byte("\x02\x00\x00\x00\x01\x00\x07\x00\xff\xff\xff\xff\x02\x00\x04\x00\x07\x00\x00\x00"+
			"\x04\x00\x05\x00\xff\xff\xff\xff\x10\x00\x05\x00\xff\xff\xff\xff\x20\x00\x00\x00\xff\xff\xff\xff"), 0)
	default:
		_ = unix.Mkfifo(fresh, 0o600)
	}
}

func TestAnUpdatedCopyEqualsAFreshRestore(t *testing.T) {
	seed.Report(t)
	c, r := newCopied(t), rand.New(rand.NewPCG(uint64(seed.Value()), 46))
	for _, count := range []int{400, 150, 30, 150} {
		for range count {
			changeAtRandom(r, c.live)
		}
		c.update()
	}
}

// With fs.protected_regular, even root can't open another user's file in a sticky directory with O_CREAT.
func TestAnotherUsersFilesInAStickyDirectoryAreUpdated(t *testing.T) {
	c := newCopied(t)
	shell(t, c.live, `mkdir -m 1777 tmp; cd tmp; echo old >file; echo same >first; ln -s file link; mkfifo pipe; [ "$(id -u)" != 0 ] || chown -h 7 ./*`)
	c.update()
	shell(t, c.live+"/tmp", "echo changed | dd of=file conv=nocreat; ln first second; touch -ch link pipe")
	c.update()
}

func TestOnlyChangesTravel(t *testing.T) {
	c := newCopied(t)
	large := make([]byte, 24<<20) // a chunk has at most 8 MiB
	_, _ = rand.NewChaCha8([32]byte{}).Read(large)
	must(t, os.WriteFile(c.live+"/table", large, 0o600))
	shell(t, c.live, "mkdir -p a b still/below; touch still/1 still/below/2; echo linked >a/x; ln a/x b/x; echo same >same")
	c.update()
	if d := c.update(); d != (staging.TransferStats{}) || c.listed != 4 {
		t.Errorf("nothing has changed, and the transfer is %+v after a listing of %d files", d, c.listed)
	}

	shell(t, c.live, "mv b c") // a/x shows no change, and has to be linked anew
	if d := c.update(); d != (staging.TransferStats{}) {
		t.Errorf("after a rename: %+v", d)
	}

	shell(t, c.live, "printf page | dd of=table conv=notrunc; chmod 640 table")
	if d := c.update(); d.Files != 1 || d.Bytes > 8<<20 {
		t.Errorf("after a write into a large file: %+v", d)
	}

	shell(t, c.live, "truncate -s 20000000 table")
	shell(t, "copy/data", "printf harm | dd of=table conv=notrunc; rm still/below/2")
	c.update()

	must(t, os.RemoveAll("copy"))
	shell(t, c.dir, "mkdir copy; mv fresh/volume-a/_data copy/data")
	if d := c.update(); d.Bytes != 0 {
		t.Errorf("for a copy that restic has made: %+v", d)
	}
}

func TestFilesBesideAStreamAreCopied(t *testing.T) {
	c := newCopied(t)
	shell(t, c.dir, "echo row >volume-a/_data/table; echo archive >"+StreamFileName)
	stream, err := c.repo.RunLocally(t.Context(), Access{MayAdd: true}, Command{Args: []string{"backup", StreamFileName}})
	must(t, err)
	both, err := c.repo.ComposeSnapshot(t.Context(), &Composition{Folders: []ComposedFolder{
		{Name: "volume-a", SourceSnapshotID: stream.SnapshotIDs[0], RequiredEntryName: StreamFileName}, {Name: "volume-a", SourceSnapshotID: c.backUp(), SnapshotDir: "volume-a", RequiredEntryName: "_data"}}})
	must(t, err)
	alone, err := c.repo.ComposeSnapshot(t.Context(), &Composition{Folders: []ComposedFolder{{Name: "volume-a", SourceSnapshotID: stream.SnapshotIDs[0], RequiredEntryName: StreamFileName}}})
	must(t, err)
	for snapshot, hasFiles := range map[string]bool{both.SnapshotIDs[0]: true, alone.SnapshotIDs[0]: false} {
		tree, err := c.repo.OpenSourceReader(t.Context(), snapshot, "volume-a")
		must(t, err)
		tree.HasIgnoredTarStream = true
		top, err := tree.RootEntryJSON(t.Context())
		if must(t, err); (rawNode(top).fields().Name == "_data") != hasFiles || (top != nil) != hasFiles {
			t.Errorf("the folder has files: %v, and its top is %s", hasFiles, top)
		}
	}
	var tar strings.Builder
	if must(t, c.repo.runResticDump(t.Context(), both.SnapshotIDs[0], "/volume-a/"+StreamFileName, nil, &tar)); tar.String() != "archive\n" {
		t.Errorf("the stream beside the files is %q", tar.String())
	}
}
