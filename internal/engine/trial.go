package engine

import (
	"context"
	"errors"
	"io"

	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/mount"
	"github.com/docker/docker/pkg/stdcopy"

	"github.com/requeen/requeen/internal/state"
)

// TrialVolume is where the container of a Trial has its files.
const TrialVolume = "/requeen-drill"

const trialName = "requeen-drill-database"

// Trial is a command that runs on a copy of files, in a container without a network and without any of the
// host's files.
type Trial struct {
	Image, User string
	Command     []string
	Files       io.Reader // a tar archive, which is unpacked in TrialVolume
	Output      io.Writer
}

// RunTrial returns once the command has ended. Its container goes then, with the files; so does that of an
// earlier trial, which was interrupted before it began.
func (c *Client) RunTrial(ctx context.Context, t Trial) error {
	return c.do(ctx, "start a database in a drill", func(ctx context.Context) (err error) {
		if err := c.removeHolder(ctx, trialName); err != nil {
			return err
		}
		config := &container.Config{Image: t.Image, Entrypoint: t.Command, User: t.User, WorkingDir: "/", AttachStdout: true, AttachStderr: true,
			Labels: map[string]string{state.HolderLabel: "a drill", state.BackupLabel: "false"}, Healthcheck: &container.HealthConfig{Test: []string{"NONE"}}}
		host := &container.HostConfig{AutoRemove: true, NetworkMode: "none", SecurityOpt: []string{"no-new-privileges"}, OomScoreAdj: 900,
			Mounts: []mount.Mount{{Type: mount.TypeVolume, Target: TrialVolume}}, LogConfig: container.LogConfig{Type: "none"}}
		made, err := c.api.ContainerCreate(ctx, config, host, nil, nil, trialName)
		if err != nil {
			return err
		}
		defer func() { err = errors.Join(err, c.removeHolder(context.WithoutCancel(ctx), trialName)) }()
		if err := c.api.CopyToContainer(ctx, made.ID, TrialVolume, t.Files, container.CopyToContainerOptions{}); err != nil {
			return err
		}
		attached, err := c.api.ContainerAttach(ctx, made.ID, container.AttachOptions{Stream: true, Stdout: true, Stderr: true})
		if err != nil {
			return err
		}
		defer attached.Close()
		defer context.AfterFunc(ctx, attached.Close)()
		if err := c.api.ContainerStart(ctx, made.ID, container.StartOptions{}); err != nil {
			return err
		}
		_, err = stdcopy.StdCopy(t.Output, t.Output, attached.Reader)
		return err
	})
}
