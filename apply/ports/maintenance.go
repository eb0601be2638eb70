package ports

import (
	"context"
	"errors"
	"time"

	"github.com/requeen/requeen/internal/state"
)

// Restart identifies the host that a Maintainer changes, and the run that may change it (safety rules 17 and 20).
type Restart struct {
	Cluster string     // Cluster is the label of the cluster block.
	Host    state.Host // Host is the node's host as it was last observed.
	Token   uint64     // Token is the number of the run's lock.
	// Confirm returns an error unless the run still holds its locks. The host asks right before it stops anything.
	Confirm func(context.Context) error
}

// Installation is one attempt to install a Docker version on a host.
type Installation struct {
	Attempt string // Attempt identifies the attempt. A host starts each attempt only once.
	Version string
	Command string // Command is the shell command from the configuration.
}

// Preparation is a command that prepares the installation of a Docker version, and restarts nothing.
type Preparation struct {
	Version string
	Command string        // Command is the shell command from the configuration.
	Timeout time.Duration // Timeout is how long the host lets the command run.
}

// ErrRefused marks the error of a host that has answered, and has refused a change. Asking again does not help.
var ErrRefused = errors.New("the host has refused")

// Maintainer reboots hosts and installs Docker on them. Every method may be called again with the same arguments.
type Maintainer interface {
	// RecordMaintenance replaces the maintenance in the swarm's state record. The zero value removes it.
	RecordMaintenance(ctx context.Context, seen *state.State, m state.Maintenance) error
	// IsOwnHost reports whether requeen itself runs on a host, or in one of its containers.
	IsOwnHost(h state.Host) bool
	// MountPoints returns the mount points of the disks and shares that hold the paths, except for the root file system.
	MountPoints(ctx context.Context, h state.Host, paths []string) ([]string, error)
	// MissingMounts returns those of the mount points on which nothing is mounted.
	MissingMounts(ctx context.Context, node string, points []string) ([]string, error)
	// CheckVerifyCommand returns why a command of maintenance.verify can't be started on this machine, or "".
	CheckVerifyCommand(ctx context.Context, command string) (problem string, err error)
	// CheckInstallCommand returns why an installation could not start a command on the host, or "".
	CheckInstallCommand(ctx context.Context, r Restart, command string) (problem string, err error)
	// Prepare runs a preparation in the environment of an installation, and returns how it has ended.
	Prepare(ctx context.Context, r Restart, p Preparation) (state.RestartStatus, error)
	// Reboot starts a reboot, unless the host no longer has the given boot ID. It does not wait.
	Reboot(ctx context.Context, r Restart, bootID string) error
	// BeginInstall starts an installation that continues without the connection, unless one is running. It does not
	// wait.
	BeginInstall(ctx context.Context, r Restart, i Installation) error
	// RestartStatus returns the host's boot ID, and how far its last installation has come.
	RestartStatus(ctx context.Context, node string) (state.RestartStatus, error)
	// EngineInfo returns what a node's Docker engine reports about itself.
	EngineInfo(ctx context.Context, node string) (state.Engine, error)
	// FinishRestart starts the standalone containers and the systemd units that the restart has stopped, and removes
	// the record of a successful installation.
	FinishRestart(ctx context.Context, r Restart) error
	// Verify runs a command of maintenance.verify after a node, and calls line with each line of its output.
	Verify(ctx context.Context, cluster, node, command string, line func(string)) error
}
