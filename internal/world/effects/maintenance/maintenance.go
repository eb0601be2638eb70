// Package maintenance reboots hosts, installs Docker on them, and records how far that has come.
package maintenance

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/state/statemgr"
	"github.com/requeen/requeen/internal/world/effects/reach"
	"github.com/requeen/requeen/internal/world/effects/recovery"
	"github.com/requeen/requeen/internal/world/engine"
	"github.com/requeen/requeen/internal/world/host"
)

// Effects implements ports.Maintainer.
type Effects struct {
	Reach      *reach.Reach
	Record     statemgr.Backend
	Recoveries *recovery.Effects
}

// RecordMaintenance replaces the maintenance in the state record. A manager's copy that can't be written is left to
// the next update, since that manager may be restarting.
func (e *Effects) RecordMaintenance(ctx context.Context, seen *state.State, m state.Maintenance) error {
	if seen.Swarm == nil {
		return ports.ErrNoManager
	}
	manager := statemgr.RecordWriter{Backend: e.Record, OnNodeCopyWriteError: func(string, error) {}}
	return manager.Update(ctx, seen, func(record *statemgr.Record) { record.Maintenance = m })
}

// IsOwnHost compares boot IDs, because a container has its own machine ID.
func (*Effects) IsOwnHost(h state.Host) bool {
	id, err := os.ReadFile("/proc/sys/kernel/random/boot_id")
	return h.Target == "local" || err == nil && h.BootID == strings.TrimSpace(string(id))
}

// MountPoints returns the mount points that hold the paths, or that lie below them. It ignores the mounts of Docker
// itself, and those below directories that merely contain the whole system or Docker's data.
func (e *Effects) MountPoints(ctx context.Context, h state.Host, paths []string) ([]string, error) {
	report, err := e.inspect(ctx, h.Name, paths)
	if err != nil {
		return nil, err
	}
	var points []string
	for _, p := range report.Paths {
		if p.Kind == state.PathMissing || p.Kind == state.PathSpecial {
			continue
		}
		points = append(points, p.Mount)
		if state.IsPathWithin(h.Engine.DataRoot, p.Real) || state.IsPathWithin(p.Real, h.Engine.DataRoot) {
			continue
		}
		for _, nested := range report.NestedDataMountPoints {
			if below, isBelow := strings.CutPrefix(nested, p.Path+"/"); isBelow {
				points = append(points, p.Real+"/"+below)
			}
		}
	}
	return slices.DeleteFunc(lists.SortedUnique(points), func(point string) bool { return point == "" || point == "/" }), nil
}

// MissingMounts returns the mount points on which nothing is mounted. Looking at them triggers an automounter.
func (e *Effects) MissingMounts(ctx context.Context, node string, points []string) (missing []string, err error) {
	report, err := e.inspect(ctx, node, points)
	for _, p := range report.Paths {
		if p.Mount != p.Path {
			missing = append(missing, p.Path)
		}
	}
	return missing, err
}

// inspect returns what a host has at the paths, or an error unless it has answered for all of them.
func (e *Effects) inspect(ctx context.Context, node string, paths []string) (host.PathReport, error) {
	if len(paths) == 0 {
		return host.PathReport{}, nil
	}
	machine, err := e.Reach.Host(node)
	if err != nil {
		return host.PathReport{}, err
	}
	report := machine.InspectPaths(ctx, paths)
	if at := slices.IndexFunc(report.Paths, func(p state.LocalPath) bool { return p.Kind == "" }); at >= 0 {
		return host.PathReport{}, fmt.Errorf("%s does not answer for the path %s", node, paths[at])
	}
	return report, nil
}

// CheckVerifyCommand checks a command in the directory and the environment in which Verify would run it.
func (e *Effects) CheckVerifyCommand(ctx context.Context, command string) (problem string, err error) {
	var lines []string
	check := ports.Operation{Command: host.CommandCheck(command)}
	err = e.Recoveries.RunCheck(ctx, check, func(line string) { lines = append(lines, line) })
	if err != nil && len(lines) > 0 {
		return strings.Join(lines, " "), nil
	}
	return "", err
}

// CheckInstallCommand returns why an installation could not start a command on the host, or "".
func (e *Effects) CheckInstallCommand(ctx context.Context, r ports.Restart, command string) (problem string, err error) {
	err = e.change(r, func(m host.Machine, restart host.Restart) (err error) {
		problem, err = m.CheckInstallCommand(ctx, restart, command)
		return err
	})
	return problem, err
}

// Prepare runs a preparation in a systemd unit, and waits for its end.
func (e *Effects) Prepare(ctx context.Context, r ports.Restart, p ports.Preparation) (status state.RestartStatus, err error) {
	err = e.change(r, func(m host.Machine, restart host.Restart) (err error) {
		status, err = m.PrepareInstall(ctx, restart, host.InstallPreparation(p))
		return err
	})
	return status, err
}

// Reboot starts a reboot, unless the host no longer has the given boot ID.
func (e *Effects) Reboot(ctx context.Context, r ports.Restart, bootID string) error {
	return e.change(r, func(m host.Machine, restart host.Restart) error { return m.Reboot(ctx, restart, bootID) })
}

// BeginInstall starts an installation in a systemd unit, unless one is running.
func (e *Effects) BeginInstall(ctx context.Context, r ports.Restart, i ports.Installation) error {
	return e.change(r, func(m host.Machine, restart host.Restart) error {
		return m.BeginInstall(ctx, restart, host.Installation(i))
	})
}

// FinishRestart starts the containers and units that the restart has stopped.
func (e *Effects) FinishRestart(ctx context.Context, r ports.Restart) error {
	return e.change(r, func(m host.Machine, restart host.Restart) error { return m.FinishRestart(ctx, restart) })
}

// refusals are the errors of a host that has answered, and that asking again does not resolve.
var refusals = []error{host.ErrGuard, host.ErrToken, host.ErrHeld, host.ErrIncomplete, host.ErrNoRoom}

func (e *Effects) change(r ports.Restart, change func(host.Machine, host.Restart) error) error {
	restart := host.Restart{
		Guard:   host.Guard{Cluster: r.Cluster, Token: r.Token, MachineID: r.Host.MachineID},
		Service: r.Host.Service.Name(), Socket: r.Host.Service.Socket, Confirm: r.Confirm,
	}
	err := e.Reach.OnHost(r.Host.Name, func(m host.Machine) error { return change(m, restart) })
	if reach.MatchesAnyError(err, refusals) {
		return errors.Join(err, ports.ErrRefused)
	}
	return err
}

// RestartStatus returns the host's boot ID, and how far its last installation has come.
func (e *Effects) RestartStatus(ctx context.Context, node string) (status state.RestartStatus, err error) {
	err = e.Reach.OnHost(node, func(m host.Machine) (err error) {
		status, err = m.RestartStatus(ctx)
		return err
	})
	return status, err
}

// EngineInfo returns what a node's Docker engine reports about itself.
func (e *Effects) EngineInfo(ctx context.Context, node string) (state.Engine, error) {
	return reach.QueryEngine(ctx, e.Reach, node, reach.EngineCallTimeout, (*engine.Client).Info)
}

// Verify runs a command of maintenance.verify, in the same way as one of recovery.verify.
func (e *Effects) Verify(ctx context.Context, cluster, node, command string, line func(string)) error {
	return e.Recoveries.RunCheck(ctx, ports.Operation{Cluster: cluster, Node: node, Command: command}, line)
}
