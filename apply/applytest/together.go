package applytest

import (
	"context"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/state"
)

// together is a process that restores the empty places of a node together.
type together struct{ *Process }

// recoverer returns the process as the world's hosts let it restore.
func (p *Process) recoverer() ports.Recoverer {
	if p.w.RestoresTogether {
		return together{p}
	}
	return p
}

// UnpackTogether lays data beside the empty places. It runs beside the steps, so it is no point of the world's hook.
func (t together) UnpackTogether(_ context.Context, list []ports.DataRestore, _ func(ports.StoreProgress)) ([]ports.Unpacked, error) {
	t.w.mu.Lock()
	defer t.w.mu.Unlock()
	out := make([]ports.Unpacked, len(list))
	for i, d := range list {
		place, _ := t.w.place(d)
		if place.Holds == "" && t.w.Damaged != d.Name && place.begin(d).Phase == state.RestoreBegun {
			place.restore(d).Phase = state.RestoreUnpacked
			t.w.restores++
			out[i].Place = "/data/" + d.Name
		}
	}
	return out, nil
}

// FillTogether moves the unpacked data into the places that are empty and unused.
func (t together) FillTogether(_ context.Context, list []ports.DataRestore, _ []ports.Unpacked) ([]bool, error) {
	isFilled := make([]bool, len(list))
	for i, d := range list {
		if err := d.Replacing(); err != nil {
			return isFilled, err
		}
		err := t.atHost("FillTogether", d.Shape, func(*host) error {
			place, key := t.w.place(d)
			if isFilled[i] = place.Holds == "" && t.w.usedBy(d, key) == nil; isFilled[i] {
				place.Holds, place.restore(d).Phase = d.Backup, state.RestoreDone
			}
			return nil
		})
		if err != nil {
			return isFilled, err
		}
	}
	return isFilled, nil
}
