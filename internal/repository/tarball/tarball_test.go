package tarball

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/klauspost/compress/zstd"

	"github.com/requeen/requeen/internal/base/diag"
)

const (
	wal  = "raft/wal-v3-encrypted/0000000000000000-0000000000000000.wal"
	snap = "raft/snap-v3-encrypted/0000000000000001-0000000000000002.snap"
	cert = "certificates/swarm-node.crt"
	key  = "certificates/swarm-node.key"
)

var day = time.Date(2026, 3, 1, 3, 10, 0, 0, time.UTC)

// archived makes an archive of files, in turn a name and what is in it. A name that ends in a slash
// is a directory's, and "name -> target" a link.
func archived(t *testing.T, entries ...string) []byte {
	t.Helper()
	var out bytes.Buffer
	w := tar.NewWriter(&out)
	for i := 0; i < len(entries); i += 2 {
		h := &tar.Header{Name: entries[i], Typeflag: tar.TypeReg, Size: int64(len(entries[i+1])), Mode: 0o644, ModTime: day}
		if name, target, is := strings.Cut(entries[i], " -> "); is {
			h = &tar.Header{Name: name, Linkname: target, Typeflag: tar.TypeSymlink}
		} else if name, target, is := strings.Cut(entries[i], " => "); is {
			h = &tar.Header{Name: name, Linkname: target, Typeflag: tar.TypeLink}
		} else if strings.HasSuffix(entries[i], "/") {
			h.Typeflag = tar.TypeDir
		}
		if err := w.WriteHeader(h); err != nil {
			t.Fatal(err)
		}
		if _, err := io.WriteString(w, entries[i+1]); err != nil {
			t.Fatal(err)
		}
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	return out.Bytes()
}

func unpack(t *testing.T, archive []byte, place string) (Found, string, error) {
	t.Helper()
	dir := t.TempDir()
	found, err := Unpack(t.Context(), bytes.NewReader(archive), dir, Options{Place: place, Room: func(int64) error { return nil }})
	return found, dir, err
}

// holds compares the files of a found directory, in turn a name and what is in it.
func holds(t *testing.T, dir string, want ...string) {
	t.Helper()
	for i := 0; i < len(want); i += 2 {
		if got, err := os.ReadFile(filepath.Join(dir, want[i])); err != nil || string(got) != want[i+1] {
			t.Errorf("%s holds %q (%v), want %q", want[i], got, err, want[i+1])
		}
	}
}

func TestWhereverItLies(t *testing.T) {
	for _, at := range []string{"", "./", "swarm/", "/var/lib/docker/swarm/", "./backup of m1/docker/swarm/", "mnt/btrfs/swarm/"} {
		found, _, err := unpack(t, archived(t, "etc/passwd", "x", at, "", at+cert, "cert", at+wal, "log", at+"raft/wal-v3-encrypted/0.tmp", "", "zz/state.json", "{}"), "")
		if err != nil {
			t.Errorf("%q: %v", at, err)
			continue
		}
		holds(t, found.Dir, cert, "cert", wal, "log")
		if !found.Live || !found.Written.Equal(day) {
			t.Errorf("%q: live %v, written %v", at, found.Live, found.Written)
		}
	}
}

// The same archive, with a file "swarm/certificates/swarm-node.crt" that holds "cert" and a log that
// holds "log", as xz and bzip2 have it.
const (
	inXZ    = "/Td6WFoAAATm1rRGAgAhARwAAAAQz1jM4Cf/AOJdADmdyEbk3ZJWGzADQoD+tQHhhXeXnSLBsg/VTDhrZgI6XP2lN6oFi0DCA+xUymvV/ktZumDiiMGMiumkWAKJDpeszJ5ypoJ5DaQRMBg5zmNLc6gqlHeKFX3cM/6f9sKzkWAOnog6uqz/CrbgvDEY72dkaDLUBh+t+vl4T6nKXmh1wGM5pdoZFDbLLIY2PgSevZ+PlOQCMmrBkrC9njW0AKhiM1UiHv5B39uam1m5wBinTIgbecBcPne1XG/jA6ORI50Sp2CdfLmJxLIPWGl+vIcoCSo9hZoYSegwRmkPWzl72QAAAACDcbu2f+/hCwAB/gGAUAAAjx1IULHEZ/sCAAAAAARZWg=="
	inBzip2 = "QlpoOTFBWSZTWS7y6hkAAWL/hMmECEDAA/+AhAICEG+n36AAAIAoMAEZBCSQmhkp6T1PUNNP1TRvVBobSeUMDIMgAMRoMhkBgkihGgaZMgDQbUYQD9gKDTBpKgiFIMwCsxiBLXTtfY7koZwWUUwR4ohSpFImEA4IYBxXicVEh4oIRwwzi9kPeSJgB6CYELhxrWtchBT24CeKsxUoKx5iw8UROsZt/roWwhdfRWwiRzCYOBXBJJxMc+1wrL7AuZIouq8RMlzPw1zOfQ5GnKR5Ek4kdFHQgPWGKUi+fzAFeC1LhbkyWQtBbpphjUUeuJsxMWDCbJfYtjEgbCzN+BalYZCA/i7kinChIF3l1DI="
)

func TestHoweverCompressed(t *testing.T) {
	plain := archived(t, "swarm/"+cert, "cert", "swarm/"+wal, "log")
	gzipped := func(data []byte) []byte {
		var out bytes.Buffer
		z := gzip.NewWriter(&out)
		_, err := z.Write(data)
		if err = errors.Join(err, z.Close()); err != nil {
			t.Fatal(err)
		}
		return out.Bytes()
	}
	z, err := zstd.NewWriter(nil)
	if err != nil {
		t.Fatal(err)
	}
	text := func(s string) []byte {
		data, err := base64.StdEncoding.DecodeString(s)
		if err != nil {
			t.Fatal(err)
		}
		return data
	}
	for name, archive := range map[string][]byte{"plain": plain, "gzip": gzipped(plain), "gzip with padding": append(gzipped(plain), make([]byte, 512)...),
		"gzip twice": gzipped(gzipped(plain)), "zstd": z.EncodeAll(plain, nil), "xz": text(inXZ), "bzip2": text(inBzip2)} {
		found, _, err := unpack(t, archive, "")
		if err != nil {
			t.Errorf("%s: %v", name, err)
			continue
		}
		holds(t, found.Dir, cert, "cert", wal, "log")
	}
}

func TestRefused(t *testing.T) {
	good := archived(t, "swarm/"+cert, "cert", "swarm/"+wal, strings.Repeat("log", 1000))
	for _, c := range []struct {
		name    string
		archive []byte
		place   string
		want    string
	}{
		{"nothing", nil, "", "The input is empty"},
		{"a text", []byte("hello\n"), "", "not a tar archive"},
		{"a longer text", bytes.Repeat([]byte("hello\n"), 1000), "", "not a tar archive"},
		{"a cut archive", good[:2000], "", "ends too early"},
		{"an encrypted one", []byte("age-encryption.org/v1\n-> X25519"), "", "age -d"},
		{"another archive", archived(t, "etc/", "", "etc/passwd", "root"), "", `entries include ["etc" "etc/passwd"]`},
		{"an archive of a download", archived(t, "./", "", "./swarm[1].tar", "1"), "", `--wildcards '*swarm\[1].tar' |`},
		{"an archive of archives", archived(t, "./", "", "./etc.tgz", "1", "./m1/swarm.tar.gz", "2", "./z.tar", "3"), "", "tar xOf FILE --wildcards '*swarm.tar.gz' | requeen backup import -"},
		{"an empty directory", archived(t, "docker/swarm/", ""), "", `"docker/swarm" is empty`},
		{"a link to the directory", archived(t, "docker/swarm -> /data/swarm", ""), "", "/data/swarm"},
		{"two directories", archived(t, "a/"+wal, "1", "b/"+wal, "2", "b/"+cert, "2"), "", "-path=b"},
		{"another place", archived(t, "a/"+wal, "1"), "c", `at "c"`},
		{"a container's", archived(t, "docker/overlay2/1/diff/swarm/"+wal, "1"), "", "-path=docker/overlay2/1/diff/swarm"},
		{"a link to what is not there", archived(t, "swarm/"+wal, "1", "swarm/"+key+" => other", ""), "", "unpack the archive"},
	} {
		_, _, err := unpack(t, c.archive, c.place)
		var told diag.Diagnostic
		if !errors.As(err, &told) || told.Remedy == "" || !strings.Contains(err.Error()+told.Remedy, c.want) {
			t.Errorf("%s: %v, want %q and a remedy", c.name, err, c.want)
		}
	}
}

func TestPlaceIsChosen(t *testing.T) {
	found, _, err := unpack(t, archived(t, "a/"+wal, "1", "./b/"+wal, "2", "c/"+wal, "3"), "/b/")
	if err != nil {
		t.Fatal(err)
	}
	holds(t, found.Dir, wal, "2")
}

// TestManyStateFiles: an archive of a whole host has a state.json of each container and of other programs.
func TestManyStateFiles(t *testing.T) {
	var entries []string
	for i := range mostFiles + 1 {
		entries = append(entries, fmt.Sprintf("run/docker/runtime-runc/moby/%05d/state.json", i), "{}")
	}
	entries = append(entries, "var/lib/docker/swarm/docker-state.json", "{}", "var/lib/docker/swarm/"+cert, "cert", "var/lib/docker/swarm/"+wal, "log")
	found, _, err := unpack(t, archived(t, entries...), "")
	if err != nil {
		t.Fatal(err)
	}
	holds(t, found.Dir, "docker-state.json", "{}", cert, "cert", wal, "log")
}

// TestHostile has names and links that lead out, and devices: nothing is written but what belongs to
// a swarm directory, and that only where it is to be.
func TestHostile(t *testing.T) {
	var out bytes.Buffer
	w := tar.NewWriter(&out)
	for _, h := range []*tar.Header{
		{Name: "../../" + cert, Typeflag: tar.TypeReg, Size: 4},
		{Name: "swarm/certificates", Typeflag: tar.TypeSymlink, Linkname: "/etc"},
		{Name: "swarm/raft", Typeflag: tar.TypeSymlink, Linkname: "../../.."},
		{Name: "swarm/" + key, Typeflag: tar.TypeChar, Devmajor: 1, Devminor: 3},
		{Name: "swarm/" + snap, Typeflag: tar.TypeFifo},
		{Name: "swarm/" + cert, Typeflag: tar.TypeReg, Size: 4},
		{Name: "swarm/" + wal, Typeflag: tar.TypeReg, Size: 4},
		{Name: "swarm/" + wal, Typeflag: tar.TypeReg, Size: 4},
	} {
		if err := w.WriteHeader(h); err != nil {
			t.Fatal(err)
		}
		if h.Size > 0 {
			if _, err := w.Write([]byte("four")); err != nil {
				t.Fatal(err)
			}
		}
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	found, dir, err := unpack(t, out.Bytes(), "")
	if err != nil {
		t.Fatal(err)
	}
	var files []string
	err = filepath.WalkDir(dir, func(at string, e os.DirEntry, err error) error {
		if err == nil && !e.IsDir() {
			files = append(files, strings.TrimPrefix(at, found.Dir+"/"))
			if !e.Type().IsRegular() {
				t.Errorf("%s is no file", at)
			}
		}
		return err
	})
	if err != nil || strings.Join(files, " ") != cert+" "+wal {
		t.Errorf("there are %q (%v)", files, err)
	}
}

func TestRoomIsAsked(t *testing.T) {
	full := errors.New("full")
	_, err := Unpack(t.Context(), bytes.NewReader(archived(t, "swarm/"+wal, "log")), t.TempDir(), Options{Room: func(n int64) error {
		if n != 3 {
			t.Errorf("asked for %d bytes", n)
		}
		return full
	}})
	if !strings.Contains(err.Error(), "full") {
		t.Errorf("it says %v", err)
	}
}

func TestDirectories(t *testing.T) {
	from := t.TempDir()
	write := func(names ...string) {
		for _, name := range names {
			at := filepath.Join(from, name)
			if err := errors.Join(os.MkdirAll(filepath.Dir(at), 0o755), os.WriteFile(at, []byte(name), 0o644)); err != nil {
				t.Fatal(err)
			}
		}
	}
	copied := func(sub string) (Found, error) {
		return Copy(t.Context(), filepath.Join(from, sub), t.TempDir(), Options{Room: func(int64) error { return nil }})
	}
	write("old/m1/"+cert, "old/m1/"+wal, "old/m1/worker/tasks.db", "old/overlay2/1/"+wal, "none/x", "lib/docker/swarm/"+wal)
	if err := os.MkdirAll(filepath.Join(from, "off", "swarm"), 0o755); err != nil {
		t.Fatal(err)
	}
	for sub, want := range map[string]string{"old": "old/m1/", "old/m1": "old/m1/", "lib": "lib/docker/swarm/"} {
		found, err := copied(sub)
		if err != nil {
			t.Errorf("%s: %v", sub, err)
			continue
		}
		holds(t, found.Dir, wal, want+wal)
	}
	if err := os.Symlink("old", filepath.Join(from, "latest")); err != nil { // as scripts keep one to the directory of the day
		t.Fatal(err)
	}
	if found, err := copied("latest"); err != nil {
		t.Errorf("a link to the directory: %v", err)
	} else {
		holds(t, found.Dir, wal, "old/m1/"+wal)
	}
	write("old/m2/"+wal, "packed/swarm.tgz")
	for sub, want := range map[string]string{"old": "holds 2 swarm directories", "none": "has no swarm directory", "off": "is empty", "packed": "swarm.tgz"} {
		if _, err := copied(sub); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", sub, err, want)
		}
	}
}
