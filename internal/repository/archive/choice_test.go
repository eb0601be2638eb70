package archive

import (
	"archive/tar"
	"bytes"
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"
	"testing/iotest"
)

func TestAChoiceCopiesItsFilesAndTheDirectoriesAbove(t *testing.T) {
	var whole bytes.Buffer
	w, long := tar.NewWriter(&whole), "a/b/"+strings.Repeat("ü", 200)
	for _, name := range []string{"", "a/", "a/b/", long, "a/bc", "a/link", "z"} {
		h := &tar.Header{Name: "./" + name, Typeflag: tar.TypeReg, Size: 3, Format: tar.FormatPAX}
		if name == "" || strings.HasSuffix(name, "/") {
			h.Typeflag, h.Size = tar.TypeDir, 0
		} else if name == "a/link" {
			h.Typeflag, h.Size, h.Linkname = tar.TypeLink, 0, "./a/bc"
		}
		err := w.WriteHeader(h)
		if _, failed := w.Write([]byte("abc")[:h.Size]); errors.Join(err, failed) != nil {
			t.Fatal(err, failed)
		}
	}
	_ = w.Close()
	copied := func(from io.Reader, paths ...string) string {
		var out, list bytes.Buffer
		if err := NewSelection(paths).CopySelectedEntries(&out, from); err != nil {
			if _, listed := ListTar(&out); listed == nil {
				t.Errorf("%q: the archive is whole after %v", paths, err)
			}
			return err.Error()
		}
		for in := NewEntries(&out); ; {
			e, err := in.Next()
			if err != nil {
				return list.String() + err.Error()
			}
			content, _ := io.ReadAll(in)
			_, _ = fmt.Fprintf(&list, "%s=%s ", e.Name, content)
		}
	}
	for paths, want := range map[string]string{
		"a/b z":       "a= a/b= " + long + "=abc z=abc EOF",
		"a/bc a/link": "a= a/bc=abc a/link= EOF",
		"a/link":      `"a/link" is a hard link to "a/bc", which is not selected`,
		"z a/B z/y":   `the backup does not contain ["a/B" "z/y"]`,
	} {
		if got := copied(bytes.NewReader(whole.Bytes()), strings.Fields(paths)...); got != want {
			t.Errorf("%s: %s, want %s", paths, got, want)
		}
	}
	if got := copied(io.MultiReader(&whole, iotest.ErrReader(errors.New("another digest"))), "z"); !strings.Contains(got, "another digest") {
		t.Errorf("a damaged archive: %s", got)
	}
}
