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

// ErrDiskSyncFailed means that flushing a file system to disk has failed, so that written data may be lost.
var ErrDiskSyncFailed = errors.New("a disk can't be synced")

const syncFailedExitStatus = 119

// HostDiskSyncer flushes the file systems of a host to which requeen and the Docker engine write.
type HostDiskSyncer struct {
	Host *Host
	// EngineDataRoot is the engine's data root, such as /var/lib/docker.
	EngineDataRoot string
}

// DiskSyncer flushes a host's file systems, and tracks the images whose files may not have reached the disk. Disks
// implements it.
type DiskSyncer interface {
	Sync(ctx context.Context, began time.Time) error
	LoadImagesAndSync(ctx context.Context, ids []string, load func() error) error
	PossiblyCorruptImages(ctx context.Context) ([]string, error)
}

// Disks returns a DiskSyncer for requeen's own file systems on the host, and for that of the engine's data root.
func (h *Host) Disks(dataRoot string) DiskSyncer {
	return HostDiskSyncer{Host: h, EngineDataRoot: dataRoot}
}

func (d HostDiskSyncer) runSyncScript(ctx context.Context, args ...string) (string, error) {
	args = append([]string{d.Host.pool.stateDir(), d.EngineDataRoot}, args...)
	out, err := d.Host.Output(ctx, ssh.Command{Script: scripts.SyncDisks, Args: args, Root: true})
	if exit, is := errors.AsType[*ssh.ExitError](err); is && exit.Status == syncFailedExitStatus {
		reason := strings.TrimPrefix(words.LastLine(exit.Stderr), "requeen: ")
		return "", fmt.Errorf("%s: %w: %s", exit.Host, ErrDiskSyncFailed, reason)
	}
	return out, d.Host.refused(err)
}

// Sync flushes the file systems, so that everything written to them survives a power failure. It also fails if any
// other sync on the host has failed since began, because Linux reports a write error only once, and that sync may have
// received it.
func (d HostDiskSyncer) Sync(ctx context.Context, began time.Time) error {
	_, err := d.runSyncScript(ctx, "sync", strconv.Itoa(int(time.Since(began).Seconds())))
	return err
}

// LoadImagesAndSync calls load, which loads the images with the given IDs, and then flushes the file systems. If the
// host reboots or any sync fails before that is done, PossiblyCorruptImages returns each of the IDs until it has been
// loaded successfully.
func (d HostDiskSyncer) LoadImagesAndSync(ctx context.Context, ids []string, load func() error) error {
	for _, id := range ids {
		if !state.IsImageID(id) {
			return fmt.Errorf("host: %q is not an image ID", id)
		}
	}
	_, err := d.runSyncScript(ctx, append([]string{"begin"}, ids...)...)
	if err == nil {
		err = load()
	}
	if err == nil {
		_, err = d.runSyncScript(ctx, append([]string{"end"}, ids...)...)
	}
	return err
}

// PossiblyCorruptImages returns the IDs of the images whose files may be empty, because a reboot or a failed sync interrupted
// their load. It flushes the images of loads that were interrupted during the current boot.
func (d HostDiskSyncer) PossiblyCorruptImages(ctx context.Context) (ids []string, _ error) {
	out, err := d.runSyncScript(ctx, "torn")
	for line := range strings.SplitSeq(out, "\n") {
		if id, is := strings.CutPrefix(line, "torn="); is {
			ids = append(ids, id)
		}
	}
	return ids, err
}
