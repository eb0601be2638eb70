//go:build slow

package host

import (
	"archive/tar"
	"bytes"
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
)

// readSource reads a source as a backup does, and returns its archive and the names in it, sorted.
func (d *dataHost) readSource(source DataSource) (archive []byte, names []string, file bool) {
	d.t.Helper()
	stream, err := d.host.OpenSource(d.t.Context(), "machine1", source)
	if err != nil {
		d.t.Fatal(err)
	}
	archive, err = io.ReadAll(stream)
	if err = errors.Join(err, stream.Close()); err != nil || stream.Changed() != "" {
		d.t.Fatal(err, stream.Changed())
	}
	for in := tar.NewReader(bytes.NewReader(archive)); ; {
		header, err := in.Next()
		if errors.Is(err, io.EOF) {
			slices.Sort(names)
			return archive, names, stream.File()
		}
		if err != nil {
			d.t.Fatal(err)
		}
		names = append(names, header.Name)
	}
}

func TestDataExcludesFiles(t *testing.T) {
	d := newDataHost(t)
	top := d.path("top")
	files := []string{".env", "a.log", "a/x/b", "app/b.log", "app/cache/1", "app/tmp/1", "lib/app/cache/1", "st*r", "star", "tmp/1"}
	for _, name := range append([]string{"app/a.conf.requeen-r1.directory.a", ".requeen-r1.volume.a/old"}, files...) {
		write(t, top+"/"+name, "", 0o600)
	}
	for pattern, gone := range map[string][]string{
		"*.log":     {"a.log", "app/b.log"},
		"/*.log":    {"a.log"},
		"tmp":       {"app/tmp/1", "tmp/1"},
		"/tmp":      {"tmp/1"},
		"tmp/":      {"tmp/1"},
		"app/cache": {"app/cache/1"},
		"*/cache":   {"app/cache/1"},
		".*":        {".env"},
		"a*b":       nil,
		`st\*r`:     {"st*r"},
		`/st\*r`:    {"st*r"},
	} {
		_, names, _ := d.readSource(DataSource{Path: top, Exclude: []string{pattern}})
		var got []string
		for _, name := range names {
			if !strings.HasSuffix(name, "/") {
				got = append(got, strings.TrimPrefix(name, "./"))
			}
		}
		if want := slices.DeleteFunc(slices.Clone(files), func(name string) bool { return slices.Contains(gone, name) }); !slices.Equal(got, want) {
			t.Errorf("without %s: %q", pattern, got)
		}
	}
}

// TestDataOfAnUnmountedVolume: an empty mount point is not the volume's data.
func TestDataOfAnUnmountedVolume(t *testing.T) {
	d := newDataHost(t)
	for _, witness := range []string{d.path("from"), d.path("ended")} {
		stream, err := d.host.OpenSource(t.Context(), "machine1", DataSource{Path: d.r.Place, Witness: witness})
		if err != nil {
			t.Fatal(err)
		}
		n, _ := io.Copy(io.Discard, stream)
		if err := stream.Close(); n > 0 || !errors.Is(err, ErrGuard) || !strings.Contains(err.Error(), "is not mounted on") {
			t.Errorf("%d bytes, %v", n, err)
		}
	}
}

// newFileHost has the archive of a single file, which was read through a link, and a place with an older one.
func newFileHost(t *testing.T) *dataHost {
	t.Helper()
	d := newDataHost(t)
	link := d.path(`a & b|\1.conf`)
	if err := os.Symlink(d.path("from/base/1"), link); err != nil {
		t.Fatal(err)
	}
	archive, names, file := d.readSource(DataSource{Path: link, Exclude: []string{"*.conf"}})
	if !file || !slices.Equal(names, []string{"./" + filepath.Base(link)}) {
		t.Fatalf("the archive holds %q, file %v", names, file)
	}
	d.archive, d.r.File, d.r.Place = archive, true, d.path("etc/my app/acme [1].json")
	write(t, d.r.Place, "old", 0o600)
	return d
}

func (d *dataHost) fileIsRestored() {
	d.t.Helper()
	if info, err := os.Lstat(d.r.Place); err != nil || info.Mode() != 0o640 || read(d.t, d.r.Place) != "row" {
		d.t.Errorf("the file is %v, %v", info, err)
	}
	note := make([]byte, 16)
	if _, err := syscall.Getxattr(d.path("from/base/1"), "user.note", note); err == nil {
		if _, err := syscall.Getxattr(d.r.Place, "user.note", note); err != nil {
			d.t.Errorf("the extended attribute: %v", err)
		}
	}
}

// dataAsides returns what a probe lists as set aside by restores of data.
func (d *dataHost) dataAsides() (paths []string) {
	for _, a := range d.look(d.path("docker")).Host.SetAsides {
		if a.DataOf != "" {
			paths = append(paths, a.Path)
		}
	}
	return paths
}

func TestRestoreDataOfAFile(t *testing.T) {
	d := newFileHost(t)
	d.r.Fill = true
	if got, err := d.restore(d.whole()); err != nil || !got.Kept || read(t, d.r.Place) != "old" {
		t.Fatalf("fill: %+v, %v", got, err)
	}
	d.r.Fill = false
	got, err := d.restore(d.whole())
	if err != nil || len(got.Asides) != 1 || read(t, got.Asides[0]) != "old" {
		t.Fatalf("%+v, %v", got, err)
	}
	d.fileIsRestored()
	if listed := d.dataAsides(); !slices.Equal(listed, got.Asides) {
		t.Errorf("listed are %q", listed)
	}
	if err := d.host.RemoveDataAside(t.Context(), "prod", 7, "machine1", d.r.ID, got.Asides[0]); err != nil {
		t.Fatal(err)
	}
	if left, _ := os.ReadDir(filepath.Dir(d.r.Place)); len(left) != 1 || exists(d.path("state/restores/"+d.r.ID)) {
		t.Errorf("left: %v", left)
	}
}

func TestRestoreDataOfAFileIntoNothing(t *testing.T) {
	d := newFileHost(t)
	d.r.Fill = true
	write(t, d.path("filled/x"), "", 0o600)
	if err := os.Mkdir(d.path("empty"), 0o755); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"empty", "no/parents/file"} {
		d.r.ID, d.r.Place = "r-"+filepath.Base(name), d.path(name)
		if got, err := d.restore(d.whole()); err != nil || got.Kept || len(got.Asides) > 0 {
			t.Fatalf("%s: %+v, %v", name, got, err)
		}
		d.fileIsRestored()
	}
	d.r.ID, d.r.Place = "r-filled", d.path("filled")
	if err := d.host.ReadyData(t.Context(), d.r); !errors.Is(err, ErrGuard) {
		t.Errorf("a directory with files: %v", err)
	}
}

// TestRestoreDataOfAFileInterrupted: whether the restore is continued or given up, no version of the file is lost.
func TestRestoreDataOfAFileInterrupted(t *testing.T) {
	interruptEverywhere(t, 29, newFileHost, func(d *dataHost, replaced bool) {
		if !replaced {
			if left, _ := os.ReadDir(filepath.Dir(d.r.Place)); len(left) != 1 || read(d.t, d.r.Place) != "old" {
				d.t.Errorf("left: %v", left)
			}
			return
		}
		d.fileIsRestored()
		if listed := d.dataAsides(); len(listed) != 1 || read(d.t, listed[0]) != "old" {
			d.t.Errorf("set aside are %q", listed)
		}
	})
}
