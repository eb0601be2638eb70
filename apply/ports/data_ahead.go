package ports

import "context"

// AheadCopier is a Recoverer that copies the data of a move to their new node while the old one still uses them.
// A later restore on that node takes the copies, and transfers only what has changed since.
type AheadCopier interface {
	// CopyAhead brings the copies that one node keeps for a move to the state of the requests' backup, and removes those
	// of other sources. It touches no place, and makes no volume. All requests are of one node and one repository.
	CopyAhead(ctx context.Context, list []DataRestore, progress func(StoreProgress)) (CopiedAhead, error)
	// PullAhead pulls an image by its digest.
	PullAhead(ctx context.Context, node, digest string) error
	// DropAhead removes all of the cluster's copies from a node.
	DropAhead(ctx context.Context, d DataRestore) error
}

// CopiedAhead is the outcome of CopyAhead.
type CopiedAhead struct {
	// Sources is how many have a copy now.
	Sources int
	// Files and Bytes were transferred by this call.
	Files, Bytes int64
	// LeftOut has the IDs of the sources that can't be copied ahead. Their restores transfer them whole.
	LeftOut []string
}
