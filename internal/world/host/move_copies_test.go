//go:build slow

package host

import (
	"context"
	"encoding/json"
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
	"github.com/requeen/requeen/internal/world/helper/staging"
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
	c.must(errors.Join(os.Remove(c.path("from/sparse")), os.Symlink(".", c.path("volume-pg")), WriteResticArgumentsFile(c.dir, nil, []string{"volume-pg/from"})))
	return c
}

func (c *copyHost) must(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

func (c *copyHost) guard() Guard { return Guard{Cluster: "prod", Token: 7, MachineID: "machine1"} }

func (c *copyHost) recorded() (only MoveCopy) {
	c.t.Helper()
	c.must(json.Unmarshal([]byte(read(c.t, c.path("state/ahead/prod/"+copyKey+".json"))), &only))
	return only
}

// order backs the directory up, and returns the order for its copy.
func (c *copyHost) order() *MoveCopyUpdate {
	c.t.Helper()
	ctx := c.t.Context()
	added, err := c.repo.ServeToHost(ctx, restic.Access{MayAdd: true}, func(ctx context.Context, password string, conn io.ReadWriter) error {
		_, err := c.host.RunResticBackup(ctx, ResticBackupRequest{MachineID: "machine1", HelperWorkDir: c.dir}, ResticConnection{PasswordAndStorageSettings: password, Conn: conn})
		return err
	})
	c.must(err)
	tree, err := c.repo.OpenSourceReader(ctx, added.SnapshotIDs[0], "volume-pg")
	c.must(err)
	tree.IsFile = c.r.File
	order := &MoveCopyUpdate{MoveCopy: c.r.MoveCopyRequest(copyKey), Source: tree}
	order.Wanted, err = tree.RootEntryJSON(ctx)
	c.must(err)
	return order
}

func (c *copyHost) build(order *MoveCopyUpdate) error {
	return c.host.UpdateMoveCopies(c.t.Context(), c.guard(), []*MoveCopyUpdate{order}, false, func(_, _ int64) {})
}

func (c *copyHost) update() *MoveCopyUpdate {
	c.t.Helper()
	order := c.order()
	if c.must(c.build(order)); !order.IsUpToDate {
		c.t.Fatal("the copy was left out")
	}
	return order
}

// stalledSource sends no chunk, and fails after a call of meanwhile.
type stalledSource struct {
	staging.Source
	meanwhile func()
}

func (s stalledSource) Fetch(context.Context, []staging.ChunkID, func(staging.CompressedChunk) error) error {
	s.meanwhile()
	return errLine
}

func (c *copyHost) interruptUpdate(meanwhile func()) {
	c.t.Helper()
	order := c.order()
	order.Source = stalledSource{order.Source, meanwhile}
	if err := c.build(order); err == nil || order.IsUpToDate {
		c.t.Fatalf("the interrupted copy counts as current: %v", err)
	}
}

func (c *copyHost) adopt(order *MoveCopyUpdate, want ...string) {
	c.t.Helper()
	adopted, err := c.host.AdoptMoveCopies(c.t.Context(), c.guard(), []MoveCopy{order.MoveCopy})
	if c.must(err); !slices.Equal(adopted, want) {
		c.t.Fatalf("adopted are %q, want %q", adopted, want)
	}
	if keys, err := c.host.ListMoveCopyKeys(c.t.Context(), "prod"); err != nil || len(keys) > 0 || exists(c.path("state/ahead")) {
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
	c.update()
	if keys, err := c.host.ListMoveCopyKeys(t.Context(), "prod"); err != nil || !slices.Equal(keys, []string{copyKey}) {
		t.Errorf("the keys are %q: %v", keys, err)
	}
	c.holds()
	write(t, c.path("from/new"), "new", 0o600)
	c.must(os.Remove(c.path("from/link")))

	c.interruptUpdate(func() {})
	write(t, c.recorded().Dir+"/data.requeen-ahead.part.X/data/new", "of an earlier release", 0o600)
	order := c.update()
	if order.TransferStats != (staging.TransferStats{Files: 1, Bytes: 3}) {
		t.Errorf("the transfer is %+v", order.TransferStats)
	}
	if left, _ := filepath.Glob(c.recorded().Dir + "/data*"); len(left) != 1 {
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
	c.must(os.Remove(c.path("from/link")))
	base, outside := c.recorded().Dir+"/data/base", c.path("outside")
	c.must(errors.Join(os.Rename(base, outside), os.Symlink(outside, base)))

	if c.interruptUpdate(func() {}); c.recorded().Holds != nil || exists(outside+"/new") {
		t.Fatalf("a link was followed, or the copy holds %s", c.recorded().Holds)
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
	order := c.order()
	order.Place.Bytes = 1 << 60
	if err := c.build(order); err == nil || !strings.Contains(err.Error(), "Free space there") {
		t.Errorf("without room: %v", err)
	}
	c.update()
	c.must(os.Remove(c.recorded().Dir + "/" + staging.SavedListingFileName)) // so it is built again, though it is current
	order.Wanted = c.recorded().Holds
	if err := c.build(order); err == nil || !strings.Contains(err.Error(), "Free space there") {
		t.Errorf("without room to grow: %v", err)
	}
	if err := c.host.RemoveMoveCopiesExcept(t.Context(), c.guard(), nil); err != nil || exists(c.path("state/ahead")) {
		t.Errorf("copies are left: %v", err)
	}
}

func TestACopyIsTakenFromABuildThatHangs(t *testing.T) {
	c := newCopyHost(t)
	var order *MoveCopyUpdate
	c.interruptUpdate(func() { order = c.update() })
	c.adopt(order, c.r.ID)
	c.restoresWithoutTransfer()
	c.holds(".hidden", "base/1", "base/2", "link")
}

func TestACopyOfASingleFile(t *testing.T) {
	c := newCopyHost(t)
	c.update() // it was a directory at first
	c.must(errors.Join(os.RemoveAll(c.path("from")), os.Remove(c.r.Place)))
	c.r.File = true
	write(t, c.path("from"), "the first text", 0o640)
	c.update()
	write(t, c.path("from"), "the last", 0o640)
	c.adopt(c.update(), c.r.ID)
	if c.restoresWithoutTransfer(); read(t, c.r.Place) != "the last" {
		t.Errorf("the file has %q", read(t, c.r.Place))
	}
}

func TestACopyIsFetchedAgainAfterAnotherSyncHasFailed(t *testing.T) {
	c := newCopyHost(t)
	c.host.Env = append(c.host.Env, "records_dir="+c.path("state"))
	order := c.order()
	order.Source = failingDisk{order.Source, func() { write(t, c.path("state/sync-failed"), "", 0o600) }}
	if err := c.build(order); err == nil || c.recorded().Holds != nil {
		t.Fatalf("the copy counts as complete: %v", err)
	}
	if again := c.update(); again.TransferStats != order.TransferStats || again.TransferStats.Bytes == 0 {
		t.Errorf("fetched were %+v, and then %+v", order.TransferStats, again.TransferStats)
	}
}

// failingDisk calls fail while the chunks are sent.
type failingDisk struct {
	staging.Source
	fail func()
}

func (s failingDisk) Fetch(ctx context.Context, ids []staging.ChunkID, send func(staging.CompressedChunk) error) error {
	s.fail()
	return s.Source.Fetch(ctx, ids, send)
}
