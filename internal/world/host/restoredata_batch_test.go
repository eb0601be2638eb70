//go:build slow

package host

import (
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"testing/iotest"
)

// newEmptyHost returns a host whose place is an empty directory.
func newEmptyHost(t *testing.T) *dataHost {
	t.Helper()
	d := newDataHost(t)
	if err := os.Remove(d.r.Place + "/old"); err != nil {
		t.Fatal(err)
	}
	return d
}

func unpackingOf(r DataRestore, archive io.Reader) RestoreWithArchive {
	return RestoreWithArchive{DataRestore: r, OpenArchive: func(context.Context) (io.ReadCloser, error) { return io.NopCloser(archive), nil }}
}

func (d *dataHost) unpackTogether(want []string, all ...RestoreWithArchive) {
	d.t.Helper()
	begun, err := d.host.BeginRestoreBatch(d.t.Context(), all)
	if err != nil {
		d.t.Fatal(err)
	}
	if laid, err := d.host.UnpackRestoreBatch(d.t.Context(), begun); err != nil || !slices.Equal(laid, want) {
		d.t.Fatalf("unpacked are %q, want %q: %v", laid, want, err)
	}
}

func (d *dataHost) fillTogether(want ...string) {
	d.t.Helper()
	if filled, err := d.host.FinishRestoreBatch(d.t.Context(), []DataRestore{d.r}); err != nil || !slices.Equal(filled, want) {
		d.t.Fatalf("filled are %q, want %q: %v", filled, want, err)
	}
}

var errFetchedAgain = errors.New("fetched again")

// TestTogetherFillsOnlyEmptyPlaces also shows that the restore of a single source takes the records for its own.
func TestTogetherFillsOnlyEmptyPlaces(t *testing.T) {
	d := newEmptyHost(t)
	other := func(name string) DataRestore {
		r := d.r
		r.ID, r.Place = "r1-directory-"+name, d.path("srv/"+name)
		return r
	}
	used, linked, damaged := other("used"), other("link/data"), other("damaged")
	linked.ID = "r1-directory-linked"
	write(t, used.Place+"/mine", "mine", 0o600)
	if err := os.Symlink(used.Place, d.path("srv/link")); err != nil {
		t.Fatal(err)
	}
	d.unpackTogether([]string{d.r.ID}, unpackingOf(d.r, d.whole()), unpackingOf(used, d.whole()), unpackingOf(linked, d.whole()),
		unpackingOf(damaged, io.MultiReader(d.whole(), iotest.ErrReader(errors.New("the digest does not hold")))))
	d.holds()
	d.fillTogether(d.r.ID)
	d.isRestored()
	d.relabelled(d.r.Place)
	if left, _ := filepath.Glob(d.path("srv/*/*")); len(left) != 2 || exists(damaged.Place) { // mine, also through the link
		t.Errorf("the other places hold %q", left)
	}
	if got, err := d.restore(iotest.ErrReader(errFetchedAgain)); err != nil || !got.Before || len(got.Asides) > 0 {
		t.Errorf("the filled place: %+v, %v", got, err)
	}
	d.r = damaged
	if _, err := d.restore(d.whole()); err != nil {
		t.Fatal(err)
	}
	d.isRestored()
}

func TestASingleRestoreContinuesAfterTogether(t *testing.T) {
	d := newEmptyHost(t)
	d.unpackTogether([]string{d.r.ID}, unpackingOf(d.r, d.whole()))
	if _, err := d.restore(iotest.ErrReader(errFetchedAgain)); err != nil {
		t.Fatal(err)
	}
	d.isRestored()
}

func TestTogetherContinuesItself(t *testing.T) {
	d := newEmptyHost(t)
	d.unpackTogether([]string{d.r.ID}, unpackingOf(d.r, d.whole()))
	for range 2 { // interrupted before the place is filled, and after
		d.unpackTogether([]string{d.r.ID}, unpackingOf(d.r, iotest.ErrReader(errFetchedAgain)))
		d.fillTogether(d.r.ID)
		d.isRestored()
	}
}

func TestTogetherKeepsDataThatCameMeanwhile(t *testing.T) {
	d := newEmptyHost(t)
	d.unpackTogether([]string{d.r.ID}, unpackingOf(d.r, d.whole()))
	write(t, d.r.Place+"/new", "new", 0o600)
	d.fillTogether()
	d.holds("new")
}

func TestTogetherRefusesAnotherMachine(t *testing.T) {
	d := newEmptyHost(t)
	d.r.MachineID = "machine2"
	if begun, err := d.host.BeginRestoreBatch(t.Context(), []RestoreWithArchive{unpackingOf(d.r, d.whole())}); !errors.Is(err, ErrGuard) || len(begun.RestoreIDs()) > 0 {
		t.Errorf("begun are %q: %v", begun.RestoreIDs(), err)
	}
}
