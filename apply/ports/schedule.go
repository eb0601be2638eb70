package ports

import (
	"context"
	"errors"

	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
)

// Scheduler puts schedules on hosts and takes them away. Every method may be called
// again, also after it was cut anywhere, and then ends the same; what changes something
// checks machine and run token in the shell that acts (safety rules 17, 20).
type Scheduler interface {
	// ReadySchedule finds out before the first effect whether all that a schedule needs
	// is at hand. It changes nothing but that the program is put on the host.
	ReadySchedule(ctx context.Context, s ScheduleAt) error
	// TakeSchedule takes one away. A run that is under way ends first.
	TakeSchedule(ctx context.Context, s ScheduleAt) error

	// PutSchedule installs or updates a schedule, and then checks on its host what the runs need. It returns the nodes
	// that it could not check. If the check fails, the error is a list of diagnostics, one for each finding. The
	// schedule then stays on the host, marked as not rehearsed.
	PutSchedule(ctx context.Context, s ScheduleAt) (untried []string, err error)

	// Authorize makes the schedule's key unless it is there. On another node than the schedule's
	// it also adds the key to authorized_keys, and tries the login.
	Authorize(ctx context.Context, a AccessAt) error
	// Revoke removes the key from the authorized_keys of the node or of an SFTP server, or the key itself from the schedule's host.
	Revoke(ctx context.Context, a AccessAt) error
}

// ScheduleAt is a schedule of a backup on a node, as a port is told of it. It holds no
// secret: the port finds the values itself.
type ScheduleAt struct {
	Cluster      string // the cluster block's label
	Backup       string // the backup block's label
	Repository   string // the repository block's label
	Node         string // the node's name in the configuration
	At           string // HH:MM, or Mon,Thu 03:10; "" where it is every so many seconds
	TimeZone     string // of At; "" for the host's
	EverySeconds int64
	// WALEverySeconds is the interval of the timer that stores the WAL, or 0 for no such timer.
	WALEverySeconds int64
	FreshSeconds    int64    // how old a backup may be for a run to make no other
	Exported        []string // names of values that a run gives to what it calls
	Helpers         []string // the other systems whose programs go along, such as linux/arm64
	Textfile        string   // where runs leave their metrics; "" for nowhere
	Declared        string   // the digest of what is declared
	Version         string   // of the requeen that puts it there
	Token           uint64   // the lock's number (safety rule 20)
	Host            state.Host
	// Credentials says which storage credentials are kept or replaced. No installed one is replaced unless it says so.
	Credentials document.Credentials
}

// ErrCredentialsRefused means that the new storage credentials of a schedule have failed their test on its host, and
// that the installed schedule is unchanged.
var ErrCredentialsRefused = errors.New("the new credentials have failed their test")

// ErrKeyNotRevoked means that an SFTP server may still accept a schedule's key, and that the schedule has forgotten
// that server all the same.
var ErrKeyNotRevoked = errors.New("the key may still be authorized")

// AccessAt is the login of a schedule on a node.
type AccessAt struct {
	document.Access
	Cluster     string // the cluster block's label
	Backup      string // the backup block's label
	Node        string // the node's name in the configuration
	MachineID   string // of the node
	OnMachineID string // of the schedule's host
	Token       uint64 // the lock's number (safety rule 20)
}
