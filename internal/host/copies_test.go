//go:build slow

package host

import (
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/requeen/requeen/internal/repository/restic"
	"github.com/requeen/requeen/internal/repository/store/file"
	"github.com/requeen/requeen/internal/repository/store/storetest"
)

const copyKey = "volume-1"

// copyHost is a host with an empty place, and the repository of the directory "from".
type copyHost struct {
	*dataHost
	repo restic.Repository
}

func newCopyHost(t *testing.T) *copyHost {
	t.Helper()
	c := &copyHost{dataHost: newEmptyHost(t)}
	c.repo = restic.Repository{Store: file.Open(storetest.At(t, "file://"+c.path("repo"))), Prefix: "node/", Password: restic.NewPassword()}
	c.must(c.repo.Create(t.Context()))
	c.must(errors.Join(os.Remove(c.path("from/sparse")), os.Symlink(".", c.path("volume-pg")), WriteResticArguments(c.dir, nil, []string{"volume-pg/from"})))
	return c
}

func (c *copyHost) must(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

func (c *copyHost) guard() Guard { return Guard{Cluster: "prod", Token: 7, MachineID: "machine1"} }

func (c *copyHost) recorded() (only Copy) {
	c.t.Helper()
	list, err := c.host.Copies(c.t.Context(), c.guard())
	if c.must(err); len(list) > 0 {
		return list[0]
	}
	return only
}

// order backs the directory up, and returns the order for its copy with the delta.
func (c *copyHost) order() (Copy, *ResticSnapshot) {
	c.t.Helper()
	ctx := c.t.Context()
	added, err := c.repo.Serve(ctx, restic.Access{MayAdd: true}, func(ctx context.Context, password string, conn io.ReadWriter) error {
		_, err := c.host.BackUp(ctx, ResticBackup{MachineID: "machine1", From: c.dir}, ResticLink{Password: password, Conn: conn})
		return err
	})
	c.must(err)
	d := restic.Difference{Folder: "volume-pg", From: c.recorded().Holds}
	delta, err := c.repo.Delta(ctx, added.Snapshots[0], []*restic.Difference{&d})
	c.must(err)
	order := c.r.CopyOrder(copyKey)
	order.Holds, order.Wanted, order.Edit, order.Place.Folder = d.From, d.To, d.Edit, d.Folder
	return order, &ResticSnapshot{ID: delta.ID, Serve: func(ctx context.Context, run func(context.Context, ResticLink) error) error {
		_, err := delta.Serve(ctx, restic.Access{Snapshots: []string{delta.ID}}, func(ctx context.Context, password string, conn io.ReadWriter) error {
			return run(ctx, ResticLink{Password: password, Conn: conn})
		})
		return err
	}}
}

func (c *copyHost) update() Copy {
	c.t.Helper()
	order, delta := c.order()
	edited, err := c.host.EditCopies(c.t.Context(), c.guard(), []Copy{order}, delta)
	if c.must(err); len(edited) != 1 {
		c.t.Fatalf("edited are %v", edited)
	}
	return order
}

func (c *copyHost) adopt(order Copy, want ...string) {
	c.t.Helper()
	adopted, err := c.host.AdoptCopies(c.t.Context(), c.guard(), []Copy{order})
	if c.must(err); !slices.Equal(adopted, want) {
		c.t.Fatalf("adopted are %q, want %q", adopted, want)
	}
	if keys, err := c.host.CopyKeys(c.t.Context(), "prod"); err != nil || len(keys) > 0 || exists(c.path("state/ahead")) {
		c.t.Errorf("copies are left: %q, %v", keys, err)
	}
}

func (c *copyHost) restoresWithoutTransfer() DataRestored {
	c.t.Helper()
	done, err := c.restore(iotest.ErrReader(errFetchedAgain))
	c.must(err)
	return done
}

func TestACopyOutlastsAnInterruptedTransfer(t *testing.T) {
	c := newCopyHost(t)
	first := c.update()
	if keys, err := c.host.CopyKeys(t.Context(), "prod"); err != nil || !slices.Equal(keys, []string{copyKey}) {
		t.Errorf("the keys are %q: %v", keys, err)
	}
	c.holds()
	write(t, c.path("from/new"), "new", 0o600)
	c.must(os.Remove(c.path("from/link")))

	order, delta := c.order()
	interrupted := &ResticSnapshot{ID: delta.ID, Serve: func(ctx context.Context, run func(context.Context, ResticLink) error) error {
		return errors.Join(delta.Serve(ctx, run), context.Canceled)
	}}
	if _, err := c.host.EditCopies(t.Context(), c.guard(), []Copy{order}, interrupted); err == nil || string(c.recorded().Holds) != string(first.Wanted) {
		t.Fatalf("the copy holds %s: %v", c.recorded().Holds, err)
	}
	order = c.update()
	if left, _ := filepath.Glob(c.recorded().Dir + "/*"); len(left) != 1 {
		t.Errorf("the copy's directory has %q", left)
	}
	c.adopt(order, c.r.ID)
	c.unpackTogether([]string{c.r.ID}, unpackingOf(c.r, iotest.ErrReader(errFetchedAgain)))
	c.fillTogether(c.r.ID)
	c.holds(".hidden", "base/1", "base/2", "new")
}

func TestAHalfEditedCopyIsNotAdopted(t *testing.T) {
	c := newCopyHost(t)
	first := c.update()
	write(t, c.path("from/base/new"), "new", 0o600)
	c.must(os.Remove(c.path("from/link"))) // that edit comes first
	base, outside := c.recorded().Transfer().Path+"/base", c.path("outside")
	c.must(errors.Join(os.Rename(base, outside), os.Symlink(outside, base)))

	order, delta := c.order()
	if _, err := c.host.EditCopies(t.Context(), c.guard(), []Copy{order}, delta); err == nil || c.recorded().Holds != nil || exists(outside+"/new") {
		t.Fatalf("the copy holds %s: %v", c.recorded().Holds, err)
	}
	c.adopt(first)
	_, err := c.restore(c.whole())
	c.must(err)
	c.holds(".hidden", "base/1", "base/2", "link", "sparse")
}

func TestACopyReplacesOldData(t *testing.T) {
	c := newCopyHost(t)
	write(t, c.r.Place+"/old", "old", 0o600)
	c.adopt(c.update(), c.r.ID)
	if done := c.restoresWithoutTransfer(); len(done.Asides) != 1 || read(t, done.Asides[0]+"/old") != "old" {
		t.Errorf("set aside are %q", done.Asides)
	}
	c.holds(".hidden", "base/1", "base/2", "link")
}

func TestACopyFillsAMountPoint(t *testing.T) {
	c := newCopyHost(t)
	c.r.Fill = true
	write(t, c.path("mounts"), "40 25 8:2 / "+strings.ReplaceAll(c.r.Place, " ", `\040`)+" rw - ext4 /dev/sdb rw\n", 0o644)
	order := c.update()
	if dir := c.recorded().Dir; !strings.HasPrefix(dir, c.r.Place+"/") {
		t.Errorf("the copy lies on another mount: %s", dir)
	}
	c.adopt(order, c.r.ID)
	c.restoresWithoutTransfer()
	c.holds(".hidden", "base/1", "base/2", "link")
}

func TestACopyNeedsRoom(t *testing.T) {
	c := newCopyHost(t)
	order, delta := c.order()
	order.Place.Bytes = 1 << 60
	if _, err := c.host.EditCopies(t.Context(), c.guard(), []Copy{order}, delta); err == nil || !strings.Contains(err.Error(), "Free space there") {
		t.Errorf("without room: %v", err)
	}
	if left, err := c.host.KeepCopies(t.Context(), c.guard(), nil); err != nil || len(left) > 0 || exists(c.path("state/ahead")) {
		t.Errorf("left are %v: %v", left, err)
	}
}
