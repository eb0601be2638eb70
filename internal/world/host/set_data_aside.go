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
	r.Backup = state.SetAsidePseudoNode // The scripts recognise the record by this value.
	if err := r.validate(); err != nil {
		return nil, err
	}
	attempt := newAttempt()
	before, after := r.meta()
	phase, asides, err := h.dataCommand(ctx, r, nil, "vacate", attempt, before, after)
	if err != nil {
		return asides, err
	}
	if phase == "restored" || phase == "kept" {
		return asides, nil
	}
	var inUseErr error
	checkUnused := r.Unused
	r.Unused = func(ctx context.Context) error {
		inUseErr = checkUnused(ctx)
		return inUseErr
	}
	_, newAsides, err := h.finishData(ctx, r, attempt, boolDigit(false))
	if inUseErr != nil { // The directory is in use, so the staged empty tree has to be removed.
		_, forgetErr := h.ForgetData(ctx, r)
		err = errors.Join(err, forgetErr)
	}
	return append(asides, newAsides...), err
}
