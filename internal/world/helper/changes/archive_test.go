package changes

import (
	"bytes"
	"io"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"golang.org/x/sys/unix"
)

func shell(t *testing.T, dir, script string, stdin io.Reader) string {
	t.Helper()
	cmd := exec.Command("sh", "-ec", script)
	cmd.Dir, cmd.Stdin = dir, stdin
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%s: %v: %s", script, err, out)
	}
	return string(out)
}

// describe lists all that a restore must bring back of a tree, except the times of directories.
func describe(t *testing.T, dir string) string {
	t.Helper()
	return shell(t, dir, `{ find . -type d -printf '%p %m %U:%G\n' -o -printf '%p %y %m %U:%G %n %s %T@ %l\n'
		find . -type f -exec cksum {} +; } | sort`, nil)
}

// archivedTree is a tree that is being stored as a full archive.
type archivedTree struct {
	*ChangeTracker
	copies string
}

func newArchivedTree(t *testing.T, script string) archivedTree {
	t.Helper()
	dir := t.TempDir()
	shell(t, dir, script, nil)
	tree, err := RecordBaseline(Source{Path: dir, IsForArchive: true})
	must(t, err)
	t.Cleanup(tree.Close)
	must(t, FlushAndAwaitNewTimestamp([]*ChangeTracker{tree}))
	return archivedTree{tree, t.TempDir()}
}

func (a archivedTree) catchUp(t *testing.T) {
	t.Helper()
	if !isStill(t, a.ChangeTracker, CompareOptions{CopiesDir: a.copies, IsPaused: true}) {
		t.Fatal("the catch-up has failed")
	}
}

// unpack writes the archive, and extracts it as the manual does.
func (a archivedTree) unpack(t *testing.T) (dir, altered string) {
	t.Helper()
	var archive bytes.Buffer
	altered, err := a.WriteArchive(&archive, ArchiveOptions{CopiesDir: a.copies})
	must(t, err)
	dir = t.TempDir()
	shell(t, dir, `tar -xp --numeric-owner --xattrs --xattrs-include='*'`, &archive)
	return dir, altered
}

func TestAnArchiveKeepsEveryKindOfFile(t *testing.T) {
	long := strings.Repeat("long", 50)
	for _, isHeld := range []bool{false, true} {
		a := newArchivedTree(t, `mkdir -p a/deep empty `+long+`; echo one >a/deep/x; ln a/deep/x hard; ln -s `+long+`/y link
			mkfifo pipe; : >none; echo odd >"$(printf 'o"d\377\nd')"; touch -d 1960-01-01 old; chmod 4755 old; chmod 2750 a
			truncate -s 9M hole `+long+`/sparse; echo middle | dd of=`+long+`/sparse bs=1M seek=4 conv=notrunc 2>/dev/null
			echo end | dd of=tail bs=1M seek=3 2>/dev/null`)
		hasAttributes := unix.Setxattr(a.Path+"/hard", "user.a=b%", []byte("1\x002"), 0) == nil
		if isHeld {
			if _, fits, err := a.HoldAllFiles(1 << 20); !fits || err != nil {
				t.Fatalf("holes take room: %v", err)
			}
		}
		a.catchUp(t)
		dir, altered := a.unpack(t)
		if diff := cmp.Diff(describe(t, a.Path), describe(t, dir)); diff != "" || altered != "" {
			t.Errorf("held %t, altered %q (-want +got):\n%s", isHeld, altered, diff)
		}
		if found, _ := attributes(dir + "/hard"); hasAttributes && string(found["user.a=b%"]) != "1\x002" {
			t.Errorf("held %t: the attributes are %q", isHeld, found)
		}
		shell(t, dir, `[ "$(du -sk | cut -f 1)" -lt 1000 ]`, nil)
	}
}

func TestAnArchiveShowsTheTreeAtTheCatchUp(t *testing.T) {
	const before = "mv new/2 cur/; rm new/3; mkdir made; echo 4 >made/4"
	for _, c := range []struct {
		after, altered string
		isHeld         bool
	}{
		{after: "mv new/1 cur/; mv cur/2 new/; echo 5 >new/5"},
		{after: "mv new renamed; ln -s /etc new"},
		{after: "mv new/1 cur/; echo other >new/1"},
		{after: "rm -r made cur/2"},
		{after: "rm new/1", altered: "new/1"},
		{after: "echo more >>new/1", altered: "new/1"},
		{after: "rm new/1; mkdir new/1", altered: "new/1"},
		{after: "rm -r new", isHeld: true},
		{after: "echo more >>new/1", isHeld: true},
	} {
		a := newArchivedTree(t, "mkdir new cur; for n in 1 2 3; do echo $n >new/$n; done")
		shell(t, a.Path, before, nil)
		if c.isHeld {
			_, err := a.HoldBusyFiles(nil, 1<<20)
			must(t, err)
		}
		a.catchUp(t)
		want := describe(t, a.Path)
		shell(t, a.Path, c.after, nil)
		dir, altered := a.unpack(t)
		if diff := cmp.Diff(want, describe(t, dir)); altered != c.altered || altered == "" && diff != "" {
			t.Errorf("%+v: altered %q (-want +got):\n%s", c, altered, diff)
		}
	}
}

func TestAGrowingLogIsNeitherCopiedNorAltered(t *testing.T) {
	a := newArchivedTree(t, "echo line >access.log")
	bytes, err := a.HoldBusyFiles(nil, 1<<20)
	must(t, err)
	a.catchUp(t)
	shell(t, a.Path, "echo line >>access.log", nil)
	if _, altered := a.unpack(t); bytes != 0 || altered != "" {
		t.Errorf("%d bytes are held, and %q is altered", bytes, altered)
	}
}

func TestFilesAreHeldOnlyIfTheyFit(t *testing.T) {
	a := newArchivedTree(t, "head -c 100000 /dev/urandom >large; echo small >main.db")
	if _, fits, err := a.HoldAllFiles(50_000); fits || err != nil {
		t.Errorf("all files fit: %v", err)
	}
	_, err := a.HoldBusyFiles([]string{"./main.db"}, 50_000)
	must(t, err)
	a.catchUp(t)
	if got := shell(t, a.copies, "cat *", nil); got != "small\n" || a.HadChangesAtLastComparison() {
		t.Errorf("the copies have %d bytes, and these files count as changed: %q", len(got), a.ChangedPaths())
	}
}

func TestTimestampsOnTmpfsAreNotTrusted(t *testing.T) {
	for parent, isTrusted := range map[string]bool{"/dev/shm": false, "/var/tmp": true} {
		dir, err := os.MkdirTemp(parent, "requeen-test")
		must(t, err)
		t.Cleanup(func() { _ = os.RemoveAll(dir) })
		shell(t, dir, "mkdir a; echo 1 >a/mapped; echo 2 >copied", nil)
		tree := observed(t, dir)
		again := tree.EntriesToReadAgain([]Entry{{Path: "copied"}})
		isReadAgain := cmp.Equal(again, []Entry{{Path: "a/mapped", IsStale: true}})
		if hasSummary := tree.Summary != (Summary{}); hasSummary != isTrusted || isReadAgain == isTrusted {
			t.Errorf("in %s: summary %v, read again %v", parent, tree.Summary, again)
		}
	}
}
