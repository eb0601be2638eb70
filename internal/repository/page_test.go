package repository

import (
	"archive/tar"
	"bytes"
	"crypto/sha256"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"filippo.io/age"
	"github.com/klauspost/compress/zstd"

	"github.com/requeen/requeen/internal/repository/layout"
	"github.com/requeen/requeen/internal/repository/store/storetest"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/pages"
)

const (
	formatPage  = "../../docs/reference/backup-format.md"
	keysPage    = "README.md"
	restorePage = "../../docs/how-to/restore-by-hand.md"
)

func readPage(t *testing.T, file string) pages.Page {
	t.Helper()
	p, err := pages.Read(file)
	if err != nil {
		t.Fatal(err)
	}
	return p
}

// pageBlock gives one of the pages' blocks by the first word of its mark.
func pageBlock(t *testing.T, name string) string {
	t.Helper()
	for _, b := range slices.Concat(readPage(t, restorePage).Blocks, readPage(t, formatPage).Blocks) {
		if strings.HasPrefix(b.Mark, name+":") {
			return b.Text
		}
	}
	t.Fatalf("no page on backups has a block %q", name)
	return ""
}

// TestPageTellsEveryKey holds the page on the format to the manifest that is written.
func TestPageTellsEveryKey(t *testing.T) {
	told := map[string]bool{}
	for _, c := range readPage(t, keysPage).Inline {
		told[c.Text] = true
	}
	for _, v := range []any{state.Backup{}, state.RaftReport{}, state.Member{}, state.Objects{}, state.StoredObject{}, state.Lock{}, state.Checks{}, state.Signature{}} {
		typ := reflect.TypeOf(v)
		for i := range typ.NumField() {
			if key, _, _ := strings.Cut(typ.Field(i).Tag.Get("json"), ","); key != "-" && !told[key] {
				t.Errorf("%s does not tell %s's key %q", keysPage, typ.Name(), key)
			}
		}
	}
	for file, names := range map[string][]string{
		formatPage: {layout.ManifestName, layout.LockDir + "/",
			layout.StoredFileName("swarm.tar", false), layout.StoredFileName("config.tar", false)},
		keysPage: {"000012.json", "000012.heartbeat", "000012.released"},
	} {
		data, err := os.ReadFile(file)
		for _, name := range names {
			if err != nil || !strings.Contains(string(data), name) {
				t.Errorf("%s does not tell %s (%v)", file, name, err)
			}
		}
	}
}

// The shell blocks of the page are run by a real shell with real tar and
// sha256sum; age and zstd, which not every machine has, are stood in for by
// their libraries. The end-to-end tests run the same blocks with the programs.
func init() {
	roles["age"] = func() { filter(decrypt) }
	roles["zstd"] = func() { filter(func(_ []string, in io.Reader) (io.Reader, error) { return zstd.NewReader(in) }) }
}

func filter(open func([]string, io.Reader) (io.Reader, error)) {
	out, err := open(os.Args[1:], os.Stdin)
	if err == nil {
		_, err = io.Copy(os.Stdout, out)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

// decrypt is age -d -i IDENTITY FILE.
func decrypt(args []string, _ io.Reader) (io.Reader, error) {
	if len(args) != 4 || args[0] != "-d" || args[1] != "-i" {
		return nil, fmt.Errorf("age %q: this test knows -d -i IDENTITY FILE only", args)
	}
	identity, err := os.Open(args[2])
	if err != nil {
		return nil, err
	}
	identities, err := age.ParseIdentities(identity)
	if err != nil {
		return nil, err
	}
	file, err := os.Open(args[3])
	if err != nil {
		return nil, err
	}
	return age.Decrypt(file, identities...)
}

// standIn puts age and zstd on a path of the test's own.
func standIn(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	for _, name := range []string{"age", "zstd"} {
		script := fmt.Sprintf("#!/bin/sh\n%s=%s exec '%s' \"$@\"\n", roleVar, name, os.Args[0])
		if err := os.WriteFile(filepath.Join(dir, name), []byte(script), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	return dir + ":" + os.Getenv("PATH")
}

func TestPageOpensABackup(t *testing.T) {
	root := filepath.Join(t.TempDir(), "repo")
	identity, recipient := keyPair(t)
	r, err := Open(ctx, Options{Name: "offsite", URL: "file://" + root, Cluster: "prod", Recipients: []string{recipient}})
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	w, err := r.Create(ctx, testID)
	if err != nil {
		t.Fatal(err)
	}
	for name, file := range map[string]string{"swarm.tar": "swarm/docker-state.json", "config.tar": "config/prod.rq.hcl"} {
		if _, err := w.Put(ctx, name, tarOf(t, file), nil); err != nil {
			t.Fatal(err)
		}
	}
	if err := w.Commit(ctx, manifest()); err != nil {
		t.Fatal(err)
	}
	if given := pageBlock(t, "given"); strings.Count(given, "\n") != 3 {
		t.Errorf("the page gives other names than the test:\n%s", given)
	}
	script := fmt.Sprintf("set -eu\ncluster='%s'\nidentity='%s'\nbackup=%s\n", filepath.Join(root, "prod"), identity, testID)
	for _, name := range []string{"list", "check", "open"} {
		script += pageBlock(t, name)
	}
	script += "cat \"$work/swarm/docker-state.json\" \"$work/config/prod.rq.hcl\"\n" + pageBlock(t, "clean") + "! test -e \"$work\"\n"
	cmd := exec.Command("sh", "-c", script)
	cmd.Env = append(os.Environ(), "PATH="+standIn(t), "LC_ALL=C")
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	for _, words := range []string{testID + "\n", "swarm.tar.zst.age: OK", "config.tar.zst.age: OK", "this is swarm/docker-state.json", "this is config/prod.rq.hcl"} {
		if !strings.Contains(string(out), words) {
			t.Errorf("the page's commands do not say %q:\n%s", words, out)
		}
	}
}

// TestPageLoadsAnImage has a docker that only says what it is given.
func TestPageLoadsAnImage(t *testing.T) {
	r, root := newRepository(t)
	o := backUpImage(t, r, testID, 1)
	script := fmt.Sprintf("set -eu\ncluster='%s'\nidentity='%s'\nbackup=%s\n", filepath.Join(root, "prod"), r.identity, testID) +
		`docker() { if [ "$1" = load ]; then echo "Loaded image ID: $(sha256sum | cut -c 1-64)"; else echo "$@"; fi; }` + "\n" +
		pageBlock(t, "check") + "{\n" + pageBlock(t, "images") + "} | { read -r file reference\n" + pageBlock(t, "load") + "}\n"
	cmd := exec.Command("sh", "-c", script)
	cmd.Env = append(os.Environ(), "PATH="+standIn(t), "LC_ALL=C")
	out, err := cmd.CombinedOutput()
	for _, words := range []string{o.Name + ": OK", fmt.Sprintf("tag %x shop/app:1\n", sha256.Sum256(storetest.Content(1, 5000)))} {
		if err != nil || !strings.Contains(string(out), words) {
			t.Errorf("the page's commands do not say %q: %v\n%s", words, err, out)
		}
	}
}

func tarOf(t *testing.T, name string) *bytes.Buffer {
	t.Helper()
	var b bytes.Buffer
	w := tar.NewWriter(&b)
	text := "this is " + name + "\n"
	if err := w.WriteHeader(&tar.Header{Name: name, Mode: 0o600, Size: int64(len(text))}); err != nil {
		t.Fatal(err)
	}
	if _, err := io.WriteString(w, text); err != nil {
		t.Fatal(err)
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	return &b
}
