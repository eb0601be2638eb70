package schema

import (
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
)

// Config is one cluster's configuration, checked as a whole.
type Config struct {
	Dir          string       // the configuration's directory, absolute
	Files        []File       // every *.rq.hcl and loaded variable file, sorted by Name
	SHA256       string       // hex, over what the configuration says; see digest.go
	Cluster      Cluster      // exactly one
	Nodes        []Node       // sorted by Name
	Repositories []Repository // sorted by Name
	Backups      []Backup     // sorted by Name
	Recovery     *Recovery    // nil without a recovery block
	Incoming     []Node       `json:",omitempty"` // they replace declared nodes, and are not among Nodes; see move.go
	Outside      Outside      `json:"-"`
}

// Node finds a node by its name; nil if there is none.
func (c *Config) Node(name string) *Node {
	return lists.FindPointer(c.Nodes, func(n *Node) bool { return n.Name == name })
}

// Repository finds a repository by its name; nil if there is none.
func (c *Config) Repository(name string) *Repository {
	return lists.FindPointer(c.Repositories, func(r *Repository) bool { return r.Name == name })
}

// Backup finds a backup by its name; nil if there is none.
func (c *Config) Backup(name string) *Backup {
	return lists.FindPointer(c.Backups, func(b *Backup) bool { return b.Name == name })
}

// File is one file that the configuration was made from.
type File struct {
	Name  string // relative to the configuration's directory, with slashes
	Bytes []byte // UTF-8 whose lines end in \n, however the file was saved
}

// Cluster is the cluster block. Name is also the cluster's directory in every
// repository.
//
// What is nil, zero or empty was not declared, and is left as the swarm has it.
type Cluster struct {
	Name      string
	ID        string // the swarm's ID; "" = found on the hosts
	UnlockKey Secret
	Autolock  *bool

	PruneNodes      bool          // nodes of the swarm that are not declared are to be removed
	LenientStatus   bool          `json:",omitempty"` // strict_status = false: a service that is down for its own reasons is only a note
	RemoveDownAfter time.Duration // how long a node is down before it is taken for dead; 0 = never
	Rebalance       []string      // names of services to be spread again after nodes were added
	Disposable      []string      `json:",omitempty"` // patterns of sources whose loss does no harm
	Durable         []string      `json:",omitempty"` // patterns of sources that are never disposable

	Settings    Settings
	Maintenance Maintenance `json:",omitzero"`
	CopyOf      *CopyOf     `json:",omitempty"` // nil unless the cluster is a copy of another one

	// How the engines take part; fixed when a swarm is made or joined.
	ListenAddr                string // ADDRESS:PORT or INTERFACE:PORT
	DataPathAddr              string // an address or an interface
	DataPathPort              uint32
	DefaultAddrPool           []string // networks in CIDR form, in the order given
	DefaultAddrPoolMaskLength uint32

	Range diag.Range
}

// Settings are the swarm settings that are declared; nil ones are left as they
// are.
type Settings struct {
	TaskHistoryLimit           *int64
	CertExpiry                 *time.Duration
	SnapshotInterval           *uint64
	LogEntriesForSlowFollowers *uint64
	HeartbeatTick              *int
	ElectionTick               *int
	DispatcherHeartbeat        *time.Duration
	Range                      diag.Range // of the settings block, or of the cluster without one
}

// What a recovery may do (Recovery.Allow).
const (
	AllowStart           = "start"
	AllowUnlock          = "unlock"
	AllowForceNewCluster = "force_new_cluster"
	AllowRestore         = "restore"
)

// DefaultServiceTimeout is how long a recovery waits for services where service_timeout says nothing.
const DefaultServiceTimeout = 5 * time.Minute

// Recovery is the recovery block.
type Recovery struct {
	Allow            []string // of the Allow constants, sorted; nil when not declared
	AssumeDead       []string // names of declared nodes, sorted
	RestoreOnto      string   // the name of a declared manager; "" = chosen
	RotateJoinTokens *bool    // nil = as the kind of recovery has it
	RotateUnlockKey  *bool
	UnlockKeyTo      UnlockKeyTo
	Verify           []string // shell commands, in the order given
	// ServiceTimeout is how long a recovery waits for services; 0 = DefaultServiceTimeout.
	ServiceTimeout time.Duration `json:",omitempty"`
	Range          diag.Range
}

// UnlockKeyTo says where a rotated unlock key goes; at most one is set.
type UnlockKeyTo struct {
	File    string // absolute
	Command string // that reads the key on its standard input
}

// The roles of a node.
const (
	RoleManager = "manager"
	RoleWorker  = "worker"
)

// The availabilities of a node.
const (
	AvailabilityActive = "active"
	AvailabilityPause  = "pause"
	AvailabilityDrain  = "drain"
)

// Node is one node block, or one instance of a node block with for_each.
type Node struct {
	Name    string // the block's label, or each.key
	Address string // IPv4 or IPv6, in its canonical form
	Role    string // RoleManager or RoleWorker
	// Availability is one of the Availability constants; "" = left as it is.
	Availability string
	// Labels are all the labels that the node is to have; nil = left as they
	// are, empty and not nil = none.
	Labels map[string]string
	// Replaces are the names of lost nodes, or of declared ones that move here. This node is their successor.
	Replaces []string `json:",omitempty"`
	// Takes are the names of the applications that move to this node.
	Takes      []string `json:",omitempty"`
	Connection Connection
	Engine     Engine
	Range      diag.Range
}

// Connection says how the node's host is reached: over SSH, on this machine
// (Local), or not at all (None).
type Connection struct {
	SSH    Target // the zero Target when Local or None
	Become string // "" or "sudo"
	Local  bool
	None   bool
	// Timeout is how long a host is waited for that answers slowly; 0 = 2 minutes.
	Timeout time.Duration
	Range   diag.Range // of the connection block, or of the node without one
}

// DefaultDownMax is the time after which a manager that was stopped for a
// backup is started again by its own host, where down_max says nothing.
const DefaultDownMax = 120 * time.Second

// MinDownMax is the least that down_max may be.
const MinDownMax = 30 * time.Second

// Engine is what is particular about the engine of a node.
type Engine struct {
	Service  string // the systemd unit; "" = found on the host
	DataRoot string // absolute; "" = found on the host
	DownMax  time.Duration
}

// Repository is a place where backups are kept. Exactly one of Recipients and
// Plaintext is set.
type Repository struct {
	Name       string
	URL        string
	Recipients []string
	Plaintext  bool
	Identity   string // the path of an identity file, absolute; "" = none
	// IsIdentityUnset reports that the identity is declared, by an env() that is not set here.
	IsIdentityUnset bool `json:"-"`
	// VerifyKeys are the public keys of which one has to fit a backup's signature;
	// with none nothing is signed.
	VerifyKeys []string
	// The private key: the path of its file, absolute, or the key itself; at most one
	// is set.
	SignKeyFile string
	SignKey     Secret
	Range       diag.Range
	// IdentityHasCopy is the user's statement that the identity is also kept outside the swarm.
	IdentityHasCopy bool `json:",omitempty"`
	// SurvivesHostLoss is the user's statement that the backups outlive the node on which the repository seems to be.
	SurvivesHostLoss bool `json:",omitempty"`
	// AsOf is set by the flag -as-of, and by no file: the repository is read as it was, and not written to.
	AsOf string `json:"-"`
	// IsReadOnly is set for the repository of a copy, which holds the history of the original.
	IsReadOnly bool `json:",omitempty"`
}

// FromFollower as Backup.From leaves the choice of the manager to the planner.
const FromFollower = "follower"

// How the swarm's state is copied (Backup.Consistency).
const (
	ConsistencyStopped = "stopped" // of an engine that is stopped for it
	ConsistencyLive    = "live"    // of one that runs on
)

// Backup is a state to be reached: a verified backup younger than MaxAge.
type Backup struct {
	Name       string
	Repository string // the name of a declared repository, the first of Copies
	// Copies are the repositories that all hold it, in the order in which they are
	// tried; empty where there is one.
	Copies      []string
	MaxAge      time.Duration
	From        string // FromFollower or the name of a declared manager
	Consistency string // ConsistencyStopped or ConsistencyLive
	Keep        *Keep  // how many stay; nil = all
	// KeyEscrow stores an auto-locked swarm's unlock key beside the backup, encrypted
	// to the recipients.
	KeyEscrow bool
	Schedule  *Schedule `json:",omitempty"` // when a host makes it by itself; nil = never
	Drill     *Drill    `json:",omitempty"` // how often one is booted; nil = only by hand
	Notify    *Notify   `json:",omitempty"` // who hears of its runs; nil = nobody
	// PointInTime names the databases whose WAL the schedule stores; nil = none.
	PointInTime *PointInTime `json:",omitempty"`
	// DrillBudget and Expect are the drill block's settings for applications. Without a budget those are drilled by hand.
	DrillBudget  *DrillBudget  `json:",omitempty"`
	Expect       []Expectation `json:",omitempty"`
	DrillExclude []string      `json:",omitempty"` // the applications that the schedule does not drill, and whose drills are no alarm
	// OnSuccess and OnFailure are commands with their arguments; nil = none.
	OnSuccess []string `json:",omitempty"`
	OnFailure []string `json:",omitempty"`
	Data      []Data   // volumes, then directories, each in the order of the file
	// Applications finds further data and images at each run; nil = only Data is backed up.
	Applications *Applications `json:",omitempty"`
	Incremental  bool          `json:",omitempty"` // restic stores Data and what Applications finds
	Direct       bool          `json:",omitempty"` // the hosts write that to the storage themselves
	Range        diag.Range
}

// Keep is the keep block of a backup: how many backups stay. At least one rule is
// above 0.
type Keep struct {
	Last, Hourly, Daily, Weekly, Monthly, Yearly int

	Within   time.Duration
	TimeZone string // of the IANA database
	// Forget are sources of data, such as volume.pgdata, of which the newest backup that
	// holds them need not stay.
	Forget []string `json:",omitempty"`
	Range  diag.Range
}

// Options are what comes from outside the configuration's directory.
type Options struct {
	Vars     map[string]string // -var NAME=VALUE
	VarFiles []string          // -var-file FILE, relative to the working directory
	// Inputs are -var and -var-file in the order given, for a caller that keeps
	// it; they come after VarFiles and Vars.
	Inputs       []Input
	Environ      []string // as of os.Environ; nil is an empty environment
	AllowOutside bool     // file() may read outside the configuration's directory
	WarnMissing  bool     // warn of keys that are not on this machine, which not every command needs
}

// Input is one -var or, where File is set, one -var-file.
type Input struct {
	Name, Value string
	File        string
}
