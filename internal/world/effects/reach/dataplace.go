package reach

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/engine"
	"github.com/requeen/requeen/internal/world/host"
	"github.com/requeen/requeen/internal/world/host/ssh"
)

// DataPlace is where data lie on a host.
type DataPlace struct {
	Path    string
	Mounted host.MountedVolume // set while a holder keeps a volume mounted there
	Bound   bool               // a volume stands for this directory of the host
}

// holdLimit is longer than any reading or restore may take.
const holdLimit = 30 * 24 * time.Hour

// InVolume calls use with the place of a volume's files. A volume that is mounted only while a container
// uses it is kept mounted until use returns.
func (r *Reach) InVolume(ctx context.Context, node string, v state.Volume, use func(DataPlace) error) error {
	if directory := v.Directory(); directory != "" {
		return use(DataPlace{Path: directory, Bound: !v.Plain()})
	}
	h, err := r.Host(node)
	if err != nil {
		return err
	}
	cat, err := h.Program(ctx, "cat")
	if err != nil {
		return err
	}
	var used error // names its node by itself
	err = r.OnEngineFor(ssh.Lasting(ctx), node, holdLimit, func(ctx context.Context, c *engine.Client) error {
		return c.HoldVolume(ctx, v, cat, func(held engine.HeldVolume) error {
			used = use(DataPlace{Path: held.Directory, Mounted: host.MountedVolume{Name: v.Name, Witness: held.Witness}})
			return nil
		})
	})
	if err != nil {
		return err
	}
	return used
}

// Volume inspects a volume of a node.
func (r *Reach) Volume(ctx context.Context, node, name string) (v state.Volume, err error) {
	return FromEngine(ctx, r, node, CallTimeout, func(c *engine.Client, ctx context.Context) (state.Volume, error) { return c.Volume(ctx, name) })
}

// InRestoredVolume calls use while the volume is mounted in which a host's record has a restore. Where the
// record names none, or the volume was removed, nothing is mounted.
func (r *Reach) InRestoredVolume(ctx context.Context, h host.Machine, node, restore string, use func(host.MountedVolume) error) error {
	name, err := h.RestoredVolume(ctx, restore)
	if err != nil {
		return err
	}
	if name == "" {
		return use(host.MountedVolume{})
	}
	v, err := r.Volume(ctx, node, name)
	if err != nil {
		return err
	}
	if v.Looked == state.Absent || v.Directory() != "" {
		return use(host.MountedVolume{Name: name})
	}
	return r.InVolume(ctx, node, v, func(p DataPlace) error { return use(p.Mounted) })
}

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
