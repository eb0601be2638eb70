package reach

import (
	"time"

	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/engine"
	"github.com/requeen/requeen/internal/world/host"
)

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
