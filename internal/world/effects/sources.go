package effects

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/repository/repoerr"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/engine"
	"github.com/requeen/requeen/internal/world/host"
	"github.com/requeen/requeen/internal/world/source"
)

var _ ports.DataTogether = (*World)(nil)

// StoreData is StoreTogether of one source.
func (w *World) StoreData(ctx context.Context, req ports.DataRequest, progress func(ports.StoreProgress)) (ports.StoredData, error) {
	result := w.StoreTogether(ctx, []ports.DataRequest{req}, func(_ int, p ports.StoreProgress) { progress(p) })[0]
	return result.Stored, result.Err
}

// StoreTogether stores sources of one node.
func (w *World) StoreTogether(ctx context.Context, list []ports.DataRequest, progress func(int, ports.StoreProgress)) []ports.DataResult {
	results := w.sources.StoreTogether(ctx, list, progress)
	for i, r := range results {
		if errors.Is(r.Err, repoerr.ErrNoSpace) {
			results[i].Err = fmt.Errorf("%w: %w", ports.ErrRepositoryFull, r.Err)
		}
	}
	return results
}

// RunStreamHelper is source.RunStreamHelper on the host's own engine.
func RunStreamHelper(stdin io.Reader, stdout, stderr io.Writer) int {
	return source.RunStreamHelper(ownDoors, stdin, stdout, stderr)
}

// RunReadHelper is source.RunReadHelper on the host's own engine.
func RunReadHelper(stateDir string, stdin io.Reader, stdout, stderr io.Writer) int {
	return source.RunReadHelper(ownDoors, stateDir, stdin, stdout, stderr)
}

func ownDoors(pool *host.Pool) source.Doors { return doors{New(Options{Pool: pool, Now: time.Now})} }

// doors are a World's source.Doors.
type doors struct{ w *World }

func (d doors) Host(node string) (*host.Host, error) { return d.w.host(node) }
func (d doors) Predecessors(node string) []string    { return d.w.o.Nodes[node].Replaces }
func (d doors) Now() time.Time                       { return d.w.o.Now() }

func (d doors) EngineSocket(ctx context.Context, node string) (string, error) {
	h, err := d.w.host(node)
	if err != nil {
		return "", err
	}
	return h.EngineSocket(ctx, d.w.o.Nodes[node].Service)
}

func (d doors) OnEngine(ctx context.Context, node string, limit time.Duration, f func(context.Context, *engine.Client) error) error {
	return d.w.onEngineFor(ctx, node, limit, f)
}

func (d doors) Repository(ctx context.Context, name string, set func(*repository.Options)) (*repository.Repository, error) {
	return d.w.repositoryToStore(ctx, name, set)
}

func (d doors) Volume(ctx context.Context, node, name string) (state.Volume, error) {
	return d.w.volume(ctx, node, name)
}

func (d doors) InVolume(ctx context.Context, node string, v state.Volume, use func(string, host.MountedVolume) error) error {
	return d.w.inVolume(ctx, node, v, func(p dataPlace) error { return use(p.path, p.mounted) })
}

func (d doors) WithholdOptions(node string, v state.Volume) map[string]string {
	return d.w.withholdOptions(node, v)
}
