// Package reach is the way of all rooms to hosts, engines, managers, volumes and repositories.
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
	"github.com/requeen/requeen/internal/world/source"
)

// Reach has the connections of one run. Its methods may be called side by side.
type Reach struct {
	Options
	Sources *source.Reader
	Cache   repository.Cache
	// volumeOptions are those of the volumes that were read, in memory only.
	volumeOptions parallel.Table[volumeKey, map[string]string]
}

// New makes a Reach. Nothing is contacted.
func New(o Options) *Reach {
	r := &Reach{Options: o}
	r.Sources = source.New(doors{r})
	return r
}

// NodesAtOnce is how many engines are asked for definitions side by side.
const NodesAtOnce = 16

func IsAny(err error, kinds []error) bool {
	return slices.ContainsFunc(kinds, func(kind error) bool { return errors.Is(err, kind) })
}

// ForceTimeout bounds one init or join: an engine takes up to 20 s to say that it
// goes on in the background.
const ForceTimeout = 60 * time.Second

// OnHost calls f with the node's host.
func (r *Reach) OnHost(node string, f func(host.Machine) error) error {
	h, err := r.Host(node)
	if err != nil {
		return err
	}
	return f(h)
}

// OnNode puts a node's name before an error that does not begin with it.
func OnNode(node string, err error) error {
	if strings.HasPrefix(err.Error(), node+": ") {
		return err
	}
	return fmt.Errorf("%s: %w", node, err)
}

func EngineSilent(err error) bool {
	return errors.Is(err, engine.ErrUnreachable) || errors.Is(err, engine.ErrUndecided)
}

// CallTimeout bounds one call to an engine's API: a swarm call without a
// leader blocks for 20 s, and by then another manager has been asked.
const CallTimeout = 8 * time.Second

func (r *Reach) Host(node string) (host.Machine, error) {
	h, ok := r.Pool.Machine(node)
	if !ok {
		return nil, fmt.Errorf("%s: the configuration gives no connection to this node", node)
	}
	return h, nil
}

// OnEngine calls f with a client of the node's engine.
func (r *Reach) OnEngine(ctx context.Context, node string, f func(context.Context, *engine.Client) error) error {
	return r.OnEngineFor(ctx, node, CallTimeout, f)
}

// OnEngineFor is OnEngine for calls that take longer than a look.
func (r *Reach) OnEngineFor(ctx context.Context, node string, limit time.Duration, f func(context.Context, *engine.Client) error) error {
	h, err := r.Host(node)
	if err != nil {
		return err
	}
	client, err := engine.New(func(ctx context.Context) (net.Conn, error) { // all of it within limit: a login may hang
		socket, err := h.EngineSocket(ctx, r.Nodes[node].Service)
		if err != nil {
			return nil, err
		}
		return h.DialSocket(ctx, socket)
	})
	if err != nil {
		return OnNode(node, err)
	}
	defer client.Close()
	client.Node = node
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	if err := f(ctx, client); err != nil {
		return OnNode(node, err)
	}
	return nil
}

// FromEngine is OnEngineFor for a method of the client that has a result.
func FromEngine[T any](ctx context.Context, r *Reach, node string, limit time.Duration, method func(*engine.Client, context.Context) (T, error)) (result T, err error) {
	err = r.OnEngineFor(ctx, node, limit, func(ctx context.Context, c *engine.Client) (err error) {
		result, err = method(c, ctx)
		return err
	})
	return result, err
}

// Operator is the machine that runs requeen.
type Operator struct{}

const (
	// baseMemory is set aside for the run itself, and for the restic that checks a snapshot.
	baseMemory = 160 << 20
	// archiveMemory is what one node's full archive takes: a compressor, the parts of an upload, and ssh.
	archiveMemory = 48 << 20
)

// NodesAtOnce lets the transfers take half of the free memory.
func (Operator) NodesAtOnce(areArchives bool) int {
	perNode := restic.MemoryPerHost()
	if areArchives {
		perNode = max(perNode, archiveMemory)
	}
	return int((process.FreeMemory()/2 - baseMemory) / perNode)
}

// IsOperator reports whether a host has this machine's ID.
func (Operator) IsOperator(h state.Host) bool {
	id, err := os.ReadFile("/etc/machine-id")
	return err == nil && h.MachineID != "" && strings.TrimSpace(string(id)) == h.MachineID
}

// WithSwarmID is FromEngine that also returns the ID of the engine's swarm.
func WithSwarmID[T any](ctx context.Context, r *Reach, node string, limit time.Duration, method func(*engine.Client, context.Context) (T, error)) (swarmID string, result T, err error) {
	err = r.OnEngineFor(ctx, node, limit, func(ctx context.Context, c *engine.Client) error {
		info, err := c.Info(ctx)
		if swarmID = info.ClusterID; err == nil {
			result, err = method(c, ctx)
		}
		return err
	})
	return swarmID, result, err
}

// Schedule is what a schedule takes along to its host.
type Schedule struct {
	Config   map[string][]byte // the configuration's files, by their names in its directory
	Values   map[string][]byte // secret; by the name of the variable or flag
	Keep     []string          // names of values that are not at hand here, and stay as they are there
	SignKeys map[string][]byte // by the repository's label

	Protection *state.Protection // of its backup block

	StoresIn     string        // the location of the repository in which its runs make backups
	Repositories []string      // labels of those that its runs store in
	Directories  []string      // that its runs read on the host
	Overview     string        // the file that its runs write on the host, or ""
	Commands     bool          // whether commands of the backup run on the host
	Drills       bool          // whether its runs drill applications
	DataTime     time.Duration // that its data and copies may take
	Incremental  bool          // its runs need restic

	Logins    []string // nodes that its runs log in to
	Unreached []string // further such nodes, which this machine can't reach now
	Servers   []string // labels of the SFTP repositories that are to accept its key
}

// NewSwarm is what only the init can give a swarm. Zero values leave it to the engine.
type NewSwarm struct {
	DataPathPort, SubnetSize uint32
	DefaultAddrPool          []string
}

// Node is what is declared of a node that the effects need.
type Node struct {
	Address string
	Manager bool
	Service string // its engine's unit as declared, "" to find it there
	DownMax time.Duration
	// Replaces are the names of the nodes whose place it has taken.
	Replaces []string
}

// File is a configuration file that goes into a backup.
type File struct {
	Name  string // relative, with slashes
	Bytes []byte
}

// Options are what the effects know of the configuration.
type Options struct {
	Pool         host.Machines
	Nodes        map[string]Node               // by the node's name
	Repositories map[string]repository.Options // by the repository's name
	Manifests    *repository.Manifests         // that the run has read, for storing a backup; may be nil
	Salvage      *repository.Salvage           // for reading damaged backups; may be nil
	// Direct has the repositories, by name, that hosts reach themselves in every incremental block.
	Direct map[string]bool
	// ConfiguredKey is the unlock key of the configuration; ok is false when
	// there is none.
	ConfiguredKey func() (key string, ok bool)
	// Escrow tells of which backup blocks, by label, the unlock key is stored beside
	// the backup; "" stands for safety copies.
	Escrow map[string]bool
	// ListenAddr and DataPathAddr are the cluster's, which a host that joins gets; ""
	// leaves them to what it had, or to the engine.
	ListenAddr   string
	DataPathAddr string
	NewSwarm     NewSwarm
	Files        []File
	// WithheldKey stands in Files for the unlock key where a schedule put them: backups keep the
	// files as they were written.
	WithheldKey string
	// Schedule is what is put on a host for the schedule of a backup block, by the
	// block's label: files, values and keys, and which values stay as they are there.
	Schedule func(backup string) (Schedule, error)
	// QuietLock is the cluster's setting quiet_lock.
	QuietLock bool
	// ScheduledOn is the node whose schedule this run is, by its name in the
	// configuration; "" where it is none.
	ScheduledOn string
	Now         func() time.Time
	// MaxAges has the max_age of each backup block.
	MaxAges map[string]time.Duration
	// OnStored is called with each backup that was made in a repository, or copied into it. It may be nil.
	OnStored func(repository string, b *state.Backup)
	// OnHostname is called with each hostname that matters to data, possibly twice or side by side. It may be nil.
	OnHostname func(engine.KeptHostname)
	// Isolated is set where Pool enters a sandbox: all definitions and volumes pass the filter of a drill.
	Isolated bool
}
