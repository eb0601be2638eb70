package isolated

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func git(t *testing.T, dir, input string, args ...string) string {
	t.Helper()
	cmd := exec.Command("git", append([]string{"-C", dir}, args...)...)
	cmd.Stdin = strings.NewReader(input)
	output, err := cmd.Output()
	must(t, err)
	return strings.TrimSpace(string(output))
}

// commit returns a repository whose branch main has the files. A text that begins with "-> " makes a link.
func commit(t *testing.T, files map[string]string) string {
	t.Helper()
	dir := t.TempDir()
	git(t, dir, "", "init", "-q", "--bare")
	stream := "commit refs/heads/main\ncommitter A <a@example.com> 0 +0000\ndata 0\n" +
		"M 160000 " + strings.Repeat("1", 40) + " prod/submodule\n"
	for name, text := range files {
		mode := "100755"
		if target, isLink := strings.CutPrefix(text, "-> "); isLink {
			mode, text = "120000", target
		}
		stream += fmt.Sprintf("M %s inline %s\ndata %d\n%s\n", mode, name, len(text), text)
	}
	git(t, dir, stream, "fast-import", "--quiet")
	return dir
}

func TestUnpackWritesTheDirectoryAndItsLinkTargets(t *testing.T) {
	want := map[string]string{
		"prod/.gitattributes": "* export-ignore ident eol=crlf\n",
		"prod/cluster.rq.hcl": "$Id$\n",
		"prod/backup.rq.hcl":  "-> ../current/backup.rq.hcl",
		"prod/dangling":       "-> nothing",
		"current":             "-> v2",
		"v2/backup.rq.hcl":    "shared",
	}
	files := map[string]string{"production/other": "unrelated", "app/link": "-> /usr"}
	for name, text := range want {
		files[name] = text
	}
	root := t.TempDir()
	must(t, Unpack(t.Context(), commit(t, files), "main", "prod", root))
	got := map[string]string{}
	must(t, fs.WalkDir(os.DirFS(root), ".", func(name string, entry fs.DirEntry, err error) error {
		if target, linkErr := os.Readlink(filepath.Join(root, name)); linkErr == nil {
			got[name] = "-> " + target
		} else if text, readErr := os.ReadFile(filepath.Join(root, name)); readErr == nil {
			got[name] = string(text)
		}
		return err
	}))
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
}

func TestUnpackRefusesCommit(t *testing.T) {
	for name, files := range map[string]map[string]string{
		"absolute link":     {"prod/a": "-> /outside"},
		"relative link":     {"prod/a": "-> ../../outside"},
		"link in a target":  {"prod/a": "-> ../b", "b": "-> ../outside"},
		"link through link": {"prod/up": "-> ..", "prod/a": "-> up/../outside"},
		"circle":            {"prod/a": "-> b", "prod/b": "-> a"},
		"linked directory":  {"prod": "-> /outside"},
		"no directory":      {"staging/a": "text"},
		"long name":         {"prod/" + strings.Repeat("a", 300): "text"},
	} {
		repository := commit(t, files)
		if err := Unpack(t.Context(), repository, "main", "prod", t.TempDir()); !errors.Is(err, ErrRefused) {
			t.Errorf("%s: got %v", name, err)
		}
	}
}

// Git's own commands make none of these trees, but a forge may accept them.
func TestUnpackRefusesMalformedOrLargeTree(t *testing.T) {
	repository := commit(t, nil)
	blob := git(t, repository, ".", "hash-object", "-w", "--stdin")
	folder := git(t, repository, "100644 blob "+blob+"\tfile\n", "mktree")
	for name, listing := range map[string]string{
		"parent":          "040000 tree " + folder + "\t..\n",
		"git directory":   "040000 tree " + folder + "\t.git\n",
		"link and folder": "120000 blob " + blob + "\ta\n040000 tree " + folder + "\ta\n",
		"same name":       strings.Repeat("100644 blob "+blob+"\ta\n", 2),
	} {
		tree := git(t, repository, listing, "mktree")
		if err := Unpack(t.Context(), repository, tree, ".", t.TempDir()); !errors.Is(err, ErrRefused) {
			t.Errorf("%s: got %v", name, err)
		}
	}
	for _, u := range []unpacker{{files: maxUnpackedFiles}, {bytes: maxUnpackedBytes}} {
		if err := u.unpackEntry(treeEntry{path: "a", size: 1}); !errors.Is(err, ErrRefused) {
			t.Errorf("after %d files and %d bytes: got %v", u.files, u.bytes, err)
		}
	}
}
