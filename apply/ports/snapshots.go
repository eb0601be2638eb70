package ports

import "context"

// SnapshotPruner is an Archive whose backups may be incremental.
type SnapshotPruner interface {
	// PruneSnapshots removes the incremental data that no backup needs. Unless backups were released, it does so
	// only where much has gathered. It may be interrupted anywhere. The notes say what waits, and what is damaged.
	PruneSnapshots(ctx context.Context, repository string, released bool, progress func(StoreProgress)) (notes []string, err error)
}
