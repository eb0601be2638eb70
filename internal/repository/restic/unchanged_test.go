package restic

import (
	"errors"
	"os"
	"path"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/repository/store/file"
	"github.com/requeen/requeen/internal/repository/store/storetest"
	"github.com/requeen/requeen/internal/world/helper/changes"
)

// storedVolume is a repository and the directory root, in whose folder volume-a the sources lie.
type storedVolume struct {
	Repository
	root string
}

func newStoredVolume(t *testing.T, script string) storedVolume {
	t.Helper()
	root, err := os.MkdirTemp("/var/tmp", "requeen-test") // on a disk, where mmap sets timestamps
	must(t, err)
	t.Cleanup(func() { _ = os.RemoveAll(root) })
	t.Chdir(root)
	shell(t, root, "mkdir -p volume-a/_data && cd volume-a/_data && "+script)
	storage := file.Open(storetest.At(t, "file://"+root+"/repo"))
	v := storedVolume{Repository{Store: storage, Prefix: "node/", Password: NewPassword()}, root}
	must(t, v.Create(t.Context()))
	return v
}

func (v storedVolume) baseline(t *testing.T, name string, excluded ...string) *changes.ChangeTracker {
	t.Helper()
	tree, err := changes.RecordBaseline(changes.Source{
		Path:       path.Join(v.root, "volume-a", name),
		IsExcluded: func(relative string) bool { return slices.Contains(excluded, relative) },
	})
	must(t, err)
	t.Cleanup(tree.Close)
	return tree
}

// backUp stores a source as a backup does. It calls meanwhile between the flush and restic.
func (v storedVolume) backUp(t *testing.T, name string, meanwhile func()) (snapshot string) {
	t.Helper()
	tree := v.baseline(t, name)
	must(t, changes.FlushAndAwaitNewTimestamp([]*changes.ChangeTracker{tree}))
	meanwhile()
	read, err := v.RunLocally(t.Context(), Access{MayAdd: true}, Command{Args: []string{"backup", "volume-a/" + name}})
	must(t, err)
	_, err = tree.CompareAndCopyChanges(t.Context(), changes.CompareOptions{})
	must(t, err)
	folder := ComposedFolder{
		Name: "volume-a", SourceSnapshotID: read.SnapshotIDs[0], SnapshotDir: "volume-a", RequiredEntryName: name,
	}
	for _, e := range tree.CopiedOrStaleEntries() {
		e.Path = path.Join(name, e.Path)
		folder.OverridingEntries = append(folder.OverridingEntries, e)
	}
	composed, err := v.ComposeSnapshot(t.Context(), &Composition{Time: time.Now(), Folders: []ComposedFolder{folder}})
	must(t, err)
	return composed.SnapshotIDs[0]
}

func (v storedVolume) isUnchanged(t *testing.T, snapshot, name string, excluded ...string) bool {
	t.Helper()
	digests, err := v.FolderDigests(t.Context(), snapshot, []string{"volume-a"})
	must(t, err)
	return digests[0] == v.baseline(t, name, excluded...).Summary.Digest
}

func TestEveryChangeAltersTheDigest(t *testing.T) {
	v := newStoredVolume(t, `mkdir -p a/deep b empty; echo one >a/deep/x; echo two >b/x; ln b/x hard; ln -s b link
		mkfifo pipe; echo odd >"$(printf 'o"d\377\nd')"; touch -d 1960-01-01 old; chmod 4755 old`)
	for _, change := range []string{
		"touch -r a/deep/x ../was; echo ONE >a/deep/x; touch -r ../was a/deep/x",
		"chmod u-s old",
		"touch empty",
		"ln a/deep/x ../outside",
		"mv a c; mv b a; mv c b",
		"ln -sfn a link",
		"rm pipe",
	} {
		snapshot := v.backUp(t, "_data", func() {})
		if !v.isUnchanged(t, snapshot, "_data") {
			t.Fatalf("before %q: the files differ from their own snapshot", change)
		}
		if v.isUnchanged(t, snapshot, "_data", "old") {
			t.Fatal("a snapshot with a file that is now excluded counts as unchanged")
		}
		shell(t, v.root+"/volume-a/_data", change)
		if v.isUnchanged(t, snapshot, "_data") {
			t.Errorf("%q is no change", change)
		}
	}
}

func TestDigestOfASingleFile(t *testing.T) {
	v := newStoredVolume(t, "echo one >../file")
	snapshot := v.backUp(t, "file", func() {})
	if !v.isUnchanged(t, snapshot, "file") || v.isUnchanged(t, snapshot, "_data") {
		t.Error("the snapshot must match its own source, and no other")
	}
	shell(t, v.root, "echo two >volume-a/file")
	if v.isUnchanged(t, snapshot, "file") {
		t.Error("a write is no change")
	}
}

func TestWritesThroughMmapAlterTheDigest(t *testing.T) {
	v := newStoredVolume(t, "head -c 4096 /dev/zero >mapped")
	mapped, err := os.OpenFile("volume-a/_data/mapped", os.O_RDWR, 0)
	must(t, err)
	defer func() { _ = mapped.Close() }()
	page, err := syscall.Mmap(int(mapped.Fd()), 0, 4096, syscall.PROT_WRITE, syscall.MAP_SHARED)
	must(t, err)
	defer func() { _ = syscall.Munmap(page) }()

	page[0]++
	snapshot := v.backUp(t, "_data", func() {})
	if !v.isUnchanged(t, snapshot, "_data") {
		t.Fatal("a mapped file differs from its own snapshot")
	}
	page[0]++
	if v.isUnchanged(t, snapshot, "_data") {
		t.Error("a write to a page that was dirty before the backup is no change")
	}
	snapshot = v.backUp(t, "_data", func() { page[0]++ })
	page[0]++ // The page is dirty, so the file keeps the timestamps that restic has seen.
	if v.isUnchanged(t, snapshot, "_data") {
		t.Error("a write to a page that became dirty during the backup is no change")
	}
}

func TestARepeatedSnapshotIsCheckedWithoutRestic(t *testing.T) {
	// restic writes the packs of data and of trees, and one index. The composition adds a pack and an index.
	const packs, indexes = "$(ls -S data/*/*)", "$(ls -S index/*)"
	for name, damage := range map[string]string{
		"missing data":    "set -- " + packs + "; rm $1",
		"truncated data":  "set -- " + packs + "; truncate -s -1 $1",
		"corrupt trees":   "set -- " + packs + "; shift; for f; do printf XXXX | dd of=$f conv=notrunc; done",
		"missing index":   "set -- " + indexes + "; rm $1",
		"corrupt index":   "set -- " + indexes + "; printf XXXX | dd of=$1 conv=notrunc",
		"absent snapshot": "rm snapshots/*",
	} {
		t.Run(name, func(t *testing.T) {
			v := newStoredVolume(t, "mkdir a; head -c 100000 /dev/urandom >a/x")
			first := v.backUp(t, "_data", func() {})
			c := Composition{Time: time.Now(), Folders: []ComposedFolder{
				{Name: "volume-a", SourceSnapshotID: first, SnapshotDir: "volume-a", RequiredEntryName: "_data"},
			}}
			added, err := v.ComposeSnapshot(t.Context(), &c)
			must(t, err)
			if !slices.Equal(c.RepeatedSnapshotIDs, []string{first}) {
				t.Fatalf("it repeats %v, want %s", c.RepeatedSnapshotIDs, first)
			}
			t.Run("intact", func(t *testing.T) {
				t.Setenv("RQ_RESTIC", "/nonexistent")
				must(t, v.CheckRepeatedSnapshot(t.Context(), added.SnapshotIDs[0]))
			})
			shell(t, v.root+"/repo/node", "chmod -R u+w .; "+damage)
			if err := v.CheckRepeatedSnapshot(t.Context(), added.SnapshotIDs[0]); !errors.Is(err, ErrDamaged) {
				t.Errorf("got %v, want damage", err)
			}
		})
	}
}
