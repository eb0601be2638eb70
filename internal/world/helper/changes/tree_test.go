package changes

import (
	"bytes"
	"context"
	"errors"
	"os"
	"slices"
	"strings"
	"syscall"
	"testing"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// observed returns the tree of a directory, ready to be read.
func observed(t *testing.T, dir string) *ChangeTracker {
	t.Helper()
	tree, err := RecordBaseline(Source{Path: dir, IsExcluded: func(name string) bool { return name == "excluded" }})
	must(t, err)
	t.Cleanup(tree.Close)
	must(t, FlushAndAwaitNewTimestamp([]*ChangeTracker{tree}))
	return tree
}

func isStill(t *testing.T, tree *ChangeTracker, s CompareOptions) bool {
	t.Helper()
	is, err := tree.CompareAndCopyChanges(t.Context(), s)
	must(t, err)
	return is
}

func TestWhichWritesAreChanges(t *testing.T) {
	for _, c := range []struct {
		name, after string
		isChange    bool
	}{
		{"access.log", "line\nline\n", false},
		{"shop.log", "line\nline\n", false},
		{"access.log", "", true},
		{"access.log", "LINE\n", true},
		{"000012.log", "line\nline\n", true},
		{"main.db-wal", "line\nline\n", true},
		{"excluded", "", false},
	} {
		dir := t.TempDir()
		must(t, os.WriteFile(dir+"/"+c.name, []byte("line\n"), 0o600))
		tree := observed(t, dir)
		must(t, os.WriteFile(dir+"/"+c.name, []byte(c.after), 0o600))
		if isStill(t, tree, CompareOptions{}) == c.isChange {
			t.Errorf("%+v", c)
		}
	}
}

func TestWritesThroughMmapAreSeen(t *testing.T) {
	dir, err := os.MkdirTemp("/var/tmp", "requeen-test") // on a disk
	must(t, err)
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	must(t, os.WriteFile(dir+"/mapped", make([]byte, 4096), 0o600))
	file, err := os.OpenFile(dir+"/mapped", os.O_RDWR, 0)
	must(t, err)
	defer func() { _ = file.Close() }()
	page, err := syscall.Mmap(int(file.Fd()), 0, 4096, syscall.PROT_WRITE, syscall.MAP_SHARED)
	must(t, err)
	defer func() { _ = syscall.Munmap(page) }()

	page[0]++
	tree, aside := observed(t, dir), CompareOptions{CopiesDir: t.TempDir()}
	page[0]++
	if isStill(t, tree, CompareOptions{}) {
		t.Fatal("a write to a page that was dirty before the flush is no change")
	}
	if list := tree.CopiedOrStaleEntries(); len(list) != 1 || !list[0].IsStale {
		t.Errorf("the next backup would not read the file again: %+v", list)
	}
	isStill(t, tree, aside)
	page[0]++
	if isStill(t, tree, CompareOptions{}) {
		t.Fatal("a write after the copy is no change")
	}
	if aside.IsPaused = true; !isStill(t, tree, aside) {
		t.Fatal("a pause has not brought it to rest")
	}
	if !tree.HadChangesAtLastComparison() {
		t.Error("a tree at rest no longer counts as changed, so a pause that ends early would not mark it")
	}
	if content, _ := os.ReadFile(aside.CopiesDir + "/" + tree.CopiedOrStaleEntries()[0].Copy); !bytes.Equal(content, page) {
		t.Error("the copy is not the last")
	}
}

func TestHolesAreMeasured(t *testing.T) {
	dir := t.TempDir()
	must(t, errors.Join(os.WriteFile(dir+"/small", []byte("small"), 0o600), os.WriteFile(dir+"/sparse", nil, 0o600), os.Truncate(dir+"/sparse", 1<<30)))
	if s := observed(t, dir).Size; s.Entries != 3 || s.Bytes != 1<<30+5 || s.Holes < 1<<30-minCountedHoleBytes || s.Holes > 1<<30 {
		t.Errorf("%+v", s)
	}
}

func TestACopyThatFailsLeavesWhatWasRead(t *testing.T) {
	dir := t.TempDir()
	tree := observed(t, dir)
	must(t, os.WriteFile(dir+"/new", []byte("new"), 0o600))
	late, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := tree.CompareAndCopyChanges(late, CompareOptions{CopiesDir: t.TempDir()}); !errors.Is(err, ErrCopyFailed) {
		t.Fatal(err)
	}
	if list := tree.CopiedOrStaleEntries(); len(list) != 1 || !list[0].IsStale || isStill(t, tree, CompareOptions{}) {
		t.Errorf("%+v", list)
	}
}

func TestADirectoryThatIsRemovedIsAnError(t *testing.T) {
	dir := t.TempDir() + "/_data"
	must(t, os.Mkdir(dir, 0o700))
	tree := observed(t, dir)
	must(t, errors.Join(os.Rename(dir, dir+".old"), os.Mkdir(dir, 0o700)))
	if _, err := tree.CompareAndCopyChanges(t.Context(), CompareOptions{}); err == nil || !strings.Contains(err.Error(), "was removed") {
		t.Error(err)
	}
}

func TestAJournalIsAsNewAsTheFilesBesideIt(t *testing.T) {
	dir := t.TempDir()
	write := func(text string) {
		for _, name := range []string{"db-1.log", "access.log", "db.data"} {
			must(t, os.WriteFile(dir+"/"+name, []byte(text), 0o600))
		}
	}
	write("one")
	tree := observed(t, dir)
	write("one, two")
	isStill(t, tree, CompareOptions{CopiesDir: t.TempDir()})
	var names []string
	for _, e := range tree.CopiedOrStaleEntries() {
		names = append(names, e.Path)
	}
	if slices.Sort(names); !slices.Equal(names, []string{"db-1.log", "db.data"}) {
		t.Errorf("set aside: %q", names)
	}
}

func TestHolesAreNotCopied(t *testing.T) {
	const size, far = 1 << 40, 1 << 39
	dir, into := t.TempDir(), t.TempDir()
	f, err := os.Create(dir + "/data.mdb")
	must(t, err)
	_, err = f.WriteAt([]byte("page"), far)
	must(t, errors.Join(err, f.Truncate(size), f.Close()))
	copied, err := os.Create(into + "/copy")
	must(t, err)
	from, err := os.Open(f.Name())
	must(t, err)
	must(t, copySparseData(t.Context(), copied, from, size))
	page := make([]byte, 5)
	_, err = copied.ReadAt(page, far)
	var st syscall.Stat_t
	must(t, errors.Join(err, syscall.Stat(copied.Name(), &st), copied.Close(), from.Close()))
	if string(page) != "page\x00" || st.Size != size || st.Blocks*512 > 16<<20 {
		t.Errorf("the copy has %q, %d bytes and %d blocks", page, st.Size, st.Blocks)
	}
}
