package observe

import (
	"context"
	"slices"
	"sync"

	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/keepalive"
	"github.com/requeen/requeen/schema"
)

// volumes asks the engines for the volumes that backups take of their nodes. Where an
// engine does not run, or does not say in time, they stay unknown.
func (l *look) volumes(ctx context.Context, rows []row) {
	wanted := map[string][]string{}
	for _, b := range l.cfg.Backups {
		for _, d := range b.Data {
			if d.Kind == schema.DataVolume && !slices.Contains(wanted[d.Node], d.Volume) {
				wanted[d.Node] = append(wanted[d.Node], d.Volume)
			}
		}
	}
	var wg sync.WaitGroup
	for i := range rows {
		r := &rows[i]
		names := wanted[r.host.Name]
		if r.engine == nil || len(names) == 0 {
			continue
		}
		slices.Sort(names)
		wg.Go(func() {
			r.host.Volumes, _ = keepalive.Map(ctx, names, func(ctx context.Context, name string) (state.Volume, error) {
				return l.volume(ctx, r, name), nil
			})
			for i := 1; i < len(names); i++ {
				if r.host.Volumes[i].Problem != nil { // It may only have waited behind a volume whose plugin hangs.
					r.host.Volumes[i] = l.volume(ctx, r, names[i])
				}
			}
		})
	}
	wg.Wait()
}

func (l *look) volume(parent context.Context, r *row, name string) state.Volume {
	ctx, cancel := bounded(parent, min(l.o.SwarmTimeout, l.o.HostTimeout))
	defer cancel()
	v, err := within(ctx, func(ctx context.Context) (state.Volume, error) { return r.engine.Volume(ctx, name) })
	if err != nil {
		return state.Volume{Name: name, Problem: &state.Problem{Text: plain(err),
			Remedy: "Try again once the engine answers."}}
	}
	return v
}
