package ports

import (
	"context"
	"errors"
)

// StandbyKeeper is a DataRestorer that can make a PostgreSQL standby follow its primary. name is that of a service, or
// of a container outside the swarm. A server that is no standby stays as it is, and is no error.
type StandbyKeeper interface {
	// RefillStandby replaces the data of the standby that runs on d's source by those of its primary, and makes its slot.
	RefillStandby(ctx context.Context, d DataRestore, name string) error
	// CheckStandby returns why a standby on a node does not follow its primary.
	CheckStandby(ctx context.Context, node, name string) error
}

// ErrNoServer reports that a container runs, and has not started its database.
var ErrNoServer = errors.New("its server has not started")
