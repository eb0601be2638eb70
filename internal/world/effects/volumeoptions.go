package effects

import (
	"context"
	"maps"
	"slices"

	"github.com/requeen/requeen/internal/state"
)

// The options of a volume's driver may hold a password, and what StoreData returns is journalled. So it
// returns their names alone; their values stay in memory until the backup's encrypted list is written.

// withheldOption stands for the value of an option.
const withheldOption = "(withheld)"

type volumeKey struct{ node, name string }

// withholdOptions remembers the options of a volume, and returns them without their values.
func (w *World) withholdOptions(node string, v state.Volume) map[string]string {
	if len(v.Options) == 0 {
		return nil
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.volumeOptions == nil {
		w.volumeOptions = map[volumeKey]map[string]string{}
	}
	w.volumeOptions[volumeKey{node, v.Name}] = v.Options
	names := map[string]string{}
	for name := range v.Options {
		names[name] = withheldOption
	}
	return names
}

// optionsOf returns the options of a source with their values. A run that continues another asks the engine
// again. Where that fails the backup is still made, and a restore needs the volume to exist.
func (w *World) optionsOf(ctx context.Context, d state.BackupData) map[string]string {
	if !optionsWithheld(d) {
		return d.Options
	}
	w.mu.Lock()
	options := w.volumeOptions[volumeKey{d.Node, d.Volume}]
	w.mu.Unlock()
	if options != nil {
		return options
	}
	if v, err := w.volume(ctx, d.Node, d.Volume); err == nil && len(v.Options) > 0 {
		return v.Options
	}
	return d.Options
}

func optionsWithheld(d state.BackupData) bool {
	return slices.Contains(slices.Collect(maps.Values(d.Options)), withheldOption)
}
