package observe

import (
	"context"
	"io"
	"net"
	"time"

	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/engine"
	"github.com/requeen/requeen/internal/world/host"
	"github.com/requeen/requeen/internal/world/keepalive"
	"github.com/requeen/requeen/schema"
)

// ports are what is looked at, as this package needs it; wire.go joins them to
// the packages that reach the world.
type ports struct {
	machine    func(name string) (machine, bool)
	engine     func(node string, transport keepalive.Transport) (engineAPI, error)
	inspect    func(certificate []byte) (clusterID, role, nodeID string, expiry time.Time, err error)
	repository func(ctx context.Context, cluster string, r schema.Repository, o Options) (repositoryAPI, error)
	restic     func() state.Restic // of this machine; nil: it has none
	// survey reads a host's raft log without changing anything, and what it says is
	// to run where it opens; nil: none does.
	survey func(ctx context.Context, m machine, swarmDir string, unlockKey []byte) (surveyedLog, error)
}

// machine is one host.
type machine interface {
	Connect(ctx context.Context) error
	HostKey() string
	// Answers tells whether its sshd has answered the last Connect, be it not done yet.
	Answers() bool
	// IsBehindJump reports whether a jump host leads to it.
	IsBehindJump(ctx context.Context) bool
	// Patience is how long it is waited for once it has answered.
	Patience() time.Duration
	Probe(ctx context.Context, what probe) (facts, error)
	// PrepareSocketRelay puts on the host what relays its sockets, where something does.
	PrepareSocketRelay(ctx context.Context) error
	// Took is when the host last took a part of that, zero where nothing was sent.
	Took() time.Time
	DialSocket(ctx context.Context, path string) (net.Conn, error)
	EngineConnections() *keepalive.Pool
	// OpenLive streams certificates, snapshots and raft log as a tar archive.
	OpenLive(ctx context.Context, swarmDir string) (io.ReadCloser, error)
	RegistryLogin(ctx context.Context, reference string) string
	// InspectPaths reports what lies at the paths, and Sizes how much, as far as the host answers in time.
	InspectPaths(ctx context.Context, paths []string) host.PathReport
	MeasureSizes(ctx context.Context, paths []string, limit time.Duration) map[string]int64
	MeasureDirectories(ctx context.Context, dirs []string, limit time.Duration) []state.LocalCopy
	IdentifyDirectories(ctx context.Context, paths []string, mounts []host.ContainerMountSource) host.DirectoryIdentityReport
	ListFiles(ctx context.Context, dirs []string, limit time.Duration) []host.FileListing
	ReadFiles(ctx context.Context, paths []string) map[string][]byte
	FindDatabases(ctx context.Context, directory string) (host.DatabaseReport, error)
	NeedsReboot(ctx context.Context) (bool, error)
}

// probe is what a host is asked for in one remote command.
type probe struct {
	service    string // empty: found there
	dataRoot   string // empty: found there
	engineRoot string // as the engine itself says
	cluster    string
	zones      []string // of the schedules that belong there
}

// facts are a host's answers. Of host only what is the host's own account is
// set: not its name, address, target, host key, engine, or how the look went.
// Where the error is host.ErrIncomplete they are what could be seen all the same.
type facts struct {
	host        state.Host
	dataRoot    string         // under which the swarm directory was looked for, "" where that is not known
	rootTold    bool           // it is the one that the engine's unit and configuration name
	otherRoots  []string       // in which a swarm's state is
	rootGone    bool           // there is no dataRoot, and nothing that would be mounted there
	socket      string         // where its engine's API listens
	noSocket    *state.Problem // why requeen can't ask it, nil where it can
	certificate []byte         // PEM of the node certificate, nil when there is none
	stateFile   []byte         // docker-state.json, nil when there is none
	probedAt    time.Time      // the same for each reuse of a probe
}

// engineAPI is one engine.
type engineAPI interface {
	Info(ctx context.Context) (state.Engine, error)
	IsActiveWorker(ctx context.Context) (bool, error)
	Swarm(ctx context.Context) (state.Swarm, error)
	UnlockKey(ctx context.Context) ([]byte, error)
	Containers(ctx context.Context) ([]state.Container, error)
	Running(ctx context.Context) ([]state.Container, error)
	VolumeHolders(ctx context.Context) ([]state.VolumeHolder, error)
	Volume(ctx context.Context, name string) (state.Volume, error)
	ListStorage(ctx context.Context) (state.Storage, error)
	FindContainerLayerLogs(ctx context.Context, isWanted func(source string) bool, suffixes ...string) ([]engine.ContainerLayerDatabaseLog, error)
	RunAsDatabaseUser(ctx context.Context, server state.LocalDatabase, command []string, stdout io.Writer) error
	LookUpImageInRegistry(ctx context.Context, reference, login string) (state.RegistryAnswer, error)
	Close() error
}

// repositoryAPI is one cluster's part of a repository.
type repositoryAPI interface {
	URL() string // without credentials
	ListWithNotes(ctx context.Context) ([]state.Backup, repository.Notes, error)
	Proofs(ctx context.Context) ([]state.Proof, error)
	WALStreams(ctx context.Context) ([]state.WALStream, error)
	ReadLock(ctx context.Context) (*state.Lock, error)
	// FirstUse tells where a file:// repository would begin that was never used.
	FirstUse() (*state.FirstUse, error)
	// Room returns the size and the free space of its file system, nil where they are unknown.
	Room(ctx context.Context) *state.Room
	// Usage lists all objects of the cluster, and adds up their sizes.
	Usage(ctx context.Context, now time.Time) (*state.Usage, error)
	// NoConditionalWrites tells of a storage that can't hold the lock.
	NoConditionalWrites(ctx context.Context) (bool, error)
	Close() error
}
