package engine

import (
	"archive/tar"
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"
	"time"

	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/filters"
	"github.com/docker/docker/api/types/mount"
	"github.com/docker/docker/pkg/stdcopy"

	"github.com/requeen/requeen/internal/state"
)

// IsolatedCommandFilesPath is the directory in which the temporary container of a drill's command receives its files.
const IsolatedCommandFilesPath = "/requeen-drill"

// isolatedCommandHolderLabelValue is the value of state.HolderLabel on the container that runs a drill's isolated command.
const isolatedCommandHolderLabelValue = "a drill"

// isolatedCommandEntrypointScript is the entrypoint of the container that runs a drill's isolated command. It exits when its
// standard input is closed, so that no container outlives requeen, and it starts the command after reading one line. It
// appends $0 and the exit status to the command's output, because Docker drops the output that a slow reader has not
// consumed when a container exits, and nothing else would reveal that loss.
const isolatedCommandEntrypointScript = `read -r _ || exit; { "$@"; printf '%s%03d' "$0" $?; } </dev/null & read -r _`

// ErrNoShell is returned by RunIsolatedCommand if the image has no sh.
var ErrNoShell = errors.New("its image has no shell")

// IsolatedCommand is a command that runs on a copy of some files, in a temporary container without a network and without access
// to the host's files. Drills use it to start a database from a backup.
type IsolatedCommand struct {
	Image string
	// UIDAndGID has the form UID:GID.
	UIDAndGID string
	Command   []string
	// FilesArchive is a tar archive, which is unpacked in IsolatedCommandFilesPath.
	FilesArchive   io.Reader
	Stdout, Stderr io.Writer
}

// RunIsolatedCommand runs a command in a new, isolated container, and returns the command's exit status after all its output has
// been written. By then the container and its files have been removed.
func (c *Client) RunIsolatedCommand(ctx context.Context, t IsolatedCommand) (int, error) {
	status, err := call(ctx, c, "start a database from a backup", func(ctx context.Context) (_ int, err error) {
		c.removeUnstartedDrillContainers(ctx)
		name := "requeen-drill-" + strings.ToLower(rand.Text())
		defer func() {
			ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 2*time.Minute)
			defer cancel()
			err = errors.Join(err, c.removeHolderContainer(ctx, name))
		}()
		return c.runIsolatedCommand(ctx, name, t)
	})
	if err != nil && strings.Contains(err.Error(), `"sh": executable file not found`) {
		err = ErrNoShell
	}
	return status, err
}

func (c *Client) runIsolatedCommand(ctx context.Context, name string, t IsolatedCommand) (int, error) {
	config := &container.Config{
		Image:      t.Image,
		Entrypoint: append([]string{"sh", "-c", isolatedCommandEntrypointScript, name}, t.Command...),
		User:       t.UIDAndGID, WorkingDir: "/",
		OpenStdin: true, StdinOnce: true, AttachStdin: true, AttachStdout: true, AttachStderr: true,
		StopSignal:  "SIGKILL",
		Labels:      map[string]string{state.HolderLabel: isolatedCommandHolderLabelValue, state.BackupOptOutLabel: "false"},
		Healthcheck: &container.HealthConfig{Test: []string{"NONE"}},
	}
	host := &container.HostConfig{
		AutoRemove: true, NetworkMode: "none", SecurityOpt: []string{"no-new-privileges"}, OomScoreAdj: 900,
		Mounts:    []mount.Mount{{Type: mount.TypeVolume, Target: IsolatedCommandFilesPath}},
		LogConfig: container.LogConfig{Type: "none"},
	}
	// The creation can't be cancelled, because Docker would finish it unnoticed and leave the container behind.
	createCtx, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Minute)
	defer cancel()
	if _, err := c.api.ContainerCreate(createCtx, config, host, nil, nil, name); err != nil {
		return 0, err
	}
	attachOptions := container.AttachOptions{Stream: true, Stdin: true, Stdout: true, Stderr: true}
	attached, err := c.api.ContainerAttach(ctx, name, attachOptions)
	if err != nil {
		return 0, err
	}
	defer attached.Close()
	defer context.AfterFunc(ctx, attached.Close)()
	if err := c.api.ContainerStart(ctx, name, container.StartOptions{}); err != nil {
		return 0, err
	}
	if err := c.api.CopyToContainer(ctx, name, "/", passwdArchive(t.UIDAndGID), container.CopyToContainerOptions{}); err != nil {
		return 0, err
	}
	var copyOptions container.CopyToContainerOptions
	if err := c.api.CopyToContainer(ctx, name, IsolatedCommandFilesPath, t.FilesArchive, copyOptions); err != nil {
		return 0, err
	}
	if _, err := io.WriteString(attached.Conn, "\n"); err != nil {
		return 0, err
	}
	out := endMarkerStrippingWriter{
		destination: t.Stdout, endMarker: name,
		onEndMarker: func() { _, _ = io.WriteString(attached.Conn, "\n") },
	}
	_, err = stdcopy.StdCopy(&out, t.Stderr, attached.Reader)
	if out.exitStatus == "" {
		return 0, cmp.Or(ctx.Err(), err, errors.New("its container has ended too early"))
	}
	return strconv.Atoi(out.exitStatus)
}

// passwdArchive returns a tar archive with an /etc/passwd that has an entry for user (UID:GID). A service may run as a
// user that its image does not define, and PostgreSQL's programs look up that user's name.
func passwdArchive(user string) io.Reader {
	var archive bytes.Buffer
	text := fmt.Sprintf("root:x:0:0::/:/bin/sh\nrequeen:x:%s::/:/bin/sh\n", user)
	w := tar.NewWriter(&archive)
	_ = w.WriteHeader(&tar.Header{Name: "etc/passwd", Mode: 0o644, Size: int64(len(text))})
	_, _ = io.WriteString(w, text)
	_ = w.Close()
	return &archive
}

// removeUnstartedDrillContainers removes the containers of drill commands that are over an hour old and were never
// started, which happens if requeen is killed between creating and starting one.
func (c *Client) removeUnstartedDrillContainers(ctx context.Context) {
	unstarted := filters.NewArgs(
		filters.Arg("label", state.HolderLabel+"="+isolatedCommandHolderLabelValue),
		filters.Arg("status", "created"),
	)
	list, _ := c.api.ContainerList(ctx, container.ListOptions{All: true, Filters: unstarted})
	for _, s := range list {
		if time.Since(time.Unix(s.Created, 0)) > time.Hour {
			_ = c.removeHolderContainer(ctx, s.ID)
		}
	}
}

// endMarkerStrippingWriter is a writer that forwards a command's output, and strips the end marker and the three-digit exit
// status that isolatedCommandEntrypointScript or completeOutputExecScript appends.
type endMarkerStrippingWriter struct {
	destination  io.Writer
	endMarker    string
	onEndMarker  func()
	bufferedTail []byte // bufferedTail holds the last bytes, which may turn out to be the marker and the status.
	exitStatus   string // exitStatus is "" until the marker has been seen.
}

// Write forwards p, except for the last bytes, which may be the end marker. It always consumes all of p unless
// forwarding fails.
func (o *endMarkerStrippingWriter) Write(p []byte) (int, error) {
	o.bufferedTail = append(o.bufferedTail, p...)
	free := len(o.bufferedTail) - len(o.endMarker) - len("000")
	if free < 0 {
		return len(p), nil
	}
	if _, err := o.destination.Write(o.bufferedTail[:free]); err != nil {
		return 0, err
	}
	o.bufferedTail = append(o.bufferedTail[:0], o.bufferedTail[free:]...)
	if status, isEnd := strings.CutPrefix(string(o.bufferedTail), o.endMarker); isEnd {
		o.exitStatus = status
		o.onEndMarker()
	}
	return len(p), nil
}
