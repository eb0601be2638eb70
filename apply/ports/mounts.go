package ports

import (
	"context"

	"github.com/requeen/requeen/internal/state"
)

// MountMaker is a DataRestorer that can make what applications mount, without data. What is there stays as it is.
type MountMaker interface {
	// MakeDirectory makes an empty directory with its owner and mode, and the links that led to it.
	MakeDirectory(ctx context.Context, d DataRestore, e state.ExcludedPath) error
	// MakeVolume makes the volume of d's source with its driver, options and labels.
	MakeVolume(ctx context.Context, d DataRestore) error
}
