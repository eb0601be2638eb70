package host

import (
	"context"
	"errors"
	"io"
	"strconv"
	"time"

	"github.com/requeen/requeen/internal/world/host/scripts"
	"github.com/requeen/requeen/internal/world/host/ssh"
)

// ErrPauseTimedOut means that the host has unpaused the containers because the pause reached its time limit.
var ErrPauseTimedOut = errors.New("the pause has reached its limit")

const pauseTimeoutExitStatus = 124

// WhilePaused calls work while the containers with the given IDs are paused. An error means that they were not paused
// the whole time, or that work was not called. The host unpauses them after limit, and as soon as this process ends.
func (h *Host) WhilePaused(
	ctx context.Context, machineID string, containers []string, limit time.Duration, work func(),
) error {
	if len(containers) == 0 {
		work()
		return nil
	}
	// Cancelling a command kills it, but this command has to unpause the containers first.
	session, kill := context.WithCancel(context.WithoutCancel(ctx))
	defer kill()
	input, held := io.Pipe()
	release := func() {
		_ = held.Close()
		time.AfterFunc(30*time.Second, kill)
	}
	defer context.AfterFunc(ctx, release)()
	paused := newWord("requeen-paused")
	args := append([]string{machineID, h.knownSocket(), strconv.Itoa(int(limit.Seconds()))}, containers...)
	s, err := h.Start(session, ssh.Command{
		Script: scripts.PauseContainers, Args: args, Stdin: input, Stdout: paused, Root: true,
	})
	if err != nil {
		return err
	}
	ended := make(chan error, 1)
	go func() { ended <- s.Wait() }() // Wait frees the SSH session slot, which work may be waiting for.
	select {
	case <-paused.heard:
		work()
	case <-s.Ended():
	}
	release()
	err = <-ended
	if exit := new(ssh.ExitError); errors.As(err, &exit) && exit.Status == pauseTimeoutExitStatus {
		return ErrPauseTimedOut
	}
	return errors.Join(h.refused(err), context.Cause(ctx))
}
