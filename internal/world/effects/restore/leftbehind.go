package restore

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/application/applications"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/effects/reach"
)

// SetAside sets aside a host's copy of a volume or directory, as a restore does, and leaves an empty one in its place.
// It returns the directories that hold the copy, none for a file or an empty or missing place, and a
// *ports.DataUsedError while a container uses it. id has the form of a restore's ID, and is no restore's. After an
// interruption it can be called with the same id or another.
func (room *Room) SetAside(ctx context.Context, at ports.Shape, id, source string) (paths []string, err error) {
	d := ports.DataRestore{Shape: at, RestoreID: id, Replace: true}
	d.Kind, d.Name, _ = strings.Cut(source, ".")
	switch d.Kind {
	case state.DataVolume:
		d.Volume = state.SourceSubject(d.Name)
	case state.DataDirectory:
		d.Path = state.SourceSubject(d.Name)
	default:
		return nil, fmt.Errorf("%s is neither a volume nor a directory", source)
	}
	h, err := room.Reach.Host(at.Node)
	if err != nil {
		return nil, err
	}
	recorded := d
	_, recorded.Name, _ = strings.Cut(state.LeftBehindSource(source), ".")
	err = room.inExistingPlace(ctx, h, d, func(place reach.DataPlace) error {
		if why := whyNotOwnCopy(d, place); why != "" {
			return fmt.Errorf("%s: %s is not set aside, because %s", at.Node, source, why)
		}
		r := hostRestore(recorded, place)
		r.Unused = func(ctx context.Context) error { return room.unusedPlace(ctx, d, place) }
		used := r.Unused(ctx)
		if used == nil {
			paths, err = h.SetDataAside(ctx, r)
			return err
		}
		if seen, err := h.LookData(ctx, r); err == nil && (!seen.Filled || isFile(d)) {
			return nil
		}
		return used
	})
	return paths, err
}

// whyNotOwnCopy returns, as a clause, why a place holds more than one host's copy of a service's data, or "".
func whyNotOwnCopy(d ports.DataRestore, place reach.DataPlace) string {
	storage := cmp.Or(d.Host.Storage, &state.Storage{})
	v, p := cmp.Or(storage.Volume(d.Volume), &state.LocalVolume{}), cmp.Or(storage.Path(place.Path), &state.LocalPath{})
	dir, root := cmp.Or(p.Real, place.Path), d.Host.Engine.DataRoot
	isHostPath := d.Kind == state.DataDirectory || place.Bound
	switch {
	case v.Shared || p.Server != "":
		return "it lies on a server, where other hosts use it too"
	case isHostPath && (!applications.IsData(dir, root) || state.Within(root, dir)):
		return "it belongs to the host or its engine"
	}
	return ""
}

// isFile reports whether a directory source was observed to be a single file.
func isFile(d ports.DataRestore) bool {
	p := cmp.Or(d.Host.Storage, &state.Storage{}).Path(d.Path)
	return p != nil && p.Kind == state.PathFile
}
