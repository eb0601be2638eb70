package host

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/host/scripts"
	"github.com/requeen/requeen/internal/world/host/ssh"
)

// Restarter reboots a host, and installs Docker on it.
type Restarter interface {
	NeedsReboot(ctx context.Context) (bool, error)
	CheckInstallCommand(ctx context.Context, r Restart, command string) (problem string, err error)
	PrepareInstall(ctx context.Context, r Restart, p InstallPreparation) (state.RestartStatus, error)
	Reboot(ctx context.Context, r Restart, bootID string) error
	BeginInstall(ctx context.Context, r Restart, i Installation) error
	FinishRestart(ctx context.Context, r Restart) error
	RestartStatus(ctx context.Context) (state.RestartStatus, error)
}

// Restart holds what a host checks before a reboot or an installation, and the systemd units of its engine.
type Restart struct {
	Guard
	Service, Socket string
	// Confirm is called right before the host stops anything, and returns an error if the run has lost its locks.
	Confirm func(context.Context) error
}

// Installation is one attempt to install a Docker version with a shell command.
type Installation struct{ Attempt, Version, Command string }

// Reboot starts a reboot, unless the host no longer has the given boot ID. The connection may end before the reply.
func (h *Host) Reboot(ctx context.Context, r Restart, bootID string) error {
	return h.runRestartScript(ctx, r, scripts.Reboot, bootID)
}

// BeginInstall starts the installation in a transient systemd unit. It does nothing while such a unit is running, or if
// the same attempt was started before.
func (h *Host) BeginInstall(ctx context.Context, r Restart, i Installation) error {
	return h.runRestartScript(ctx, r, scripts.BeginInstall, i.Attempt, i.Version, i.Command, scripts.InstallUnit)
}

// FinishRestart starts the standalone containers and systemd units that were up before the reboot or installation,
// and removes the files of a successful installation.
func (h *Host) FinishRestart(ctx context.Context, r Restart) error {
	return h.runRestartScript(ctx, r, scripts.FinishRestart)
}

func (h *Host) runRestartScript(ctx context.Context, r Restart, script string, args ...string) error {
	if err := errors.Join(r.validate(), checkUnits(r.Service, r.Socket)); err != nil {
		return err
	}
	defer h.clearProbeCache()
	common := []string{h.pool.stateDir(), r.MachineID, r.Cluster, strconv.FormatUint(r.Token, 10), r.Service, r.Socket}
	ready := newConfirmation(ctx, r.Confirm)
	return ready.end(h.refused(h.Run(ctx, ssh.Command{
		Script: h.asksEngine() + script, Args: append(common, args...), Stdin: ready, Stdout: ready.asked, Root: true,
	})))
}

// RestartStatus returns the host's boot ID, and how far its last installation has come.
func (h *Host) RestartStatus(ctx context.Context) (state.RestartStatus, error) {
	args := []string{h.pool.stateDir() + "/maintenance/install", "requeen-install.service"}
	out, err := h.Output(ctx, ssh.Command{Script: scripts.PrintRestartStatus, Args: args, Root: true})
	if err != nil {
		return state.RestartStatus{}, err
	}
	status, _, err := parseRestartStatus(out)
	return status, err
}

// parseRestartStatus returns the status of an installation or a preparation, and the last lines of its output.
func parseRestartStatus(out string) (status state.RestartStatus, output []string, err error) {
	values := map[string]string{}
	for line := range strings.Lines(out) {
		key, value, _ := strings.Cut(strings.TrimSuffix(line, "\n"), "=")
		if values[key] = value; key == "log" && strings.TrimSpace(value) != "" {
			output = append(output, strings.Join(strings.FieldsFunc(value, func(r rune) bool { return r <= ' ' }), " "))
		}
	}
	if _, isComplete := values["end"]; !isComplete || values["boot_id"] == "" {
		return status, nil, errors.New("the host's answer is incomplete")
	}
	status = state.RestartStatus{BootID: values["boot_id"], Attempt: values["attempt"], Version: values["version"]}
	switch exit := values["exit"]; {
	case values["running"] != "":
		status.Install = state.InstallRunning
	case status.Attempt == "":
	case exit == "0":
		status.Install = state.InstallSucceeded
	case exit == "":
		status.Install, status.Output = state.InstallFailed, "It was killed."
	default:
		status.Install, status.Output = state.InstallFailed, fmt.Sprintf("Its exit status is %s.", exit)
	}
	if status.Install == state.InstallFailed && len(output) > 0 {
		status.Output += " Its last lines:\n" + strings.Join(output, "\n") + "\n"
	}
	return status, output, nil
}
