//go:build slow

package host

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/state"
)

func (d *dataHost) setAside(id string) ([]string, error) {
	r := d.r
	r.ID, r.SHA256 = id+"."+state.SourceKeyOnHost(state.SetAsideSourceID("volume.pg")), ""
	return d.host.SetDataAside(d.t.Context(), r)
}

// isVacated asserts that the place is empty with its mode, and that the host lists the old data once, as left behind.
func (d *dataHost) isVacated() (aside string) {
	d.t.Helper()
	asides := slices.DeleteFunc(d.look(d.path("docker")).Host.SetAsides, func(a state.SetAside) bool { return a.DataOf == "" })
	if len(asides) != 1 || !asides[0].IsLeftBehind || asides[0].Unfinished || read(d.t, asides[0].Path+"/old") != "old" {
		d.t.Fatalf("set aside are %+v", asides)
	}
	if info, err := os.Stat(d.r.Place); err != nil || info.Mode().Perm() != 0o751 {
		d.t.Errorf("the place is %v, %v", info, err)
	}
	if _, names, _ := d.readSource(DataSource{Path: d.r.Place}); !slices.Equal(names, []string{"./"}) {
		d.t.Errorf("the next backup holds %q", names)
	}
	if got := d.host.MeasureDirectories(d.t.Context(), []string{d.r.Place}, time.Minute); !got[0].IsEmpty {
		d.t.Errorf("measured: %+v", got)
	}
	return asides[0].Path
}

func eachKindOfPlace(t *testing.T, test func(t *testing.T, prepare func(*testing.T) *dataHost)) {
	for name, newHost := range map[string]func(*testing.T) *dataHost{"directory": newDataHost, "mount point": newMountHost} {
		t.Run(name, func(t *testing.T) {
			test(t, func(t *testing.T) *dataHost {
				d := newHost(t)
				if err := os.Chmod(d.r.Place, 0o751); err != nil {
					t.Fatal(err)
				}
				return d
			})
		})
	}
}

func TestSetDataAside(t *testing.T) {
	eachKindOfPlace(t, func(t *testing.T, prepare func(*testing.T) *dataHost) {
		d := prepare(t)
		used := errors.New("used")
		d.r.Unused = func(context.Context) error { return used }
		if _, err := d.setAside("s0"); !errors.Is(err, used) || !exists(d.r.Place+"/old") || len(d.dataAsides()) > 0 {
			t.Fatalf("in use: %v, %q", err, d.dataAsides())
		}
		d.r.Unused = func(context.Context) error { return nil }
		for range 2 {
			if got, err := d.setAside("s1"); err != nil || !slices.Equal(got, []string{d.isVacated()}) {
				t.Fatalf("%q, %v", got, err)
			}
		}
		if got, err := d.setAside("s2"); err != nil || len(got) > 0 {
			t.Errorf("of an empty place: %q, %v", got, err)
		}
		d.r.Fill = true
		if got, err := d.restore(d.whole()); err != nil || got.Kept || !exists(d.r.Place+"/base/1") || len(d.dataAsides()) != 1 {
			t.Errorf("a later restore: %+v, %v", got, err)
		}
	})
}

func TestSetDataAsideInterrupted(t *testing.T) {
	const points = 36
	eachKindOfPlace(t, func(t *testing.T, prepare func(*testing.T) *dataHost) {
		first, stride := drawn(t, 7)
		for n := first; n < 2*points; n += stride {
			t.Run(strconv.Itoa(n), func(t *testing.T) {
				d := prepare(t)
				d.cutAt(1 + n/2)
				if _, err := d.setAside("s0"); err == nil {
					return
				} else if 1+n/2 == points {
					t.Error("there are more points than are tried")
				}
				_ = os.Remove(d.path("cut.at"))
				if _, err := d.setAside("s" + strconv.Itoa(n%2)); err != nil {
					t.Fatal(err)
				}
				d.isVacated()
			})
		}
	})
}

func TestSetDataAsideLeavesFilesAndMissingPlaces(t *testing.T) {
	d := newDataHost(t)
	dir := d.r.Place
	for _, name := range []string{"/old", "/gone/too"} {
		d.r.Place = dir + name
		if got, err := d.setAside("s1"); err != nil || len(got) > 0 {
			t.Errorf("%s: %q, %v", name, got, err)
		}
	}
	if left, _ := filepath.Glob(dir + "/*"); !slices.Equal(left, []string{dir + "/old"}) {
		t.Errorf("there are %q", left)
	}
}

func TestSetDataAsideKeepsWhatARestoreHasFetched(t *testing.T) {
	d := newDataHost(t)
	if err := d.stage(d.whole()); err != nil {
		t.Fatal(err)
	}
	if _, err := d.setAside("s1"); err != nil || !exists(d.r.Place+".requeen-"+d.r.ID+".new/base/1") {
		t.Fatalf("the fetched data are gone, or %v", err)
	}
	if _, err := d.restore(d.whole()); err != nil {
		t.Fatal(err)
	}
	d.isRestored()
}

func TestMeasureCopies(t *testing.T) {
	d := newDataHost(t)
	write(t, d.r.Place+"/sub/new", "12345", 0o600)
	write(t, d.r.Place+"/.requeen-r1.volume.pg/aside", "not counted", 0o600)
	newest := time.Unix(1700000000, 0)
	if err := errors.Join(os.Chtimes(d.r.Place+"/sub/new", newest, newest), os.Chtimes(d.r.Place+"/old", newest, newest.Add(-time.Hour))); err != nil {
		t.Fatal(err)
	}
	got := d.host.MeasureDirectories(t.Context(), []string{"", d.path("missing"), d.r.Place}, time.Minute)
	if got[0] != (state.LocalCopy{}) || got[1] != (state.LocalCopy{}) || got[2].IsEmpty || got[2].Bytes != 8 || !got[2].ChangedAt.Equal(newest) {
		t.Errorf("got %+v", got)
	}
	write(t, d.path("bin/timeout"), "#!/bin/sh\necho 3 1700000000\nexit 137\n", 0o755)
	if got := d.host.MeasureDirectories(t.Context(), []string{d.r.Place}, time.Second); got[0] != (state.LocalCopy{}) {
		t.Errorf("of a partial count: %+v", got)
	}
}
