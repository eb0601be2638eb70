package host

import (
	"context"
	"errors"

	"github.com/requeen/requeen/internal/state"
)

// SetDataAside moves the contents of the directory r.Place aside, and returns the directories that now hold them. It
// does so by restoring an empty tree with the same owner and mode. It leaves a single file, an empty directory and a
// missing path unchanged. It also finishes an interrupted call that had another ID. It uses only the names, the guard
// values, Place and Unused of r.
func (h *Host) SetDataAside(ctx context.Context, r DataRestore) (asides []string, err error) {
	r.Backup = state.LeftBehindNode // The scripts recognise the record by this value.
	if err := r.validate(); err != nil {
		return nil, err
	}
	attempt := newAttempt()
	before, after := r.meta()
	said, asides, err := h.dataCommand(ctx, r, nil, "vacate", attempt, before, after)
	if err != nil {
		return asides, err
	}
	if said == "restored" || said == "kept" {
		return asides, nil
	}
	var used error
	unused := r.Unused
	r.Unused = func(ctx context.Context) error {
		used = unused(ctx)
		return used
	}
	_, own, err := h.finishData(ctx, r, attempt, digit(false))
	if used != nil { // The directory is in use, so the staged empty tree has to be removed.
		_, notForgotten := h.ForgetData(ctx, r)
		err = errors.Join(err, notForgotten)
	}
	return append(asides, own...), err
}
