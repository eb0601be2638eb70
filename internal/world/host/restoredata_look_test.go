//go:build slow

package host

import (
	"context"
	"errors"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"testing"
	"testing/iotest"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/requeen/requeen/internal/state"
)

// TestVolumesBehindALink: people move the engine's volumes to a larger disk and leave a
// link, and the engine tells places below the link. What is backed up there is restored
// there too.
func TestVolumesBehindALink(t *testing.T) {
	d := newDataHost(t)
	real := d.r.Place
	if err := os.Symlink(d.path("docker"), d.path("linked")); err != nil {
		t.Fatal(err)
	}
	write(t, d.path("bin/stat"), "#!/bin/sh\ncase \"$*\" in '-c %u '*) echo 0 ;; *) PATH=$REAL_PATH exec stat \"$@\" ;; esac\n", 0o755) // it is root's
	d.r.Place = d.path("linked/volumes/pg data/_data")
	stream, err := d.host.OpenSource(context.Background(), d.r.MachineID, DataSource{Path: d.r.Place})
	if err != nil {
		t.Fatal(err)
	}
	_, read := io.Copy(io.Discard, stream)
	if err := errors.Join(read, stream.Close()); err != nil {
		t.Errorf("it is not backed up: %v", err)
	}
	if err := d.host.ReadyData(context.Background(), d.r); err != nil {
		t.Errorf("it is not ready: %v", err)
	}
	done, err := d.restore(d.whole())
	if err != nil || len(done.Asides) != 1 || filepath.Dir(done.Asides[0]) != filepath.Dir(real) {
		t.Fatalf("%+v, %v", done, err)
	}
	d.r.Place = real
	d.isRestored()
	if again, err := d.restore(iotest.ErrReader(errors.New("fetched again"))); err != nil || !again.Before {
		t.Errorf("by its real name it is another restore: %+v, %v", again, err)
	}
}

// TestForgetData: a restore that is given up, wherever it was cut, leaves the place as it was
// and nothing beside it. One that is done stays done.
func TestForgetData(t *testing.T) {
	first, stride := drawn(t, 4)
	for n := 8 + first; n <= 27; n += stride { // from the unpacking to the end and beyond
		t.Run(strconv.Itoa(n), func(t *testing.T) {
			d := newDataHost(t)
			d.cutAt(n)
			_, failed := d.restore(d.whole())
			_ = os.Remove(d.path("cut.at"))
			before, err := d.host.LookData(context.Background(), d.r)
			if err != nil || !before.Filled {
				t.Errorf("%+v, %v", before, err)
			}
			if replaced, err := d.host.ForgetData(context.Background(), d.r); err != nil || replaced != before.Replaced || failed == nil && !replaced {
				t.Errorf("replaced %v, %v; before: %+v", replaced, err, before)
			}
			if before.Replaced {
				d.isRestored()
				if err := d.host.RemoveDataAside(t.Context(), "prod", 7, "machine1", d.r.ID, d.r.Place+".requeen-"+d.r.ID); err != nil {
					t.Errorf("the old data can't be removed: %v", err)
				}
				return
			}
			d.holds("old")
			if left, _ := filepath.Glob(d.r.Place + ".requeen-*"); len(left) > 0 || exists(d.path("state/restores/"+d.r.ID)) {
				t.Errorf("left %q", left)
			}
		})
	}
}

// TestPlaceThatWasEmpty: the host remembers that there was nothing in a place when its
// restore began, whatever comes there since.
func TestPlaceThatWasEmpty(t *testing.T) {
	for name, empty := range map[string]bool{"empty": true, "filled": false} {
		t.Run(name, func(t *testing.T) {
			d := newDataHost(t)
			if empty {
				if err := os.Remove(d.r.Place + "/old"); err != nil {
					t.Fatal(err)
				}
			}
			if _, err := d.restore(iotest.ErrReader(errors.New("cut"))); err == nil {
				t.Fatal("it was not cut")
			}
			write(t, d.r.Place+"/came", "", 0o600)
			want := []state.HostRestore{{ID: d.r.ID, Cluster: "prod", Place: d.r.Place, Phase: state.RestoreBegun, WasEmpty: empty}}
			if diff := cmp.Diff(want, d.look(d.path("docker")).Host.DataRestores); diff != "" {
				t.Errorf("told (-want +got):\n%s", diff)
			}
			if place, err := d.host.LookData(context.Background(), d.r); err != nil || (place != DataPlace{Filled: true, WasEmpty: empty}) {
				t.Errorf("%+v, %v", place, err)
			}
		})
	}
}

// TestADeadShareKeepsNoHostFromBeingLookedAt: data were once restored on a share whose server
// is gone now, and the swarm with it.
func TestADeadShareKeepsNoHostFromBeingLookedAt(t *testing.T) {
	d := newDataHost(t)
	if _, err := d.restore(d.whole()); err != nil {
		t.Fatal(err)
	}
	real, err := exec.LookPath("stat")
	if err != nil {
		t.Fatal(err)
	}
	write(t, d.path("bin/stat"), "#!/bin/sh\ncase $* in *.requeen-*) "+d.stuck()+" ;; esac\nexec "+real+" \"$@\"\n", 0o755)
	d.host.Env = append(d.host.Env, "look_seconds=0.2")
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	f, err := d.host.Probe(ctx, ProbeOptions{DataRoot: d.path("docker")})
	if err != nil || len(f.Host.DataRestores) != 1 {
		t.Errorf("%+v, %v", f.Host.DataRestores, err)
	}
}

func TestRestoreRecordsTheDirectoryThatItHasFilled(t *testing.T) {
	d := newDataHost(t)
	if _, err := d.restore(d.whole()); err != nil {
		t.Fatal(err)
	}
	filled := d.host.IdentifyDirectories(t.Context(), []string{d.r.Place}, nil).IdentityByPath[d.r.Place]
	if err := errors.Join(os.Rename(d.r.Place, d.r.Place+".old"), os.Mkdir(d.r.Place, 0o755)); err != nil {
		t.Fatal(err)
	}
	records := d.look(d.path("docker")).Host.DataRestores
	if len(records) != 1 || filled.IsZero() || !records[0].Directory.Equal(filled) {
		t.Errorf("the restore has filled %+v, and the host has the records %+v", filled, records)
	}
}

func TestOnlyAWholeCopyCountsAsRestored(t *testing.T) {
	for beginning, isPartial := range map[string]bool{"empty": false, "filled": false, "left-filled": true, "-": true} {
		if list := parseDataRestores([]string{"id restored " + beginning + " prod 1767607200 : /srv/data"}); len(list) != 1 || list[0].IsPartial != isPartial {
			t.Errorf("%s: %+v", beginning, list)
		}
	}
}
