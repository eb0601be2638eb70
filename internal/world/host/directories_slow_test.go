//go:build slow

package host

import (
	"os"
	"testing"
	"time"
)

func TestIdentityOutlastsWritesOnly(t *testing.T) {
	d := newDataHost(t)
	dir := d.path("my data")
	write(t, dir+"/first", "1", 0o600)
	identify := func() DirectoryIdentityReport {
		return d.host.IdentifyDirectories(t.Context(), []string{d.path("missing"), dir}, nil)
	}
	first := identify().IdentityByPath
	write(t, dir+"/second", "2", 0o600)
	if len(first) != 1 || !identify().IdentityByPath[dir].Equal(first[dir]) {
		t.Errorf("%+v has become %+v", first, identify())
	}
	if err := os.Rename(dir, dir+".old"); err != nil {
		t.Fatal(err)
	}
	write(t, dir+"/first", "1", 0o600)
	if identify().IdentityByPath[dir].Equal(first[dir]) {
		t.Error("a new directory has the identity of the old one")
	}
}

func TestListFiles(t *testing.T) {
	d := newDataHost(t)
	dir := d.path("listed")
	write(t, dir+"/sub/two\nlines", "12345", 0o600)
	write(t, dir+"/.requeen-r1.volume.pg/aside", "not listed", 0o600)
	write(t, d.path("other/next"), "", 0o600)
	got := d.host.ListFiles(t.Context(), []string{dir, d.path("missing"), d.path("other")}, time.Minute)
	if files := got[0].Files; !got[0].IsComplete || len(files) != 1 || files[0].RelativePath != "sub/two\nlines" || files[0].Size != 5 {
		t.Errorf("got %+v", got[0])
	}
	if got[1].IsComplete || len(got[1].Files) > 0 {
		t.Errorf("a directory that can't be read is listed as %+v", got[1])
	}
	if !got[2].IsComplete || len(got[2].Files) != 1 {
		t.Errorf("the directory after it is listed as %+v", got[2])
	}
}
