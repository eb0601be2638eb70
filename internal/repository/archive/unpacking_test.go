package archive

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/repository/repoerr"
)

// archived is a directory with all that a volume may hold, and its archive as a host makes it.
func archived(t *testing.T) (dir string, archive []byte) {
	t.Helper()
	dir = t.TempDir()
	long := strings.Repeat("long", 40)
	write := func(name string, mode fs.FileMode, text string, at int64) {
		f, err := os.OpenFile(filepath.Join(dir, name), os.O_CREATE|os.O_WRONLY, mode)
		if err == nil {
			_, err = f.WriteAt([]byte(text), at)
		}
		if err := errors.Join(err, f.Close(), os.Chmod(filepath.Join(dir, name), mode)); err != nil {
			t.Fatal(err)
		}
	}
	if err := os.MkdirAll(filepath.Join(dir, "sub", long), 0o755); err != nil {
		t.Fatal(err)
	}
	write("plain", 0o640, "plain text", 0)
	write("empty", 0o600, "", 0)
	write("dev\\x2dsda ü", 0o644, "a name that systemd makes", 0)
	write("sub/"+long+"/"+long, 0o444, "deep", 0)
	write("sub/holes", 0o600, "behind a hole", 8<<20)
	for _, err := range []error{os.Link(filepath.Join(dir, "plain"), filepath.Join(dir, "sub/same")), os.Symlink("../plain", filepath.Join(dir, "sub/soft")),
		os.Truncate(filepath.Join(dir, "sub/holes"), 9<<20), os.Chmod(filepath.Join(dir, "sub"), 0o550)} {
		if err != nil {
			t.Fatal(err)
		}
	}
	t.Cleanup(func() { _ = os.Chmod(filepath.Join(dir, "sub"), 0o700) })
	for _, name := range []string{"plain", "sub"} {
		if err := os.Chtimes(filepath.Join(dir, name), time.Time{}, time.Date(2020, 1, 2, 3, 4, 5, 678000, time.UTC)); err != nil {
			t.Fatal(err)
		}
	}
	archive, err := exec.Command("tar", "--create", "--file=-", "--format=posix", "--sparse", "--numeric-owner", "--sort=name", "-C", dir, ".").Output()
	if err != nil {
		t.Fatal(err)
	}
	return dir, archive
}

// unpackAll writes a whole archive, and tells what was left out.
func unpackAll(archive []byte, to string) (left []string, err error) {
	u, err := NewUnpacking(to)
	if err != nil {
		return nil, err
	}
	for entries := NewEntries(bytes.NewReader(archive)); ; {
		e, err := entries.Next()
		if err == io.EOF {
			return left, u.Finish()
		}
		if err == nil {
			err = u.Write(e, entries)
		}
		var leftOut *LeftOutError
		if errors.As(err, &leftOut) {
			left, err = append(left, leftOut.Name), nil
		}
		if err != nil {
			return left, errors.Join(err, u.Undo())
		}
	}
}

// described is all of a directory that an unpacking is to bring back.
func described(t *testing.T, dir string) string {
	t.Helper()
	var out strings.Builder
	err := filepath.WalkDir(dir, func(name string, _ fs.DirEntry, err error) error {
		if err != nil || name == dir {
			return err
		}
		info, err := os.Lstat(name)
		if err != nil {
			return err
		}
		target, _ := os.Readlink(name)
		sum := ""
		if info.Mode().IsRegular() {
			data, err := os.ReadFile(name)
			if err != nil {
				return err
			}
			sum = fmt.Sprintf("%d %x", len(data), bytes.TrimLeft(data, "\x00")[:min(20, len(bytes.TrimLeft(data, "\x00")))])
		}
		when := info.ModTime().UnixNano()
		if target != "" {
			when = 0
		}
		fmt.Fprintln(&out, strings.TrimPrefix(name, dir), info.Mode(), when, target, sum)
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return out.String()
}

func TestUnpacking(t *testing.T) {
	dir, archive := archived(t)
	to := filepath.Join(t.TempDir(), "new")
	if left, err := unpackAll(archive, to); err != nil || len(left) > 0 {
		t.Fatalf("%q, %v", left, err)
	}
	defer func() { _ = os.Chmod(filepath.Join(to, "sub"), 0o700) }()
	if have, want := described(t, to), described(t, dir); have != want {
		t.Errorf("there is\n%s\nand was\n%s", have, want)
	}
}

// Wherever an archive is cut that is an error, and nothing stays.
func TestUnpackingWhatWasCut(t *testing.T) {
	_, archive := archived(t)
	to := filepath.Join(t.TempDir(), "new")
	end := len(bytes.TrimRight(archive, "\x00"))
	for n := 0; n < end+512; n += 256 {
		if _, err := unpackAll(archive[:n], to); !errors.Is(err, repoerr.ErrArchive) && !errors.Is(err, io.ErrUnexpectedEOF) {
			t.Errorf("cut after %d of %d bytes: %v", n, end, err)
		}
		if _, err := os.Lstat(to); !errors.Is(err, fs.ErrNotExist) {
			t.Fatalf("cut after %d bytes: something stays", n)
		}
	}
}

// What is there already stays as it is, a link is not gone through, and what was written beside it goes.
func TestUnpackingBesideOthers(t *testing.T) {
	_, archive := archived(t)
	for name, there := range map[string]func(dir string) error{
		"a file":                   func(dir string) error { return os.WriteFile(filepath.Join(dir, "plain"), []byte("mine"), 0o600) },
		"a link in a file's place": func(dir string) error { return os.Symlink("elsewhere", filepath.Join(dir, "plain")) },
		"a link to a directory":    func(dir string) error { return os.Symlink(".", filepath.Join(dir, "sub")) },
		"a link that leads out":    func(dir string) error { return os.Symlink("/", filepath.Join(dir, "sub")) },
	} {
		dir := t.TempDir()
		if err := there(dir); err != nil {
			t.Fatal(err)
		}
		before := described(t, dir)
		if _, err := unpackAll(archive, dir); !errors.Is(err, fs.ErrExist) {
			t.Errorf("%s: %v", name, err)
		}
		if after := described(t, dir); after != before {
			t.Errorf("%s: there was\n%s\nand is\n%s", name, before, after)
		}
	}
}

func TestUnpackingLeavesOut(t *testing.T) {
	dir := t.TempDir()
	u, err := NewUnpacking(dir)
	if err != nil {
		t.Fatal(err)
	}
	for _, e := range []Entry{{Name: "a", Kind: EntryOther}, {Name: "b", Kind: EntryLink, Target: "/etc/passwd"}, {Name: "sub/c", Kind: EntryLink, Target: "../../x"}, {Name: "d", Kind: EntrySame, Target: "./none"}} {
		var leftOut *LeftOutError
		if err := u.Write(e, nil); !errors.As(err, &leftOut) {
			t.Errorf("%+v: %v", e, err)
		}
	}
	for _, name := range []string{"../x", "/x", "a/../../x", "x\x00"} {
		var leftOut *LeftOutError
		if err := u.Write(Entry{Name: name, Kind: EntryFile}, strings.NewReader("")); err == nil || errors.As(err, &leftOut) {
			t.Errorf("%q: %v", name, err)
		}
	}
	if have := described(t, dir); have != "" {
		t.Errorf("there is %s", have)
	}
}

// TestManyHoles: archive/tar does not read such a file.
func TestManyHoles(t *testing.T) {
	const holes = 120_000
	entries := NewEntries(bytes.NewReader(manyHoles(holes)))
	e, err := entries.Next()
	if err != nil || e.Name != "disk" || e.Size != 1<<30+2*holes {
		t.Fatalf("%+v, %v", e, err)
	}
	if _, err := io.CopyN(io.Discard, entries, 1<<30); err != nil {
		t.Fatal(err)
	}
	rest, err := io.ReadAll(entries)
	if err != nil || !bytes.Equal(rest, bytes.Repeat([]byte("x\x00"), holes)) {
		t.Errorf("%d bytes, %v", len(rest), err)
	}
	if _, err := entries.Next(); err != io.EOF {
		t.Error(err)
	}
}
