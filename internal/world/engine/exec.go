package engine

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/docker/docker/api/types"
	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/pkg/stdcopy"
)

// ExecRequest describes a command to run in an existing container, as with `docker exec`.
type ExecRequest struct {
	Container string
	// User runs the command; "" selects the container's own user.
	User           string
	Args, Env      []string
	Stdout, Stderr io.Writer
	// Stdin is the command's input, or nil for none. It is an error if the command exits before all input was sent.
	Stdin io.Reader
	// KeepsStdinOpen keeps the command's standard input open, without sending data, for as long as the caller waits for the
	// command.
	KeepsStdinOpen bool
	// GuaranteesCompleteOutput guarantees that a slow reader receives all of the command's output. This requires sh in the image.
	GuaranteesCompleteOutput bool
}

// completeOutputExecScript runs a command, prints an end marker and the exit status, and exits only after the reader has
// acknowledged the marker, so that Docker drops no output. It also makes the kernel kill the command before the
// container's server if memory runs out.
const completeOutputExecScript = `({ echo 1000 >/proc/self/oom_score_adj; } 2>/dev/null; exec "$@") %s; ` +
	`status=$?; printf '%%s%%03d' "$0" $status; read -r _; exit $status`

// Exec runs a command in a container, waits for it and returns its exit status.
func (c *Client) Exec(ctx context.Context, e ExecRequest) (status int, err error) {
	return call(ctx, c, "run a command in a container", func(ctx context.Context) (int, error) {
		return c.exec(ctx, e)
	})
}

func (c *Client) exec(ctx context.Context, e ExecRequest) (status int, err error) {
	marked := &endMarkerStrippingWriter{destination: e.Stdout, endMarker: "requeen-" + rand.Text()}
	if e.GuaranteesCompleteOutput {
		input := "</dev/null"
		if e.KeepsStdinOpen {
			input = ""
		}
		e.Args = append([]string{"sh", "-c", fmt.Sprintf(completeOutputExecScript, input), marked.endMarker}, e.Args...)
		e.Stdout = marked
		e.KeepsStdinOpen = true
	}
	made, err := c.api.ContainerExecCreate(ctx, e.Container, container.ExecOptions{Cmd: e.Args, Env: e.Env, User: e.User,
		AttachStdin: e.KeepsStdinOpen || e.Stdin != nil, AttachStdout: true, AttachStderr: true})
	if err != nil {
		return 0, err
	}
	attached, err := c.api.ContainerExecAttach(ctx, made.ID, container.ExecAttachOptions{})
	if err != nil {
		return 0, err
	}
	defer attached.Close()
	stop := context.AfterFunc(ctx, attached.Close)
	defer stop()
	marked.onEndMarker = func() { _, _ = io.WriteString(attached.Conn, "\n") }
	fed := make(chan error, 1)
	go func() { fed <- sendStdin(attached, e.Stdin) }()
	if _, err := stdcopy.StdCopy(e.Stdout, e.Stderr, attached.Reader); err != nil {
		return 0, errors.Join(ctx.Err(), err)
	}
	ended, err := c.api.ContainerExecInspect(ctx, made.ID)
	if err == nil && ended.Running {
		err = errors.New("its output ended, but it is still running")
	}
	if err != nil || ended.ExitCode != 0 {
		return ended.ExitCode, err
	}
	if e.GuaranteesCompleteOutput && marked.exitStatus == "" {
		return 0, errors.New("the end of its output was lost")
	}
	select {
	case err = <-fed:
	case <-time.After(stdinCompletionTimeout):
		err = errInputUnread
	}
	return 0, err
}

// stdinCompletionTimeout is how long Exec waits, after a command has exited, for the sending of its input to finish.
const stdinCompletionTimeout = 10 * time.Second

var errInputUnread = errors.New("it ended before it had read all of its input")

// sendStdin sends input to the standard input of an attached command, and then closes that stream. It does nothing if
// input is nil.
func sendStdin(to types.HijackedResponse, input io.Reader) error {
	if input == nil {
		return nil
	}
	if _, err := io.Copy(to.Conn, input); err != nil {
		_ = to.CloseWrite()
		return errors.Join(errInputUnread, err)
	}
	_ = to.CloseWrite() // The error is ignored, because a command may exit as soon as it has read the last byte.
	return nil
}

// ContainerLaunchInfo describes how a container was started. Command and Env may hold passwords.
type ContainerLaunchInfo struct {
	User
	ImageID      string // ImageID is the image's ID.
	Command, Env []string
	HostPID      int // HostPID is the main process's ID on the host.
}

// InspectLaunchInfo returns the name, image, command, environment and process ID of a container.
func (c *Client) InspectLaunchInfo(ctx context.Context, id string) (ContainerLaunchInfo, error) {
	found, err := call(ctx, c, "inspect a container", func(ctx context.Context) (container.InspectResponse, error) {
		return c.api.ContainerInspect(ctx, id)
	})
	if err != nil || found.Config == nil || found.State == nil {
		return ContainerLaunchInfo{}, err
	}
	return ContainerLaunchInfo{
		User:    User{Name: found.Name[1:], Service: found.Config.Labels[labelServiceName]},
		ImageID: found.Image,
		Command: append([]string{found.Path}, found.Args...),
		Env:     found.Config.Env,
		HostPID: found.State.Pid,
	}, nil
}
