package host

import (
	"context"
	"errors"

	"github.com/requeen/requeen/internal/state"
)

// SetDataAside restores an empty tree with the place's own owner and mode, and returns the directories that hold what
// was there. It leaves a file, and an empty or missing place, as they are. It also finishes an interrupted call with
// another ID. Of r it reads the names, the guard, the place and Unused.
func (h *Host) SetDataAside(ctx context.Context, r DataRestore) (asides []string, err error) {
	r.Backup = state.LeftBehindNode // the scripts recognise the record by it
	if err := r.validate(); err != nil {
		return nil, err
	}
	attempt := newAttempt()
	before, after := r.meta()
	said, asides, err := h.dataCommand(ctx, r, nil, "vacate", attempt, before, after)
	if err != nil || said == "restored" || said == "kept" {
		return asides, err
	}
	var used error
	unused := r.Unused
	r.Unused = func(ctx context.Context) error {
		used = unused(ctx)
		return used
	}
	_, own, err := h.finishData(ctx, r, attempt, digit(false))
	if used != nil { // the empty tree is not to stay
		_, notForgotten := h.ForgetData(ctx, r)
		err = errors.Join(err, notForgotten)
	}
	return append(asides, own...), err
}
