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
	"path"
	"strconv"
	"strings"
	"time"

	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/filters"
	"github.com/docker/docker/api/types/mount"
	"github.com/docker/docker/pkg/stdcopy"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/keepalive"
)

// IsolatedCommandFilesPath is the directory in which the temporary container of a drill's command receives its files.
const IsolatedCommandFilesPath = "/requeen-drill"

// IsolatedCommandInputPath is the file in which a command finds its IsolatedCommand.Input.
const IsolatedCommandInputPath = "/requeen-input"

// isolatedCommandHolderLabelValue is the value of state.HolderLabel on the container that runs a drill's isolated command.
const isolatedCommandHolderLabelValue = "a drill"

// isolatedCommandEntrypointScript is the entrypoint of the container that runs a drill's isolated command. It exits when its
// standard input is closed, so that no container outlives requeen, and it starts the command after reading one line. It
// appends $0 and the exit status to the command's output, because Docker drops the output that a slow reader has not
// consumed when a container exits, and nothing else would reveal that loss.
const isolatedCommandEntrypointScript = `read -r _ || exit; { "$@"; printf '%s%03d' "$0" $?; } </dev/null & read -r _`

// watchedCommandEntrypointScript is isolatedCommandEntrypointScript for a command that can write to a service's data. It
// also exits after a minute or two without a heartbeat. If requeen's machine is lost, its connection stays open, and
// another run may start that service.
const watchedCommandEntrypointScript = `read -r _ || exit; { "$@"; printf '%s%03d' "$0" $?; } </dev/null &
beat=` + IsolatedCommandFilesPath + `/heartbeat
trap exit TERM
{ while sleep 60 && rm "$beat"; do :; done; kill $$; } >/dev/null 2>&1 &
while : >"$beat" && read -r line && [ -n "$line" ]; do :; done`

// heartbeatInterval is the time between the lines that keep watchedCommandEntrypointScript running.
const heartbeatInterval = 10 * time.Second

// ErrNoShell is returned by RunIsolatedCommand if the image has no sh.
var ErrNoShell = errors.New("its image has no shell")

// IsolatedCommand is a command that runs in a temporary container without a network. Drills use it to start a database
// on a copy of its files, and restores to replay the log of a restored database.
type IsolatedCommand struct {
	// Name, if set, is the container's name. A container that an interrupted command has left under it is removed first.
	Name  string
	Image string
	// UIDAndGID has the form UID:GID.
	UIDAndGID string
	Command   []string
	// Input, if set, is put into IsolatedCommandInputPath. Unlike Command, it may be large or secret.
	Input string
	// FilesArchive is a tar archive, which is unpacked in IsolatedCommandFilesPath. If it is nil, that directory is in
	// memory, and any user may write to it.
	FilesArchive io.Reader
	// Mounts are the only volumes and directories of the host that the command can reach. They exclude a
	// FilesArchive.
	Mounts []IsolatedMount
	// EmptyDirectories, if set, returns directories to create in the container for its user. It is called once the
	// FilesArchive has been read.
	EmptyDirectories func() []string
	Stdout, Stderr   io.Writer

	// hasNetwork puts the container on the default bridge, where it knows its host as sealTestHost.
	hasNetwork bool
}

// IsolatedMount is an existing volume or host directory that an IsolatedCommand can reach at Target.
type IsolatedMount struct {
	state.DataMount
	Target string
}

func (m IsolatedMount) dockerMount() mount.Mount {
	out := mount.Mount{Type: mount.TypeBind, Source: m.Source, Target: m.Target, ReadOnly: m.ReadOnly}
	if m.Type == state.MountVolume {
		out.Type, out.VolumeOptions = mount.TypeVolume, &mount.VolumeOptions{NoCopy: true}
	}
	return out
}

// RunIsolatedCommand runs a command in a new, isolated container, and returns the command's exit status after all its output has
// been written. By then the container and its files have been removed.
func (c *Client) RunIsolatedCommand(ctx context.Context, t IsolatedCommand) (int, error) {
	return c.runInNewContainer(ctx, "start a database from a backup", t)
}

// runInNewContainer is RunIsolatedCommand for any purpose, which its errors name.
func (c *Client) runInNewContainer(ctx context.Context, purpose string, t IsolatedCommand) (int, error) {
	status, err := call(ctx, c, purpose, func(ctx context.Context) (_ int, err error) {
		err = keepalive.Pipeline(ctx, func(ctx context.Context) error {
			c.removeUnstartedDrillContainers(ctx)
			return nil
		}, func(ctx context.Context) error {
			if t.Name == "" {
				return nil
			}
			return c.removeHolderContainer(ctx, t.Name)
		})
		if err != nil {
			return 0, err
		}
		name := cmp.Or(t.Name, "requeen-drill-"+strings.ToLower(rand.Text()))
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
	script := isolatedCommandEntrypointScript
	if len(t.Mounts) > 0 {
		script = watchedCommandEntrypointScript
	}
	config := &container.Config{
		Image:      t.Image,
		Entrypoint: append([]string{"sh", "-c", script, name}, t.Command...),
		User:       t.UIDAndGID, WorkingDir: "/",
		OpenStdin: true, StdinOnce: true, AttachStdin: true, AttachStdout: true, AttachStderr: true,
		StopSignal:  "SIGKILL",
		Labels:      map[string]string{state.HolderLabel: isolatedCommandHolderLabelValue, state.BackupOptOutLabel: "false"},
		Healthcheck: &container.HealthConfig{Test: []string{"NONE"}},
	}
	files := mount.Mount{Type: mount.TypeVolume, Target: IsolatedCommandFilesPath}
	if t.FilesArchive == nil {
		files.Type, files.TmpfsOptions = mount.TypeTmpfs, &mount.TmpfsOptions{Mode: 0o777}
	}
	host := &container.HostConfig{
		AutoRemove: true, NetworkMode: "none", SecurityOpt: []string{"no-new-privileges"}, OomScoreAdj: 900,
		Mounts:    append(lists.Map(t.Mounts, IsolatedMount.dockerMount), files),
		LogConfig: container.LogConfig{Type: "none"},
	}
	if t.hasNetwork {
		host.NetworkMode, host.ExtraHosts = "bridge", []string{sealTestHost + ":host-gateway"}
	}
	if len(t.Mounts) > 0 { // The files carry the SELinux labels of their services.
		host.SecurityOpt = append(host.SecurityOpt, "label=disable")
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
	if t.FilesArchive != nil {
		var copyOptions container.CopyToContainerOptions
		if err := c.api.CopyToContainer(ctx, name, IsolatedCommandFilesPath, t.FilesArchive, copyOptions); err != nil {
			return 0, err
		}
	}
	if err := c.api.CopyToContainer(ctx, name, "/", t.rootArchive(), container.CopyToContainerOptions{}); err != nil {
		return 0, err
	}
	if _, err := io.WriteString(attached.Conn, "\n"); err != nil {
		return 0, err
	}
	if len(t.Mounts) > 0 {
		beating, stop := context.WithCancel(ctx)
		defer stop()
		go sendHeartbeats(beating, attached.Conn)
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

func sendHeartbeats(ctx context.Context, to io.Writer) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-time.After(heartbeatInterval):
			_, _ = io.WriteString(to, "alive\n")
		}
	}
}

// rootArchive returns a tar archive with the Input, the EmptyDirectories, and an /etc/passwd that has an entry for the
// command's user. A service may run as a user that its image does not define, and PostgreSQL's programs look
// up that user's name.
func (t IsolatedCommand) rootArchive() io.Reader {
	var archive bytes.Buffer
	text := fmt.Sprintf("root:x:0:0::/:/bin/sh\nrequeen:x:%s::/:/bin/sh\n", t.UIDAndGID)
	w := tar.NewWriter(&archive)
	_ = w.WriteHeader(&tar.Header{Name: "etc/passwd", Mode: 0o644, Size: int64(len(text))})
	_, _ = io.WriteString(w, text)
	if t.Input != "" {
		_ = w.WriteHeader(&tar.Header{Name: path.Base(IsolatedCommandInputPath), Mode: 0o644, Size: int64(len(t.Input))})
		_, _ = io.WriteString(w, t.Input)
	}
	if t.EmptyDirectories != nil {
		header := tar.Header{Typeflag: tar.TypeDir, Mode: 0o700}
		_, _ = fmt.Sscanf(t.UIDAndGID, "%d:%d", &header.Uid, &header.Gid)
		for _, directory := range t.EmptyDirectories() {
			header.Name = "." + path.Join("/", directory) + "/"
			_ = w.WriteHeader(&header)
		}
	}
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
