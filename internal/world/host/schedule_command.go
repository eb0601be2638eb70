package host

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/world/host/scripts"
	"github.com/requeen/requeen/internal/world/host/ssh"
	"github.com/requeen/requeen/internal/world/host/systemd"
)

// ScheduleCommand describes a requeen command to run in the same environment as an installed schedule's runs.
type ScheduleCommand struct {
	// ClusterLabel and BackupLabel are the labels of the schedule's cluster and backup blocks.
	ClusterLabel, BackupLabel string
	// Args are the arguments after "requeen". The host adds -on, -given, -journal and -export, as for "backup run". The
	// arguments must contain no secret.
	Args    []string
	Timeout time.Duration

	subdirectory string // of the schedule's directory, if the command uses other files than the installed ones
}

// CommandResult holds the output and the exit status of a command.
type CommandResult struct {
	Stdout, Stderr string
	ExitStatus     int
}

// RunAsSchedule runs a command with the binary, configuration, environment and systemd confinement of an installed
// schedule. It does not touch the schedule's timer or the record of its last run. A non-zero exit status is returned in
// the result, not as an error.
func (h *Host) RunAsSchedule(ctx context.Context, c ScheduleCommand) (CommandResult, error) {
	if !scheduleLabel.MatchString(c.ClusterLabel) || !scheduleLabel.MatchString(c.BackupLabel) {
		return CommandResult{}, errors.New("host: the schedule has no block labels")
	}
	if slices.ContainsFunc(c.Args, func(word string) bool { return strings.Contains(word, "\n") }) {
		return CommandResult{}, errors.New("host: the schedule's command has a line break")
	}
	seconds := max(int(c.Timeout/time.Second), 1)
	args := []string{h.pool.stateDir(), systemd.ScheduleName(c.ClusterLabel, c.BackupLabel), c.subdirectory, strconv.Itoa(seconds)}
	out, err := h.Output(ctx, ssh.Command{Script: scripts.RunAsSchedule, Args: append(args, c.Args...), Root: true})
	if err != nil {
		return CommandResult{}, h.refused(err)
	}
	stdout, rest, _ := strings.Cut(out, "\x00")
	stderr, last, _ := strings.Cut(rest, "\x00")
	status, err := strconv.Atoi(strings.TrimSpace(last))
	if err != nil {
		return CommandResult{}, fmt.Errorf("%s did not report how the command ended: %w", h.Target().Name, err)
	}
	return CommandResult{Stdout: stdout, Stderr: stderr, ExitStatus: status}, nil
}
