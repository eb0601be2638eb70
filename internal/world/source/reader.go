package source

import (
	"context"
	"time"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/repository/restic"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/engine"
	"github.com/requeen/requeen/internal/world/host"
)

// ClusterAccess gives a Reader access to the hosts, Docker daemons and repositories of a run.
type ClusterAccess interface {
	Host(node string) (host.Machine, error)
	// ReplacedNodeNames returns the names of the earlier nodes that a node has replaced.
	ReplacedNodeNames(node string) []string
	EngineSocket(ctx context.Context, node string) (string, error)
	// WithEngineClient calls f with a client of the node's Docker daemon, and cancels the call after limit.
	WithEngineClient(ctx context.Context, node string, limit time.Duration, f func(context.Context, *engine.Client) error) error
	Repository(ctx context.Context, name string, set func(*repository.Options)) (*repository.Repository, error)
	Volume(ctx context.Context, node, name string) (state.Volume, error)
	// WithMountedVolume calls use with the directory that holds a volume's files. The volume stays mounted until use returns.
	WithMountedVolume(
		ctx context.Context, node string, v state.Volume, use func(path string, mounted host.MountedVolume) error,
	) error
	// RedactedVolumeOptions returns a volume's driver options without their values, which may be secret and must not reach a
	// journal.
	RedactedVolumeOptions(node string, v state.Volume) map[string]string
	Now() time.Time
}

// Reader reads the sources of a backup from their hosts, and stores them in repositories. It is safe for concurrent
// use.
type Reader struct {
	access ClusterAccess
	// commitSlots is a semaphore that limits how many batches compose and check a snapshot at once.
	commitSlots chan struct{}
	// runningHelper is the helper on the node of a batch, in that batch's copy of the Reader. Otherwise it is nil.
	runningHelper *helperClient
}

// New returns a Reader. It makes no connection.
func New(doors ClusterAccess) *Reader {
	return &Reader{access: doors, commitSlots: make(chan struct{}, restic.MaxConcurrentChecks()+1)}
}

const (
	// engineQueryTimeout is the timeout for a short query to a Docker daemon.
	engineQueryTimeout = time.Minute
	// engineDataReadTimeout is the timeout for reading data through a Docker daemon. It is longer than any read should
	// take.
	engineDataReadTimeout = 30 * 24 * time.Hour
)

// ProgressStageReadingData is the stage that progress reports name while a source's data are being read.
const ProgressStageReadingData = "data"

func (r *Reader) openRepository(ctx context.Context, name string) (*repository.Repository, error) {
	return r.access.Repository(ctx, name, func(*repository.Options) {})
}

// pathNormaliser returns a function that asks the request's host to normalise directory paths, so that paths to the
// same directory compare equal regardless of links and mounts.
func (r *Reader) pathNormaliser(req ports.DataRequest) engine.Beside {
	return func(ctx context.Context, place string, dirs []string) (map[string]string, error) {
		h, err := r.access.Host(req.Source.Node)
		if err != nil {
			return nil, err
		}
		return h.Beside(ctx, req.Host.MachineID, place, dirs)
	}
}
