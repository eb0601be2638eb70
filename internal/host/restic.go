package host

import (
	"context"
	"errors"
	"io"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/host/scripts"
	"github.com/requeen/requeen/internal/host/ssh"
)

// ResticLink leads a host's restic to its repository, for one run of it.
type ResticLink struct {
	Password string // and behind it the settings of a storage that restic is to reach by itself
	Conn     io.ReadWriter
}

// attach connects the standard input and output of a command that calls restic_session.
func (l ResticLink) attach(c ssh.Command) ssh.Command {
	c.Stdin, c.Stdout = io.MultiReader(strings.NewReader(l.Password+"\n"), l.Conn), l.Conn
	return c
}

// ResticPassword returns the password that the host keeps under a name. Where it has none, it keeps fresh, which may be "".
func (h *Host) ResticPassword(ctx context.Context, machineID, name, fresh string) (string, error) {
	if name == "" || strings.ContainsAny(name, "/\x00\n") {
		return "", errors.New("host: " + name + " is no name of a password")
	}
	out, err := h.Output(ctx, ssh.Command{Script: scripts.ResticPassword, Args: []string{machineID, h.pool.stateDir(), name},
		Stdin: strings.NewReader(fresh + "\n"), Root: true})
	return strings.TrimSpace(out), h.refused(err)
}

// ResticBackup is a reading of a source by the host's restic.
type ResticBackup struct {
	DataSource
	MachineID  string
	Parent     string // the snapshot from which restic takes unchanged files, or ""
	Comparison Comparison
	Lines      func(line string) bool // takes the lines of restic's JSON
}

// ResticRead is what a host reports of a source that its restic has read.
type ResticRead struct {
	File  bool     // as of a DataStream
	Apart []string // likewise
	// Incomplete reports that restic has made a snapshot without some files. Its JSON says which, and why.
	Incomplete bool
}

const resticIncomplete = 3

// BackUp adds a snapshot of a source to the repository behind link.
func (h *Host) BackUp(ctx context.Context, b ResticBackup, link ResticLink) (ResticRead, error) {
	args, err := b.args(b.MachineID)
	if err != nil {
		return ResticRead{}, err
	}
	program, err := h.Restic(ctx)
	if err != nil {
		return ResticRead{}, err
	}
	args = slices.Concat([]string{program, h.pool.stateDir(), h.Target().Name, b.Parent}, b.Comparison.args(), args)
	s, err := h.Start(ctx, link.attach(ssh.Command{Script: scripts.DataRestic, Args: args, Lines: b.Lines, Root: true}))
	if err != nil {
		return ResticRead{}, err
	}
	err = s.Wait()
	var said DataStream
	said.told(s.Stderr())
	read := ResticRead{File: said.file, Apart: said.apart}
	if exit := new(ssh.ExitError); errors.As(err, &exit) && exit.Status == resticIncomplete {
		read.Incomplete, err = true, nil
	}
	return read, h.refused(err)
}

// ResticSnapshot is a snapshot of a directory or a file that is to be restored.
type ResticSnapshot struct {
	ID string
	// Serve calls run with a link to the snapshot's repository.
	Serve func(ctx context.Context, run func(context.Context, ResticLink) error) error
}

func (h *Host) restoreSnapshot(ctx context.Context, r DataRestore, attempt string) error {
	program, err := h.Restic(ctx)
	if err != nil {
		return err
	}
	return r.Snapshot.Serve(ctx, func(ctx context.Context, link ResticLink) error {
		return h.refused(h.Run(ctx, link.attach(h.restoreCommand(r, "unpack", attempt, program, r.Snapshot.ID))))
	})
}
