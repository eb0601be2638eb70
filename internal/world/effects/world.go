package effects

import (
	"context"
	"fmt"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/repository/lock"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/clusterlock"
	"github.com/requeen/requeen/internal/world/engine"
	"github.com/requeen/requeen/internal/world/host"
	"github.com/requeen/requeen/internal/world/source"
	"github.com/requeen/requeen/internal/world/swarmobjects"
)

// callTimeout bounds one call to an engine's API: a swarm call without a
// leader blocks for 20 s, and by then another manager has been asked.
const callTimeout = 8 * time.Second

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

// Options are what a World is made of.
type Options struct {
	Pool         *host.Pool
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

// World is the real world behind apply's ports. Its methods may be called at
// once from several goroutines.
type World struct {
	asides  asideList
	parents sync.Map // the directories that makeParents has dealt with, by node and path

	o     Options
	began time.Time

	mu   sync.Mutex
	keys map[string][]byte // unlock keys by swarm ID, in memory only
	// volumeOptions are those of the volumes that were read, in memory only.
	volumeOptions map[volumeKey]map[string]string
	// replaced are the unlock keys, by swarm ID, that were valid before a restore:
	// what its managers left on their disks is sealed with them.
	replaced map[string][][]byte
	// besides are the unlock keys, by the backup's ID, that lay beside backups which
	// are restored.
	besides map[string][]byte
	// prepared is what the swarm must hold that is made of a prepared directory,
	// by the recovery's ID.
	prepared map[string]state.Inventory
	// survivors are what held hosts hold, by the recovery's ID and the node.
	survivors map[string]survivor
	// held are the objects of backups that were opened, by the backups' IDs, in memory only.
	held           map[string]*swarmobjects.Objects
	heldContainers map[string]map[string]engine.Definition
	// locksAs is how the cluster's lock was last asked for, nil where it never was.
	locksAs *clusterlock.Options
	// unlocked tells that no manager gave it then.
	unlocked bool
	// holders are what was seen of repositories' locks while the cluster's was waited for.
	holders map[string]lock.Sight

	sources *source.Reader
	cache   repository.Cache
	layers  imageLayers
	// withoutCopies has the names of the nodes that were seen to keep no copies for a move.
	withoutCopies sync.Map
	// salvaged has a salvagedSource for each damaged source, by repository, backup and source.
	salvaged sync.Map

	nonce string // tells this world's lock of the cluster from others'
}

// New makes a World. Nothing is contacted.
func New(o Options) *World {
	w := &World{o: o, began: time.Now(), nonce: clusterlock.NewNonce(), keys: map[string][]byte{}, replaced: map[string][][]byte{}, besides: map[string][]byte{}, prepared: map[string]state.Inventory{},
		survivors: map[string]survivor{}, heldContainers: map[string]map[string]engine.Definition{},
		held: map[string]*swarmobjects.Objects{}, holders: map[string]lock.Sight{}}
	w.sources = source.New(doors{w})
	return w
}

func (w *World) host(node string) (*host.Host, error) {
	h, ok := w.o.Pool.Host(node)
	if !ok {
		return nil, fmt.Errorf("%s: the configuration gives no connection to this node", node)
	}
	return h, nil
}

// onEngine calls f with a client of the node's engine.
func (w *World) onEngine(ctx context.Context, node string, f func(context.Context, *engine.Client) error) error {
	return w.onEngineFor(ctx, node, callTimeout, f)
}

// onEngineFor is onEngine for calls that take longer than a look.
func (w *World) onEngineFor(ctx context.Context, node string, limit time.Duration, f func(context.Context, *engine.Client) error) error {
	h, err := w.host(node)
	if err != nil {
		return err
	}
	client, err := engine.New(func(ctx context.Context) (net.Conn, error) { // all of it within limit: a login may hang
		socket, err := h.EngineSocket(ctx, w.o.Nodes[node].Service)
		if err != nil {
			return nil, err
		}
		return h.DialSocket(ctx, socket)
	})
	if err != nil {
		return onNode(node, err)
	}
	defer client.Close()
	client.Node = node
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	if err := f(ctx, client); err != nil {
		return onNode(node, err)
	}
	return nil
}

// fromEngine is onEngineFor for a method of the client that has a result.
func fromEngine[T any](ctx context.Context, w *World, node string, limit time.Duration, method func(*engine.Client, context.Context) (T, error)) (result T, err error) {
	err = w.onEngineFor(ctx, node, limit, func(ctx context.Context, c *engine.Client) (err error) {
		result, err = method(c, ctx)
		return err
	})
	return result, err
}

// managers are the declared managers' names, the given one last: what another
// manager says of it counts for more than what it says itself.
func (w *World) managers(last string) []string {
	var names []string
	for name, n := range w.o.Nodes {
		if n.Manager && name != last {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	if n, ok := w.o.Nodes[last]; ok && n.Manager {
		names = append(names, last)
	}
	return names
}
