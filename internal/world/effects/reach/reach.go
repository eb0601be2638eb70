// Package reach gives the effects packages access to hosts, Docker engines, swarm managers, volumes and repositories.
package reach

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/base/parallel"
	"github.com/requeen/requeen/internal/base/process"
	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/repository/restic"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/engine"
	"github.com/requeen/requeen/internal/world/host"
	"github.com/requeen/requeen/internal/world/host/ssh"
	"github.com/requeen/requeen/internal/world/keepalive"
	"github.com/requeen/requeen/internal/world/source"
	"github.com/requeen/requeen/schema"
)

// Reach holds one run's connections to hosts, Docker engines and repositories. Its methods may be called concurrently.
type Reach struct {
	Options
	Sources *source.Reader
	Cache   repository.BackupMetadataCache
	// unredactedVolumeOptions holds the driver options of the volumes that were read. They may be secret, so they stay in memory.
	unredactedVolumeOptions parallel.SyncMap[volumeKey, map[string]string]
}

// New returns a Reach for the given options. It opens no connection.
func New(o Options) *Reach {
	r := &Reach{Options: o}
	r.Sources = source.New(sourceAccess{r})
	return r
}

// MaxConcurrentNodes is the number of nodes that are queried concurrently.
const MaxConcurrentNodes = 16

// MatchesAnyError reports whether err matches any of the errors in kinds, according to errors.Is.
func MatchesAnyError(err error, kinds []error) bool {
	return slices.ContainsFunc(kinds, func(kind error) bool { return errors.Is(err, kind) })
}

// SlowEngineCallTimeout is the timeout for a slow engine call, such as swarm init or join. An engine takes up to 20 s to
// report that such a call continues in the background.
const SlowEngineCallTimeout = 60 * time.Second

// OnHost calls f with the connection to a node's host.
func (r *Reach) OnHost(node string, f func(host.Machine) error) error {
	h, err := r.Host(node)
	if err != nil {
		return err
	}
	return f(h)
}

// PrefixErrorWithNode prefixes err with a node's name, unless its message already begins with that name. err must not
// be nil.
func PrefixErrorWithNode(node string, err error) error {
	if strings.HasPrefix(err.Error(), node+": ") {
		return err
	}
	return fmt.Errorf("%s: %w", node, err)
}

// IsEngineUnresponsive reports whether err means that a Docker engine gave no answer: it was unreachable, or the
// outcome of the call is unknown.
func IsEngineUnresponsive(err error) bool {
	return errors.Is(err, engine.ErrUnreachable) || errors.Is(err, engine.ErrUndecided)
}

// EngineCallTimeout is the timeout for an ordinary call to an engine's API. A swarm call blocks for 20 s when there is no
// leader, so this timeout is shorter, and lets requeen ask another manager.
const EngineCallTimeout = 8 * time.Second

// Host returns the connection to a node's host, or an error if the configuration has none for the node.
func (r *Reach) Host(node string) (host.Machine, error) {
	h, ok := r.Pool.Machine(node)
	if !ok {
		return nil, fmt.Errorf("%s: this node has no connection in the configuration", node)
	}
	return h, nil
}

// OnEngine calls f with a client for a node's Docker engine, and a context that expires after HostCallTimeout.
func (r *Reach) OnEngine(ctx context.Context, node string, f func(context.Context, *engine.Client) error) error {
	return r.OnEngineFor(ctx, node, EngineCallTimeout, f)
}

// OnEngineFor calls f with a client for a node's Docker engine, and a context that expires after limit. It prefixes the
// error of f with the node's name.
func (r *Reach) OnEngineFor(
	ctx context.Context, node string, limit time.Duration, f func(context.Context, *engine.Client) error,
) error {
	h, err := r.Host(node)
	if err != nil {
		return err
	}
	// The connection is made lazily, so that limit also covers an SSH login that hangs.
	dial := func(ctx context.Context) (net.Conn, error) {
		socket, err := h.EngineSocket(ctx, r.Nodes[node].DockerUnit)
		if err != nil {
			return nil, err
		}
		return h.DialSocket(ctx, socket)
	}
	connections := h.EngineConnections()
	bulk, isBulk := ctx.Value(bulkConnectionsKey{}).(*keepalive.Pool)
	if isBulk {
		connections = bulk
	} else if ssh.IsLasting(ctx) { // A shared connection would count against the host's limit all the while.
		connections = new(keepalive.Pool)
		defer connections.Close()
	}
	client, err := engine.NewShared(keepalive.Transport{Pool: connections, Dial: dial, PoolsUploads: isBulk})
	if err != nil {
		return PrefixErrorWithNode(node, err)
	}
	defer client.Close()
	client.Node = node
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	if err := f(ctx, client); err != nil {
		return PrefixErrorWithNode(node, err)
	}
	return nil
}

type bulkConnectionsKey struct{}

// WithBulkConnection returns a context for transfers to one node's engine, which must not delay other calls. They
// share a connection of their own until release is called.
func WithBulkConnection(ctx context.Context) (_ context.Context, release func()) {
	connections := new(keepalive.Pool)
	return context.WithValue(host.ForBulk(ctx), bulkConnectionsKey{}, connections), connections.Close
}

// QueryEngine calls one method of the client for a node's Docker engine, with the timeout limit, and returns the
// method's result.
func QueryEngine[T any](
	ctx context.Context, r *Reach, node string, limit time.Duration,
	method func(*engine.Client, context.Context) (T, error),
) (result T, err error) {
	err = r.OnEngineFor(ctx, node, limit, func(ctx context.Context, c *engine.Client) (err error) {
		result, err = method(c, ctx)
		return err
	})
	return result, err
}

// LocalMachine represents the machine on which requeen runs. It implements ports.Operator.
type LocalMachine struct{}

const (
	// reservedMemoryBytes is the memory that is reserved for requeen itself, and for the restic process that checks a
	// snapshot.
	reservedMemoryBytes = 160 << 20
	// memoryBytesPerArchive is the memory needed to transfer one node's full archive: a compressor, the parts of an upload,
	// and ssh.
	memoryBytesPerArchive = 48 << 20
)

// NodesAtOnce returns how many nodes can transfer data concurrently within half of this machine's free memory. Full
// archives may need more memory than restic snapshots.
func (LocalMachine) NodesAtOnce(areArchives bool) int {
	perNode := restic.MemoryBytesPerHost()
	if areArchives {
		perNode = max(perNode, memoryBytesPerArchive)
	}
	return int((process.AllocatableBytes()/2 - reservedMemoryBytes) / perNode)
}

// IsOperator reports whether a host is the machine on which requeen runs, by comparing their machine IDs.
func (LocalMachine) IsOperator(h state.Host) bool {
	id, err := os.ReadFile("/etc/machine-id")
	return err == nil && h.MachineID != "" && strings.TrimSpace(string(id)) == h.MachineID
}

// QueryEngineWithSwarmID calls one method of the client for a node's Docker engine, and returns the ID of the engine's
// swarm together with the method's result.
func QueryEngineWithSwarmID[T any](
	ctx context.Context, r *Reach, node string, limit time.Duration,
	method func(*engine.Client, context.Context) (T, error),
) (swarmID string, result T, err error) {
	err = r.OnEngineFor(ctx, node, limit, func(ctx context.Context, c *engine.Client) error {
		return keepalive.Pipeline(ctx, func(ctx context.Context) error {
			info, err := c.Info(ctx)
			swarmID = info.ClusterID
			return err
		}, func(ctx context.Context) (err error) {
			result, err = method(c, ctx)
			return err
		})
	})
	return swarmID, result, err
}

// ScheduleInstallation holds the files, secrets and settings that are installed on a host for scheduled backups.
type ScheduleInstallation struct {
	ConfigFiles  map[string][]byte // the configuration's files, by their paths relative to its directory
	SecretValues map[string][]byte // secret values, by the name of their variable or flag
	// PreservedValueNames names the values that are unavailable on this machine, and stay unchanged on the host.
	PreservedValueNames  []string
	SignKeysByRepository map[string][]byte // the private signing keys, by the repository's label

	// CredentialNames lists the schedule's storage credentials, which are not among SecretValues.
	CredentialNames []string
	// LocalCredentials holds this machine's values for them, and CredentialChecksum the checksum of those values.
	LocalCredentials   map[string][]byte
	CredentialChecksum string

	Protection *state.Protection // describes what the schedule's backup block protects

	PrimaryRepositoryLocation string        // the location of the repository in which scheduled runs make backups
	RepositoryLabels          []string      // the labels of all repositories to which scheduled runs write
	HostDirectoriesToRead     []string      // the host's directories that scheduled runs read
	HTMLOverviewPath          string        // the path of the HTML overview that scheduled runs write on the host, or ""
	HasHostCommands           bool          // whether the backup block has commands that run on the host
	RunsDrills                bool          // whether scheduled runs perform restore drills of applications
	DataTimeLimit             time.Duration // the time allowed for backing up data and for copying to other repositories
	Incremental               bool          // whether the backups are incremental, which requires restic

	LoginNodes            []string // the nodes to which scheduled runs log in
	UnreachableLoginNodes []string // further nodes to which they log in, but which this machine can't reach now
	SFTPRepositoryLabels  []string // the labels of the SFTP repositories whose servers must accept the schedule's key
}

// SwarmInitOptions holds the swarm settings that can only be set by "docker swarm init". Zero values select the engine's
// defaults.
type SwarmInitOptions struct {
	DataPathPort, SubnetSize uint32
	DefaultAddrPool          []string
}

// Node holds the parts of a node's configuration that the effects need.
type Node struct {
	Address           string
	Manager           bool
	DockerUnit        string        // the systemd unit of the node's Docker engine, or "" to detect it on the host
	MaxDockerDowntime time.Duration // how long Docker may stay stopped for a backup before the host restarts it
	// ReplacedNodeNames lists the names of the former nodes that this node has replaced.
	ReplacedNodeNames []string
}

// ConfigFile is one of requeen's configuration files, to be stored in a backup.
type ConfigFile struct {
	Name  string // the path relative to the configuration's directory, with slashes
	Bytes []byte
}

// Options holds the connections, settings and callbacks that the effects need.
type Options struct {
	Pool         host.MachineProvider
	Nodes        map[string]Node               // by the node's name
	Repositories map[string]repository.Options // by the repository's name
	Salvage      *repository.SalvageContext    // lets reads get past damage in a backup; may be nil
	// DirectAccessByRepository is true for each repository, by name, that hosts access directly in all incremental backup
	// blocks that use it.
	DirectAccessByRepository map[string]bool
	// ConfiguredUnlockKey returns the swarm's unlock key from the configuration, and false if none is configured.
	ConfiguredUnlockKey func() (key string, ok bool)
	// StoresUnlockKeyByBlock is true for each backup block, by label, whose backups include the swarm's unlock key. The
	// label "" stands for safety copies.
	StoresUnlockKeyByBlock map[string]bool
	// StoresWALByDatabase has the databases that a point_in_time block names.
	StoresWALByDatabase map[string]bool
	// ListenAddr and DataPathAddr are the configured addresses for a host that joins the swarm. With "" the host keeps
	// its former value, or gets the engine's default.
	ListenAddr   string
	DataPathAddr string
	NewSwarm     SwarmInitOptions
	ConfigFiles  []ConfigFile
	// UnlockKeyPlaceholder is the placeholder that replaces the unlock key in the ConfigFiles that a schedule has
	// installed. A backup puts the real key back, so that it holds the files as the user wrote them.
	UnlockKeyPlaceholder string
	// ScheduleInstallationFor returns what must be installed on a host for the schedule of the backup block with the given label.
	ScheduleInstallationFor func(backup string) (ScheduleInstallation, error)
	// ScheduleNodeName is the configured name of the node whose schedule started this run, or "" if the run is not a
	// scheduled one.
	ScheduleNodeName string
	Now              func() time.Time
	// MaxAgeByBackupBlock holds the max_age setting of each backup block, by the block's label.
	MaxAgeByBackupBlock map[string]time.Duration
	// OnBackupStored is called with each backup that was made in a repository, or copied into one. It may be nil.
	OnBackupStored func(repository string, b *state.Backup)
	// OnHostnameDependentData is called for each service or container whose data depends on its hostname. It may be called
	// concurrently, and more than once for the same one. It may be nil.
	OnHostnameDependentData func(engine.DataHostnameNotice)
	// InDrillSandbox is set if Pool connects to a drill's sandbox. All definitions and volumes are then stripped of whatever
	// could affect production.
	InDrillSandbox bool
	// CopyOf is set if the cluster is a copy. The definitions and volumes in backups are then adapted to it.
	CopyOf *schema.CopyOf
}
