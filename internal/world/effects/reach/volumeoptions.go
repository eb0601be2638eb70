package reach

import (
	"context"
	"maps"
	"slices"

	"github.com/requeen/requeen/internal/state"
)

// The options of a volume's driver may hold a password, and what StoreData returns is journalled. So it
// returns their names alone; their values stay in memory until the backup's encrypted list is written.

// WithheldOption stands for the value of an option.
const WithheldOption = "(withheld)"

type volumeKey struct{ node, name string }

// withholdOptions remembers the options of a volume, and returns them without their values.
func (r *Reach) withholdOptions(node string, v state.Volume) map[string]string {
	if len(v.Options) == 0 {
		return nil
	}
	r.volumeOptions.Set(volumeKey{node, v.Name}, v.Options)
	names := map[string]string{}
	for name := range v.Options {
		names[name] = WithheldOption
	}
	return names
}

// OptionsOf returns the options of a source with their values. A run that continues another asks the engine
// again. Where that fails the backup is still made, and a restore needs the volume to exist.
func (r *Reach) OptionsOf(ctx context.Context, d state.BackupData) map[string]string {
	if !OptionsWithheld(d) {
		return d.Options
	}
	if options := r.volumeOptions.Get(volumeKey{d.Node, d.Volume}); options != nil {
		return options
	}
	if v, err := r.Volume(ctx, d.Node, d.Volume); err == nil && len(v.Options) > 0 {
		return v.Options
	}
	return d.Options
}

func OptionsWithheld(d state.BackupData) bool {
	return slices.Contains(slices.Collect(maps.Values(d.Options)), WithheldOption)
}
