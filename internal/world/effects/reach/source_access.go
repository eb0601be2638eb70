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
	return source.RunStreamHelper(newLocalSourceAccess, stdin, stdout, stderr)
}

// RunReadHelper runs the command "requeen host-helper read" against the Docker engine of the local host, and returns
// the exit status.
func RunReadHelper(stateDir string, stdin io.Reader, stdout, stderr io.Writer) int {
	return source.RunReadHelper(newLocalSourceAccess, stateDir, stdin, stdout, stderr)
}

func newLocalSourceAccess(pool *host.Pool) source.ClusterAccess {
	return sourceAccess{New(Options{Pool: pool, Now: time.Now})}
}

// sourceAccess adapts a Reach to the interface through which package source accesses hosts, engines and repositories.
type sourceAccess struct{ r *Reach }

func (d sourceAccess) Host(node string) (host.Machine, error) { return d.r.Host(node) }

func (d sourceAccess) ReplacedNodeNames(node string) []string {
	return d.r.Nodes[node].ReplacedNodeNames
}

func (d sourceAccess) Now() time.Time { return d.r.Now() }

func (d sourceAccess) EngineSocket(ctx context.Context, node string) (string, error) {
	h, err := d.r.Host(node)
	if err != nil {
		return "", err
	}
	return h.EngineSocket(ctx, d.r.Nodes[node].DockerUnit)
}

func (d sourceAccess) WithEngineClient(
	ctx context.Context, node string, limit time.Duration, f func(context.Context, *engine.Client) error,
) error {
	return d.r.OnEngineFor(ctx, node, limit, f)
}

func (d sourceAccess) Repository(
	ctx context.Context, name string, set func(*repository.Options),
) (*repository.Repository, error) {
	return d.r.OpenRepositoryForBackup(ctx, name, set)
}

func (d sourceAccess) Volume(ctx context.Context, node, name string) (state.Volume, error) {
	return d.r.InspectVolume(ctx, node, name)
}

func (d sourceAccess) WithMountedVolume(
	ctx context.Context, node string, v state.Volume, use func(string, host.MountedVolume) error,
) error {
	return d.r.WithMountedVolume(ctx, node, v, func(p DataLocation) error { return use(p.Path, p.Mounted) })
}

func (d sourceAccess) RedactedVolumeOptions(node string, v state.Volume) map[string]string {
	return d.r.redactVolumeOptions(node, v)
}
