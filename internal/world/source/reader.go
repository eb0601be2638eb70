package source

import (
	"context"
	"sync"
	"time"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/repository/restic"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/engine"
	"github.com/requeen/requeen/internal/world/host"
)

// Doors lead to the hosts, engines and repositories of a run.
type Doors interface {
	Host(node string) (host.Machine, error)
	// Predecessors returns the names of the nodes that a node has replaced.
	Predecessors(node string) []string
	EngineSocket(ctx context.Context, node string) (string, error)
	// OnEngine calls f with a client of the node's engine, for limit at most.
	OnEngine(ctx context.Context, node string, limit time.Duration, f func(context.Context, *engine.Client) error) error
	Repository(ctx context.Context, name string, set func(*repository.Options)) (*repository.Repository, error)
	Volume(ctx context.Context, node, name string) (state.Volume, error)
	// InVolume calls use with the directory of a volume's files, which stays mounted until use returns.
	InVolume(ctx context.Context, node string, v state.Volume, use func(path string, mounted host.MountedVolume) error) error
	// WithholdOptions returns the options of a volume without their values, which no journal may have.
	WithholdOptions(node string, v state.Volume) map[string]string
	Now() time.Time
}

// Reader reads sources. Its methods may be called from several goroutines.
type Reader struct {
	doors      Doors
	committing chan struct{} // has an element for each batch that composes and checks its snapshot

	mu     sync.Mutex
	stores map[string]string // of images, by node
}

// New returns a Reader. Nothing is contacted.
func New(doors Doors) *Reader {
	return &Reader{doors: doors, committing: make(chan struct{}, restic.ChecksAtOnce()+1), stores: map[string]string{}}
}

const (
	// askLimit bounds a question to an engine.
	askLimit = time.Minute
	// readLimit is longer than any reading may take.
	readLimit = 30 * 24 * time.Hour
)

// StageData is the stage of progress in which data are read.
const StageData = "data"

func (r *Reader) repository(ctx context.Context, name string) (*repository.Repository, error) {
	return r.doors.Repository(ctx, name, func(*repository.Options) {})
}

// beside asks the host of a request which directories are the same.
func (r *Reader) beside(req ports.DataRequest) engine.Beside {
	return func(ctx context.Context, place string, dirs []string) (map[string]string, error) {
		h, err := r.doors.Host(req.Source.Node)
		if err != nil {
			return nil, err
		}
		return h.Beside(ctx, req.Host.MachineID, place, dirs)
	}
}
