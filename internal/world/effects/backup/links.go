package backup

import (
	"context"
	"slices"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/effects/reach"
	"github.com/requeen/requeen/internal/world/keepalive"
)

// withSymlinkTargetsRecorded returns a copy of one node's requests in which each explicitly configured source records where its
// path leads after symbolic links. Nothing is recorded if the host does not respond; reading the source reports that
// failure.
func (room *Effects) withSymlinkTargetsRecorded(ctx context.Context, list []ports.DataRequest) []ports.DataRequest {
	ctx, cancel := context.WithTimeout(ctx, reach.EngineCallTimeout)
	defer cancel()
	list = slices.Clone(list)
	var sources []*state.BackupData
	var paths []string
	configured, _ := keepalive.Map(ctx, list, func(ctx context.Context, req ports.DataRequest) (string, error) {
		return room.configuredHostPath(ctx, req.Source), nil
	})
	for i, path := range configured {
		if path != "" {
			sources, paths = append(sources, &list[i].Source), append(paths, path)
		}
	}
	if len(paths) == 0 {
		return list
	}
	h, err := room.Reach.Host(sources[0].Node)
	if err != nil {
		return list
	}
	report := h.InspectPaths(ctx, paths)
	for i, p := range report.Paths {
		if p.Kind != "" {
			sources[i].Resolved = state.NewResolvedPath(p.Path, p.Real, report.RootOwnedSymlinksByPath[p.Path])
		}
	}
	return list
}

// configuredHostPath returns the host path that the configuration names for a source: the path of a directory block, or
// the bind device of a volume block's volume. It returns "" for any other source.
func (room *Effects) configuredHostPath(ctx context.Context, d state.BackupData) string {
	switch {
	case d.Found:
		return ""
	case d.Kind == state.DataDirectory:
		return d.Path
	case d.Kind != state.DataVolume:
		return ""
	}
	v, err := room.Reach.InspectVolume(ctx, d.Node, d.Volume)
	if err != nil {
		return ""
	}
	return v.BindDevice()
}
