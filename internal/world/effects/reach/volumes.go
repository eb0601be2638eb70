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

// DataLocation is the location of a volume's or directory's files on a host.
type DataLocation struct {
	Path         string
	Mounted      host.MountedVolume // set while a temporary container keeps the volume mounted at Path
	IsBindVolume bool               // whether Path is a host directory to which a volume is bound
}

// volumeMountTimeout is the timeout for keeping a volume mounted. It is longer than any backup or restore may take.
const volumeMountTimeout = 30 * 24 * time.Hour

// WithMountedVolume calls use with the location of a volume's files on a node. A volume that Docker mounts only while a
// container uses it is kept mounted until use returns.
func (r *Reach) WithMountedVolume(ctx context.Context, node string, v state.Volume, use func(DataLocation) error) error {
	if directory := v.Directory(); directory != "" {
		return use(DataLocation{Path: directory, IsBindVolume: !v.Plain()})
	}
	h, err := r.Host(node)
	if err != nil {
		return err
	}
	cat, err := h.ProgramWithLibraries(ctx, "cat")
	if err != nil {
		return err
	}
	var useErr error // kept apart from err, because it already names the node
	err = r.OnEngineFor(ssh.Lasting(ctx), node, volumeMountTimeout, func(ctx context.Context, c *engine.Client) error {
		return c.WithVolumeMounted(ctx, v, cat, func(held engine.MountedVolume) error {
			mounted := host.MountedVolume{Name: v.Name, Witness: held.PathViaContainerRoot}
			useErr = use(DataLocation{Path: held.HostMountPoint, Mounted: mounted})
			return nil
		})
	})
	if err != nil {
		return err
	}
	return useErr
}

// InspectVolume inspects a Docker volume on a node. A missing volume is no error, and has Looked set to state.Absent.
func (r *Reach) InspectVolume(ctx context.Context, node, name string) (v state.Volume, err error) {
	return QueryEngine(ctx, r, node, EngineCallTimeout, func(c *engine.Client, ctx context.Context) (state.Volume, error) {
		return c.Volume(ctx, name)
	})
}

// WithRestoreTargetMounted calls use while the target volume of a restore is mounted. The host's record of the restore
// names that volume. If the record names none, or the volume was removed, use is called without mounting anything.
func (r *Reach) WithRestoreTargetMounted(
	ctx context.Context, h host.Machine, node, restoreID string, use func(host.MountedVolume) error,
) error {
	name, err := h.RestoredVolume(ctx, restoreID)
	if err != nil {
		return err
	}
	if name == "" {
		return use(host.MountedVolume{})
	}
	v, err := r.InspectVolume(ctx, node, name)
	if err != nil {
		return err
	}
	if v.Looked == state.Absent || v.Directory() != "" {
		return use(host.MountedVolume{Name: name})
	}
	return r.WithMountedVolume(ctx, node, v, func(p DataLocation) error { return use(p.Mounted) })
}

// RedactedOptionValue is the placeholder for the value of a volume's driver option. Such options may hold a password,
// and the result of StoreData is written to the journal. So that result has only their names, and their values stay in
// memory until the backup's encrypted list of data is written.
const RedactedOptionValue = "(withheld)"

type volumeKey struct{ node, name string }

// redactVolumeOptions keeps a volume's driver options in memory, and returns a copy in which each value is replaced by
// a placeholder.
func (r *Reach) redactVolumeOptions(node string, v state.Volume) map[string]string {
	if len(v.Options) == 0 {
		return nil
	}
	r.unredactedVolumeOptions.Set(volumeKey{node, v.Name}, v.Options)
	names := map[string]string{}
	for name := range v.Options {
		names[name] = RedactedOptionValue
	}
	return names
}

// UnredactedVolumeOptions returns the driver options of a backed-up volume with their real values. A resumed run does
// not have the values in memory, and asks the engine again. If that fails the placeholders are returned: the backup is
// still made, but a restore needs the volume to exist.
func (r *Reach) UnredactedVolumeOptions(ctx context.Context, d state.BackupData) map[string]string {
	if !HasRedactedOptions(d) {
		return d.Options
	}
	if options := r.unredactedVolumeOptions.Get(volumeKey{d.Node, d.Volume}); options != nil {
		return options
	}
	if v, err := r.InspectVolume(ctx, d.Node, d.Volume); err == nil && len(v.Options) > 0 {
		return v.Options
	}
	return d.Options
}

// HasRedactedOptions reports whether the driver options of a backed-up volume have placeholders instead of their
// values.
func HasRedactedOptions(d state.BackupData) bool {
	return slices.Contains(slices.Collect(maps.Values(d.Options)), RedactedOptionValue)
}
