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

// ScheduleCommand is a command of requeen that is to run as a schedule would run it.
type ScheduleCommand struct {
	Cluster, Backup string // the labels of the blocks
	// Args are the words after "requeen". The host adds -on, -given, -journal and -export, as for
	// "backup run". They hold no secret.
	Args    []string
	Timeout time.Duration
}

// CommandResult is what a command wrote, and its exit status.
type CommandResult struct {
	Stdout, Stderr string
	Status         int
}

// RunAsSchedule runs a command with the program, configuration, environment and confinement of an installed
// schedule. The timer and the record of the last run stay as they are. A command that fails is no error.
func (h *Host) RunAsSchedule(ctx context.Context, c ScheduleCommand) (CommandResult, error) {
	if !scheduleLabel.MatchString(c.Cluster) || !scheduleLabel.MatchString(c.Backup) {
		return CommandResult{}, errors.New("host: a schedule without the labels of its blocks")
	}
	if slices.ContainsFunc(c.Args, func(word string) bool { return strings.Contains(word, "\n") }) {
		return CommandResult{}, errors.New("host: a schedule's command with a line break")
	}
	args := []string{h.pool.stateDir(), systemd.ScheduleName(c.Cluster, c.Backup), strconv.Itoa(max(int(c.Timeout/time.Second), 1))}
	out, err := h.Output(ctx, ssh.Command{Script: scripts.ScheduleTwin, Args: append(args, c.Args...), Root: true})
	if err != nil {
		return CommandResult{}, h.refused(err)
	}
	stdout, rest, _ := strings.Cut(out, "\x00")
	stderr, last, _ := strings.Cut(rest, "\x00")
	status, err := strconv.Atoi(strings.TrimSpace(last))
	if err != nil {
		return CommandResult{}, fmt.Errorf("%s did not report how the command ended: %w", h.Target().Name, err)
	}
	return CommandResult{Stdout: stdout, Stderr: stderr, Status: status}, nil
}
