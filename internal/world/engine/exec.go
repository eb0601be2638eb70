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

// Exec is a program that runs in a container.
type Exec struct {
	Container      string
	User           string // "" is the container's own
	Args, Env      []string
	Stdout, Stderr io.Writer
	// Stdin is its input, nil for none. It is an error if the program ends before that was sent.
	Stdin io.Reader
	// KeepsStdin keeps its standard input open and silent for as long as somebody waits for its end.
	KeepsStdin bool
	// IsStreamed makes sure that a slow reader gets all of its output. That needs sh in the image.
	IsStreamed bool
}

// streamedScript ends only once the mark after the program's output has been read, as trialScript does.
// When memory runs out, the kernel kills the program before the container's server.
const streamedScript = `({ echo 1000 >/proc/self/oom_score_adj; } 2>/dev/null; exec "$@") %s; status=$?; printf '%%s%%03d' "$0" $status; read -r _; exit $status`

// Exec runs a program in a container, and returns its exit status.
func (c *Client) Exec(ctx context.Context, e Exec) (status int, err error) {
	return call(ctx, c, "run a command in a container", func(ctx context.Context) (int, error) { return c.exec(ctx, e) })
}

func (c *Client) exec(ctx context.Context, e Exec) (status int, err error) {
	marked := &trialOutput{to: e.Stdout, mark: "requeen-" + rand.Text()}
	if e.IsStreamed {
		input := "</dev/null"
		if e.KeepsStdin {
			input = ""
		}
		e.Args, e.Stdout, e.KeepsStdin = append([]string{"sh", "-c", fmt.Sprintf(streamedScript, input), marked.mark}, e.Args...), marked, true
	}
	made, err := c.api.ContainerExecCreate(ctx, e.Container, container.ExecOptions{Cmd: e.Args, Env: e.Env, User: e.User,
		AttachStdin: e.KeepsStdin || e.Stdin != nil, AttachStdout: true, AttachStderr: true})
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
	marked.ended = func() { _, _ = io.WriteString(attached.Conn, "\n") }
	fed := make(chan error, 1)
	go func() { fed <- feed(attached, e.Stdin) }()
	if _, err := stdcopy.StdCopy(e.Stdout, e.Stderr, attached.Reader); err != nil {
		return 0, errors.Join(ctx.Err(), err)
	}
	ended, err := c.api.ContainerExecInspect(ctx, made.ID)
	if err == nil && ended.Running {
		err = errors.New("its output ended, and it runs on")
	}
	if err != nil || ended.ExitCode != 0 {
		return ended.ExitCode, err
	}
	if e.IsStreamed && marked.status == "" {
		return 0, errors.New("the end of its output was lost")
	}
	select {
	case err = <-fed:
	case <-time.After(feedPatience):
		err = errInputUnread
	}
	return 0, err
}

// feedPatience is how long the sending of an input may take to end after its program has.
const feedPatience = 10 * time.Second

var errInputUnread = errors.New("it ended before it had read all of its input")

// feed sends an input and its end.
func feed(to types.HijackedResponse, input io.Reader) error {
	if input == nil {
		return nil
	}
	if _, err := io.Copy(to.Conn, input); err != nil {
		_ = to.CloseWrite()
		return errors.Join(errInputUnread, err)
	}
	_ = to.CloseWrite() // a program may end as soon as it has the last byte
	return nil
}

// Started is how a container was started. Args and Env may hold passwords.
type Started struct {
	User
	Image        string // its ID
	Command, Env []string
	PID          int // on the host
}

// Started inspects a container.
func (c *Client) Started(ctx context.Context, id string) (Started, error) {
	found, err := call(ctx, c, "inspect a container", func(ctx context.Context) (container.InspectResponse, error) { return c.api.ContainerInspect(ctx, id) })
	if err != nil || found.Config == nil || found.State == nil {
		return Started{}, err
	}
	return Started{User: User{Name: found.Name[1:], Service: found.Config.Labels[labelServiceName]}, Image: found.Image, Command: append([]string{found.Path}, found.Args...), Env: found.Config.Env, PID: found.State.Pid}, nil
}
