//go:build slow

package host

import (
	"errors"
	"os"
	"strings"
	"testing"
)

func TestARepositoryIsNotMovedAside(t *testing.T) {
	d := newDataHost(t)
	write(t, d.r.Place+"/backups/swarm/.requeen", "", 0o600)
	_, err := d.restore(d.whole())
	for _, err := range []error{err, d.host.ReadyData(t.Context(), d.r)} {
		if !errors.Is(err, ErrGuard) || !strings.Contains(err.Error(), "/backups/swarm") {
			t.Errorf("got %v", err)
		}
	}
	d.holds("backups/swarm/.requeen", "old")
}

func TestASetAsideStaysWhileItIsNeeded(t *testing.T) {
	d := newDataHost(t)
	d.r.ID = "r1-needed" // the tests beside this one have other files open
	done, err := d.restore(d.whole())
	if err != nil {
		t.Fatal(err)
	}
	aside := done.Asides[0]
	remove := func() error { return d.host.RemoveDataAside(t.Context(), "prod", 7, "machine1", d.r.ID, aside) }
	open, err := os.Open(aside + "/old")
	if err != nil {
		t.Fatal(err)
	}
	if err := remove(); !errors.Is(err, ErrNeeded) || !strings.Contains(err.Error(), "has mounted or opened") {
		t.Errorf("with an open file: %v", err)
	}
	write(t, aside+"/backups/.requeen", "", 0o600)
	if err := errors.Join(open.Close(), remove()); !errors.Is(err, ErrNeeded) || !strings.Contains(err.Error(), "holds the repository") {
		t.Errorf("with a repository: %v", err)
	}
	if err := errors.Join(os.Remove(aside+"/backups/.requeen"), remove()); err != nil {
		t.Error(err)
	}
}
