package reach

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"

	"github.com/requeen/requeen/internal/base/parallel"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/engine"
)

// DataHostnameFinderOn returns the hooks with which an engine client finds out, on the given nodes, under which hostname a
// program has stored its data. Erlang programs such as RabbitMQ name their data after the host, and start empty if the
// hostname changes.
func (r *Reach) DataHostnameFinderOn(nodes ...string) engine.DataHostnameFinder {
	search := func(ctx context.Context, mounts []engine.WritableMount) ([]engine.ErlangDataDirectory, error) {
		found, errs := parallel.MapWithErrors(nodes, MaxConcurrentNodes, func(node string) ([]engine.ErlangDataDirectory, error) {
			return r.findErlangNodeNames(ctx, node, mounts)
		})
		// An unreachable node must not keep programs down that don't depend on their hostname.
		if err := errors.Join(errs...); err != nil && slices.ContainsFunc(mounts, DependsOnHostname) {
			return nil, fmt.Errorf("the hostname in the data can't be read: %w", err)
		}
		return slices.Concat(found...), ctx.Err()
	}
	return engine.DataHostnameFinder{Search: search, Report: func(kept engine.DataHostnameNotice) {
		if r.OnHostnameDependentData != nil {
			r.OnHostnameDependentData(kept)
		}
	}}
}

// DependsOnHostname reports whether the program that uses a mount would probably start with empty data, unless its
// container gets the hostname under which the data was written.
func DependsOnHostname(m engine.WritableMount) bool {
	return m.LooksLikeErlangData() && !m.WorkloadHasFixedHostname
}

// findErlangNodeNames returns the Erlang node names under which data is stored in the given mounts on one node. It
// mounts a volume on a file server only if it expects to find a name in that volume.
func (r *Reach) findErlangNodeNames(
	ctx context.Context, nodeName string, mounts []engine.WritableMount,
) (list []engine.ErlangDataDirectory, _ error) {
	h, err := r.Host(nodeName)
	if err != nil {
		return nil, err
	}
	err = r.OnEngine(ctx, nodeName, func(ctx context.Context, c *engine.Client) error {
		node, volumes, err := c.NodeAndNonClusterVolumes(ctx)
		search := func(byDirectory map[string][]engine.WritableMount) error {
			found, err := h.FindErlangNodeDirs(ctx, slices.Sorted(maps.Keys(byDirectory)))
			for _, n := range found {
				for _, m := range byDirectory[n.SearchedDirectory] {
					list = append(list, engine.ErlangDataDirectory{
						Mount: m, Name: n.ErlangNodeName, ChangedAt: n.ChangedAtUnixSeconds,
						NodeID: node.ID, NodeHostname: node.Hostname,
					})
				}
			}
			return err
		}
		local := map[string][]engine.WritableMount{}
		for _, m := range mounts {
			source := state.ExpandNodeTemplate(m.Source, node.ID, node.Hostname)
			if path.IsAbs(source) {
				local[source] = append(local[source], m)
			}
			for _, v := range volumes {
				switch dir := path.Join(v.Directory(), m.Subpath); {
				case !state.MountSourceMatches(source, v.Name):
				case v.Directory() != "":
					local[dir] = append(local[dir], m)
				case DependsOnHostname(m):
					err = errors.Join(err, r.WithMountedVolume(ctx, nodeName, v, func(p DataLocation) error {
						return search(map[string][]engine.WritableMount{path.Join(p.Path, m.Subpath): {m}})
					}))
				}
			}
		}
		return errors.Join(err, search(local))
	})
	return list, err
}
