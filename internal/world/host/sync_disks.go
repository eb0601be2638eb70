package host

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/host/scripts"
	"github.com/requeen/requeen/internal/world/host/ssh"
)

// ErrNotSynced reports that a disk has failed.
var ErrNotSynced = errors.New("a disk can't be synced")

const statusNotSynced = 119

// Disks are the file systems of a host to which requeen and the engine write.
type Disks struct {
	Host     *Host
	DataRoot string // of the engine
}

// DiskSyncer is the interface of Disks.
type DiskSyncer interface {
	Sync(ctx context.Context, began time.Time) error
	Load(ctx context.Context, ids []string, load func() error) error
	TornImages(ctx context.Context) ([]string, error)
}

// Disks returns the file systems of the host and of its engine's data root.
func (h *Host) Disks(dataRoot string) DiskSyncer { return Disks{Host: h, DataRoot: dataRoot} }

func (d Disks) run(ctx context.Context, args ...string) (string, error) {
	out, err := d.Host.Output(ctx, ssh.Command{Script: scripts.SyncDisks, Args: append([]string{d.Host.pool.stateDir(), d.DataRoot}, args...), Root: true})
	if exit, is := errors.AsType[*ssh.ExitError](err); is && exit.Status == statusNotSynced {
		return "", fmt.Errorf("%s: %w: %s", exit.Host, ErrNotSynced, strings.TrimPrefix(words.LastLine(exit.Stderr), "requeen: "))
	}
	return out, d.Host.refused(err)
}

// Sync makes all that was written to them survive a power cut. It also fails if any other sync has failed since
// the run began: that one may have got the error of the run's writes.
func (d Disks) Sync(ctx context.Context, began time.Time) error {
	_, err := d.run(ctx, "sync", strconv.Itoa(int(time.Since(began).Seconds())))
	return err
}

// Load calls load, and syncs. If the host reboots or any sync fails before that, TornImages returns each ID until a Load of it succeeds.
func (d Disks) Load(ctx context.Context, ids []string, load func() error) error {
	for _, id := range ids {
		if !state.IsImageID(id) {
			return fmt.Errorf("host: %q is no ID of an image", id)
		}
	}
	_, err := d.run(ctx, append([]string{"begin"}, ids...)...)
	if err == nil {
		err = load()
	}
	if err == nil {
		_, err = d.run(ctx, append([]string{"end"}, ids...)...)
	}
	return err
}

// TornImages returns the IDs of the images whose files may be empty. It syncs those of loads that were interrupted in this boot.
func (d Disks) TornImages(ctx context.Context) (ids []string, _ error) {
	out, err := d.run(ctx, "torn")
	for line := range strings.SplitSeq(out, "\n") {
		if id, is := strings.CutPrefix(line, "torn="); is {
			ids = append(ids, id)
		}
	}
	return ids, err
}
