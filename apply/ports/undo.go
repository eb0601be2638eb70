package ports

import (
	"context"

	"github.com/requeen/requeen/internal/state"
)

// Undos completes an undo whose sources were read while their users ran (DataRequest.AwaitsCatch).
type Undos interface {
	// CatchChanges makes a host keep what has changed in some sources since they were read, and reports whether anything has.
	// The changes outlast the run and a reboot.
	CatchChanges(ctx context.Context, u UndoOnHost, sources []state.BackupData) (hasChanges bool, _ error)
	// DropChanges removes what a host keeps for an undo.
	DropChanges(ctx context.Context, u UndoOnHost) error
	// CompleteUndo stores an undo anew with its last changes, and returns the new backup. It then removes the earlier
	// backup and the hosts' changes, as far as that is possible.
	CompleteUndo(ctx context.Context, c UndoCompletion, progress func(StoreProgress)) (state.Backup, error)
}

// UndoOnHost names what one host keeps for an undo.
type UndoOnHost struct{ BackupID, Node, MachineID string }

// UndoCompletion says where the last changes of an undo are.
type UndoCompletion struct {
	Repository string // the repository block's label
	BackupID   string // the undo's
	NewID      string // of the backup that takes its place
	// Data are the undo's sources. If it is nil, they are read from the backup, which needs the identity.
	Data []StoredData
	// Caught are the hosts that keep changes.
	Caught []UndoOnHost
	// UnknownNodes are those whose changes may be lost. Their sources stay marked with MayLackLastWrites.
	UnknownNodes []string
	// Reread are the sources that were read again after the stop, and are stored under NewID.
	Reread []StoredData
}
