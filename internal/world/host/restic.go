package host

import (
	"context"
	"errors"
	"io"
	"strconv"
	"strings"

	"github.com/requeen/requeen/internal/world/host/scripts"
	"github.com/requeen/requeen/internal/world/host/ssh"
)

// ResticLink leads a host's restic to its repository, for one run of it.
type ResticLink struct {
	Password    string // and behind it the settings of a storage that restic is to reach by itself
	Conn        io.ReadWriter
	Connections int // the most requests at a time, 0 for restic's default
}

// attach connects the standard input and output of a command that calls restic_session.
func (l ResticLink) attach(c ssh.Command) ssh.Command {
	c.Stdin, c.Stdout = io.MultiReader(strings.NewReader(l.Password+"\n"), l.Conn), l.Conn
	if l.Connections > 0 {
		c.Script = "restic_connections=" + strconv.Itoa(l.Connections) + "\n" + c.Script
	}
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

// ResticBackup is a run of the host's restic on what the helper has laid out.
type ResticBackup struct {
	MachineID string
	From      string                 // the helper's directory
	Parent    string                 // the snapshot from which restic takes unchanged files, or ""
	Lines     func(line string) bool // takes the lines of restic's JSON
}

const resticIncomplete = 3

// BackUp adds a snapshot to the repository behind link. isIncomplete reports that it lacks files, which restic's JSON names.
func (h *Host) BackUp(ctx context.Context, b ResticBackup, link ResticLink) (isIncomplete bool, _ error) {
	program, err := h.Restic(ctx)
	if err != nil {
		return false, err
	}
	args := []string{b.MachineID, program, h.pool.stateDir(), h.Target().Name, b.Parent, b.From}
	err = h.Run(ctx, link.attach(ssh.Command{Script: scripts.DataRestic, Args: args, Lines: b.Lines, Root: true}))
	if exit := new(ssh.ExitError); errors.As(err, &exit) && exit.Status == resticIncomplete {
		return true, nil
	}
	return false, h.refused(err)
}

// RunReadHelper runs "host-helper read" until its input ends.
func (h *Host) RunReadHelper(ctx context.Context, machineID, helper string, stdin io.Reader, stdout io.Writer) error {
	return h.refused(h.Run(ctx, ssh.Command{Script: scripts.DataHelper, Args: []string{machineID, h.pool.stateDir(), helper}, Stdin: stdin, Stdout: stdout, Root: true}))
}

// ResticSnapshot is a snapshot of a directory or a file that is to be restored.
type ResticSnapshot struct {
	ID     string
	Folder string // at its top that holds the data, "" where the top does
	// Serve calls run with a link to the snapshot's repository.
	Serve func(ctx context.Context, run func(context.Context, ResticLink) error) error
	Tree  *Tree // may be nil
}

// restoreSnapshot unpacks one folder as the data of a place, or several folders as they are.
func (h *Host) restoreSnapshot(ctx context.Context, r DataRestore, attempt, folder, folders string) error {
	program, err := h.Restic(ctx)
	if err != nil {
		return err
	}
	r.helper = h.presentHelper(ctx)
	return r.Snapshot.Serve(ctx, func(ctx context.Context, link ResticLink) error {
		c := link.attach(h.restoreCommand(r, "unpack", attempt, program, r.Snapshot.ID, folder, folders))
		c.IsBulk = true
		return h.refused(h.Run(ctx, c))
	})
}
