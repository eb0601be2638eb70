package ports

import (
	"context"
	"errors"

	"github.com/requeen/requeen/internal/state"
)

// Run is what a backup's detached run on a host is told. The unlock key is not
// in it: the port fetches it (Hosts.Ready) and hands it to the host itself.
type Run struct {
	ID         string // the backup's ID
	Cluster    string // the cluster block's label
	Backup     string // the backup block's label
	Repository string // the repository block's label
	Node       string // the node's name in the configuration
	NodeID     string // the swarm's
	SwarmID    string
	Autolocked bool
	// Live copies the state of an engine that runs on: nothing is stopped or unlocked.
	Live bool
	// Restart tells StartEngine that the engine runs, has forgotten its swarm, and is to
	// be stopped before.
	Restart bool
	// SetAside is a damaged database that StartEngine renames while the engine is stopped.
	SetAside string
	Token    uint64 // the lock's number (safety rule 20)
	// Later tells Ready that a recovery of the same plan comes first, which may
	// leave the manager sealed with another unlock key than now.
	Later bool
	// Host is the node's host as the guard saw it just now; the effect checks
	// its machine and certificate again in the shell that acts (safety rule 17).
	Host state.Host
	// Confirm tells BeginBackup, and a StartEngine that restarts, whether the run still holds its locks. The host asks right
	// before it stops anything: an order may be under way for minutes where a line hangs.
	Confirm func(context.Context) error
}

// Hosts acts on the managers' machines.
type Hosts interface {
	// Ready resolves what a later BeginBackup will need before the first
	// effect: the unlock key of an auto-locked swarm from a live manager or the
	// configuration, and where the run has an ID the helper on the host. It changes
	// nothing of the swarm.
	Ready(ctx context.Context, run Run) error
	// BeginBackup launches the detached run that stops the engine, copies the
	// swarm directory, starts the engine and unlocks it. It returns when the
	// host has taken over. It may be called again for the same run and then
	// changes nothing.
	BeginBackup(ctx context.Context, run Run) error
	// RunStatus tells how far a detached run has come; found is false when the
	// host knows no such run.
	RunStatus(ctx context.Context, node, runID string) (status state.HostRun, found bool, err error)
	// StartEngine starts an engine that is stopped, by a cut run or whatever else; with
	// run.Restart one that runs is restarted. Without a run's ID it is started only on
	// the node certificate of run.Host.
	StartEngine(ctx context.Context, run Run) error
	// Unlock unlocks a manager with the key from a live manager or the
	// configuration. It must not be called without a quorum.
	Unlock(ctx context.Context, run Run) error
	// Reachable tells whether another manager's account (the leader's where it
	// answers) has this node as a reachable manager; with a single manager, whether it leads
	// again. The sentence says what was seen.
	Reachable(ctx context.Context, node, nodeID string) (reachable bool, seen string, err error)
	// RemoveRun removes a run's directory, copy, unit and timer. It may be
	// called again.
	RemoveRun(ctx context.Context, node, runID string, token uint64) error
}

// ErrDisk reports that a host has answered, and that its disk has failed.
var ErrDisk = errors.New("the result may not survive a power cut")
