package reach

import (
	"context"
	"io"
	"time"

	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/engine"
	"github.com/requeen/requeen/internal/world/host"
	"github.com/requeen/requeen/internal/world/source"
)

// RunStreamHelper runs the command "requeen host-helper stream" against the Docker engine of the local host, and
// returns the exit status.
func RunStreamHelper(stdin io.Reader, stdout, stderr io.Writer) int {
	return source.RunStreamHelper(ownDoors, stdin, stdout, stderr)
}

// RunReadHelper runs the command "requeen host-helper read" against the Docker engine of the local host, and returns
// the exit status.
func RunReadHelper(stateDir string, stdin io.Reader, stdout, stderr io.Writer) int {
	return source.RunReadHelper(ownDoors, stateDir, stdin, stdout, stderr)
}

func ownDoors(pool *host.Pool) source.Doors { return doors{New(Options{Pool: pool, Now: time.Now})} }

// doors adapts a Reach to the interface through which package source accesses hosts, engines and repositories.
type doors struct{ r *Reach }

func (d doors) Host(node string) (host.Machine, error) { return d.r.Host(node) }

func (d doors) Predecessors(node string) []string { return d.r.Nodes[node].Replaces }

func (d doors) Now() time.Time { return d.r.Now() }

func (d doors) EngineSocket(ctx context.Context, node string) (string, error) {
	h, err := d.r.Host(node)
	if err != nil {
		return "", err
	}
	return h.EngineSocket(ctx, d.r.Nodes[node].Service)
}

func (d doors) OnEngine(
	ctx context.Context, node string, limit time.Duration, f func(context.Context, *engine.Client) error,
) error {
	return d.r.OnEngineFor(ctx, node, limit, f)
}

func (d doors) Repository(
	ctx context.Context, name string, set func(*repository.Options),
) (*repository.Repository, error) {
	return d.r.RepositoryToStore(ctx, name, set)
}

func (d doors) Volume(ctx context.Context, node, name string) (state.Volume, error) {
	return d.r.Volume(ctx, node, name)
}

func (d doors) InVolume(
	ctx context.Context, node string, v state.Volume, use func(string, host.MountedVolume) error,
) error {
	return d.r.InVolume(ctx, node, v, func(p DataPlace) error { return use(p.Path, p.Mounted) })
}

func (d doors) WithholdOptions(node string, v state.Volume) map[string]string {
	return d.r.withholdOptions(node, v)
}
