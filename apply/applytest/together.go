package applytest

import (
	"context"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/state"
)

// UnpackTogether lays data beside the empty places. It runs beside the steps, so it is no point of the world's hook.
func (p *Process) UnpackTogether(_ context.Context, list []ports.DataRestore, _ func(ports.StoreProgress)) ([]ports.Unpacked, error) {
	p.w.mu.Lock()
	defer p.w.mu.Unlock()
	out := make([]ports.Unpacked, len(list))
	for i, d := range list {
		place, _ := p.w.place(d)
		if place.Holds == "" && p.w.Damaged != d.Name && place.begin(d).Phase == state.RestoreBegun {
			place.restore(d).Phase = state.RestoreUnpacked
			p.w.restores++
			out[i].Place = "/data/" + d.Name
		}
	}
	return out, nil
}

// FillTogether moves the unpacked data into the places that are empty and unused.
func (p *Process) FillTogether(_ context.Context, list []ports.DataRestore, _ []ports.Unpacked) ([]bool, error) {
	isFilled := make([]bool, len(list))
	for i, d := range list {
		if err := d.Replacing(); err != nil {
			return isFilled, err
		}
		err := p.atHost("FillTogether", d.Shape, func(*host) error {
			place, key := p.w.place(d)
			if isFilled[i] = place.Holds == "" && p.w.usedBy(d, key) == nil; isFilled[i] {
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
