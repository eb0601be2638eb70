package ports

import (
	"context"
	"errors"

	"github.com/requeen/requeen/internal/state"
)

// ErrDisk reports that a host has answered, and that its disk has failed.
var ErrDisk = errors.New("the result may not survive a power cut")

// DiskSyncer is a Hosts that can make what was written on hosts survive a power cut.
type DiskSyncer interface {
	SyncDisks(ctx context.Context, hosts []state.Host) error
}
