package ports

import "context"

// ResticKeeper may be implemented by a run's Data port. The run then finds out before its first effect whether
// restic runs wherever services will wait for it.
type ResticKeeper interface {
	// ReadyRestic checks the restic of this machine, and that of a node unless node is "". It changes nothing
	// but that the program is put on the host.
	ReadyRestic(ctx context.Context, node string) error
}

// ShareReader is a Data that finds damage in earlier incremental backups before the next one builds on them.
type ShareReader interface {
	// ReadShare reads the day's share of a node's stored data. Damage is no error: it is recorded, and the node's
	// next backup uploads everything anew.
	ReadShare(ctx context.Context, repository, node string, progress func(StoreProgress)) error
}
