package status

import (
	"time"

	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/rules/health"
	"github.com/requeen/requeen/internal/rules/verdict"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/schema"
)

// Verdict is the judgement in one word, from which the exit status is made.
type Verdict string

// The verdicts: attention outweighs unsure.
const (
	Fine      Verdict = "fine"
	Unsure    Verdict = "unsure"    // something could not be told
	Attention Verdict = "attention" // something needs a hand
)

// Severity is what a finding does to the verdict.
type Severity string

// The severities. A note changes nothing.
const (
	NeedsHand  Severity = "attention"
	CannotTell Severity = "unsure"
	Note       Severity = "note"
)

// Thresholds are from when on something needs a hand.
type Thresholds struct {
	OpenedAge   time.Duration // since a backup was last opened with an identity
	Certificate time.Duration // that a node's certificate must still be good for
	ClockSkew   time.Duration // between a host and this machine
	DiskFree    int64         // bytes free in Docker's data root, and where a manager's copy is made
	LockAge     time.Duration // of a lock in a repository
}

// Defaults are the thresholds that nobody set.
func Defaults() Thresholds {
	return Thresholds{OpenedAge: 30 * 24 * time.Hour, Certificate: 14 * 24 * time.Hour, ClockSkew: time.Minute, DiskFree: 1 << 30, LockAge: time.Hour}
}

// Input is all that is judged.
type Input struct {
	Config      *schema.Config
	State       *state.State
	Now         time.Time
	ToolVersion string
	Unfinished  []Run // journals of cut runs on this machine
	Thresholds  Thresholds
	Here        plan.Here
}

// Run is the journal of a run that was begun here and not finished.
type Run struct {
	Digest  string    `json:"plan_digest"`
	Dir     string    `json:"dir"`
	BeganAt time.Time `json:"began_at"`
	Running bool      `json:"running"` // a process on this machine is at work on it
	// Replaced tells that it has begun to replace or destroy something: it can only be
	// gone on with.
	Replaced bool `json:"replaced,omitempty"`
}

// FormatVersion is the version of the JSON form of a Report.
const FormatVersion = 1

// Report is the account of a cluster. Times are UTC, durations in seconds.
type Report struct {
	FormatVersion int               `json:"format_version"`
	Cluster       string            `json:"cluster"`
	CopyOf        string            `json:"copy_of,omitempty"` // the name of the original, if the cluster is a copy
	Copy          *CopyStatus       `json:"copy,omitempty"`    // set for a copy whose swarm answers
	SwarmID       string            `json:"swarm_id,omitempty"`
	Epoch         string            `json:"epoch,omitempty"`
	ObservedAt    time.Time         `json:"observed_at"`
	Verdict       Verdict           `json:"verdict"`
	Condition     cluster.Condition `json:"condition"`
	Quorum        document.Margin   `json:"quorum"`
	Leader        string            `json:"leader,omitempty"`
	Autolock      bool              `json:"autolock"`
	// AutolockUnknown tells that Autolock is false only because no manager could be looked at.
	AutolockUnknown bool         `json:"autolock_unknown,omitempty"`
	UnlockKeyKnown  bool         `json:"unlock_key_known"` // a manager tells it, or the configuration has it
	Nodes           []Node       `json:"nodes"`            // managers first, then by name
	Backups         []Backup     `json:"backups"`          // by name
	Repositories    []Repository `json:"repositories"`
	Unfinished      []Run        `json:"unfinished"`
	// Lock is the cluster's lock, absent where no run is at work on it.
	Lock *state.Lock `json:"lock,omitempty"`
	// Applications is absent where the swarm does not answer.
	Applications *Applications `json:"applications,omitempty"`
	// Troubles are the services and containers that are not as they should be, the gravest first.
	Troubles []document.Trouble `json:"troubles,omitempty"`
	// Protection is the verdict on each application, by name.
	Protection []verdict.Application `json:"protection,omitempty"`
	// Schedules are those that hosts have of this cluster.
	Schedules []Schedule `json:"schedules,omitempty"`
	// Asides are the directories that recoveries and others set aside, judged.
	Asides []Aside `json:"set_asides,omitempty"`
	// VolumeHolders are the containers with which recoveries hold anonymous volumes,
	// judged.
	VolumeHolders []Holder `json:"volume_holders,omitempty"`
	// UndecidedUntil is when the loss of the quorum may be judged; zero where
	// nothing has to be waited for.
	UndecidedUntil time.Time `json:"undecided_until,omitzero"`
	Findings       []Finding `json:"findings"` // causes on which others hang first, then attention, unsure, notes
}

// Node is a declared node as it stands.
type Node struct {
	cluster.NodeState
	Fine              bool              `json:"fine"` // no finding that needs a hand or could not be told is about it
	EngineVersion     string            `json:"engine_version,omitempty"`
	Availability      string            `json:"availability,omitempty"`
	Labels            map[string]string `json:"labels,omitempty"`
	CertificateExpiry time.Time         `json:"certificate_expiry,omitzero"`
	ClockSkewSeconds  float64           `json:"clock_skew_seconds"`
	DiskFree          int64             `json:"disk_free_bytes,omitempty"`
	DiskTotal         int64             `json:"disk_total_bytes,omitempty"`
	StartsAtBoot      string            `json:"starts_at_boot,omitempty"` // systemd's word: enabled, disabled, masked
	Holds             []string          `json:"holds,omitempty"`          // files that keep the engine from starting
	SetAsides         []state.SetAside  `json:"set_asides,omitempty"`
	// Recoveries are those that have changed something on the host.
	Recoveries []state.HostRecovery `json:"recoveries,omitempty"`
	Runs       []string             `json:"runs,omitempty"` // of requeen's, left or in progress on the host
	Looked     bool                 `json:"looked"`
}

// Unseen tells that neither the host nor the swarm's list says how the node stands: that no
// finding is about it says nothing then.
func (n Node) Unseen() bool {
	entry := state.SwarmNode{Status: n.Status}
	return n.State == cluster.NodeUnknown && !entry.Ready()
}

// Backup is how a backup block stands.
type Backup struct {
	Name          string    `json:"name"`
	Repository    string    `json:"repository"`
	MaxAgeSeconds int64     `json:"max_age_seconds"`
	Looked        bool      `json:"looked"`
	Due           bool      `json:"due"`
	Reason        string    `json:"reason"`
	NewestID      string    `json:"newest_id,omitempty"`
	Node          string    `json:"node,omitempty"`
	TakenAt       time.Time `json:"taken_at,omitzero"`
	UploadedAt    time.Time `json:"uploaded_at,omitzero"`
	Verified      string    `json:"verified,omitempty"`
	VerifiedAt    time.Time `json:"verified_at,omitzero"` // when that was last proved
	// OpenedAt is when a backup with the newest one's recipients was last opened
	// with an identity; it says more of the recipients than of one backup.
	OpenedAt time.Time `json:"opened_at,omitzero"`
	// BootedAt is when a backup of the block last came back whole in a drill, and BootSeconds how long that
	// took, from the backup to a swarm.
	BootedAt    time.Time `json:"booted_at,omitzero"`
	BootSeconds float64   `json:"boot_seconds,omitempty"`
	// Databases are those in its newest backup.
	Databases []Database `json:"databases,omitempty"`
	// PointInTime has an entry for each database whose WAL is stored.
	PointInTime []PointInTime `json:"point_in_time,omitempty"`
	Stored      int           `json:"stored"`  // backups of this block that are in the repository
	NoUse       int           `json:"no_use"`  // of them, damaged or suspect ones
	Bytes       int64         `json:"bytes"`   // of the newest
	InClear     bool          `json:"inclear"` // the newest is not encrypted
	// Copies are the repositories of a block with copies, in its order; the backup
	// counts once each holds it.
	Copies []Copy `json:"copies,omitempty"`
	// Sources are the swarm and each volume, directory and image of the block, each with its own
	// newest backup; none where no repository could be looked at.
	Sources []Source `json:"sources,omitempty"`
}

// Repository is a place of backups.
type Repository struct {
	Name    string      `json:"name"`
	URL     string      `json:"url"`
	Looked  bool        `json:"looked"`
	Problem string      `json:"problem,omitempty"`
	Lock    *state.Lock `json:"lock,omitempty"`
	// Bytes is what its storage holds for this cluster. It is absent where that was not measured.
	Bytes *int64 `json:"bytes,omitempty"`
	// RecentBytes is the part of that which was stored in the last 7 days.
	RecentBytes int64 `json:"recent_bytes,omitempty"`
	// Downloads is absent for a directory, and without a schedule.
	Downloads Downloads `json:"monthly_downloads,omitzero"`
	// FreeBytes is the free space of its file system. It is absent where that is unknown, as for a bucket.
	FreeBytes *int64 `json:"free_bytes,omitempty"`
	// Safety says whether its backups outlive their deletion with the credentials of a schedule.
	Safety *state.Safety `json:"safety,omitempty"`
}

// Finding is one thing to know, with what to type.
type Finding struct {
	Severity Severity `json:"severity"`
	Code     string   `json:"code,omitempty"` // an RQ code
	Node     string   `json:"node,omitempty"`
	Text     string   `json:"text"`
	Remedy   string   `json:"remedy,omitempty"`
	// IsUntied reports that the finding is about services that could leave their data, and have not.
	IsUntied bool `json:"is_untied,omitempty"`
	// IsRedundant reports that other findings say all of this. Only JSON has it.
	IsRedundant bool `json:"-"`
	// because is what of the observation the text repeats, and alone tells that it says no more;
	// see judge.toldOnce.
	because cluster.Cause
	alone   bool
	// MergedFindings merges findings by these.
	data  *Aside
	lock  *state.Lock
	topic *noteTopic
	// explains is the root cause that the finding describes, and follows is the one that it is a consequence of.
	explains, follows rootCause
	service           *health.Finding // set if the finding is about the health of a service
	isDetail          bool            // only "status -all" shows it
}
