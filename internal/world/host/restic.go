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

// ResticConnection connects one run of restic on a host to its repository.
type ResticConnection struct {
	// PasswordAndStorageSettings is the repository's password. If restic is to reach the storage directly, the
	// storage's settings follow it.
	PasswordAndStorageSettings string
	// Conn carries restic's repository traffic over the command's standard input and output.
	Conn io.ReadWriter
	// MaxConcurrentRequests is the maximum number of concurrent requests, or 0 for restic's default.
	MaxConcurrentRequests int
}

// attachToCommand returns c with its standard input and output connected to the repository. The command's script must
// call the shell function restic_session.
func (l ResticConnection) attachToCommand(c ssh.Command) ssh.Command {
	c.Stdin = io.MultiReader(strings.NewReader(l.PasswordAndStorageSettings+"\n"), l.Conn)
	c.Stdout = l.Conn
	if l.MaxConcurrentRequests > 0 {
		c.Script = "restic_connections=" + strconv.Itoa(l.MaxConcurrentRequests) + "\n" + c.Script
	}
	return c
}

// EnsureResticPassword returns the restic password that the host stores under name. If the host has none, it stores and
// returns fresh. With an empty fresh, nothing is stored.
func (h *Host) EnsureResticPassword(ctx context.Context, machineID, name, fresh string) (string, error) {
	if name == "" || strings.ContainsAny(name, "/\x00\n") {
		return "", errors.New("host: " + name + " is not a valid password name")
	}
	out, err := h.Output(ctx, ssh.Command{
		Script: scripts.EnsureResticPassword, Args: []string{machineID, h.pool.stateDir(), name},
		Stdin: strings.NewReader(fresh + "\n"), Root: true,
	})
	return strings.TrimSpace(out), h.refused(err)
}

// ResticBackupRequest describes one run of restic backup on a host, over the files that the helper process has prepared.
type ResticBackupRequest struct {
	MachineID string
	// HelperWorkDir is the directory in which the helper process has prepared the files and restic's arguments.
	HelperWorkDir string
	// ParentSnapshotID is the ID of the snapshot from which restic takes unchanged files, or "" for none.
	ParentSnapshotID string
	// ConsumeOutputLine is called with each line of restic's JSON output, and reports whether it has consumed the line.
	ConsumeOutputLine func(line string) bool
}

// resticIncompleteExitStatus is restic's exit status for a snapshot that lacks files which could not be read.
const resticIncompleteExitStatus = 3

// RunResticBackup runs restic on the host, to add a snapshot to the repository that link connects to. isIncomplete means that
// the snapshot lacks files, which restic's JSON output names.
func (h *Host) RunResticBackup(ctx context.Context, b ResticBackupRequest, link ResticConnection) (isIncomplete bool, _ error) {
	program, err := h.EnsureRestic(ctx)
	if err != nil {
		return false, err
	}
	args := []string{
		b.MachineID, program, h.pool.stateDir(), h.Target().Name, b.ParentSnapshotID, b.HelperWorkDir, h.presentHelper(ctx),
	}
	command := ssh.Command{Script: scripts.ResticBackup, Args: args, Lines: b.ConsumeOutputLine, Root: true}
	err = h.Run(ctx, link.attachToCommand(command))
	if exit := new(ssh.ExitError); errors.As(err, &exit) && exit.Status == resticIncompleteExitStatus {
		return true, nil
	}
	return false, h.refused(err)
}

// RunReadHelper runs "host-helper read" on the host until stdin ends. helper is the path of the helper binary.
func (h *Host) RunReadHelper(ctx context.Context, machineID, helper string, stdin io.Reader, stdout io.Writer) error {
	return h.refused(h.Run(ctx, ssh.Command{
		Script: scripts.RunReadHelper, Args: []string{machineID, h.pool.stateDir(), helper},
		Stdin: stdin, Stdout: stdout, Root: true,
	}))
}

// ResticSnapshot identifies the restic snapshot from which a directory or a file is restored.
type ResticSnapshot struct {
	ID string
	// TopLevelDataFolder is the top-level folder of the snapshot that holds the data, or "" if the data is at the
	// snapshot's root.
	TopLevelDataFolder string
	// WithConnection opens a connection to the snapshot's repository, and calls run with it.
	WithConnection func(ctx context.Context, run func(context.Context, ResticConnection) error) error
	// Tree lists the snapshot's files, so that the host can fetch only those that it lacks. It may be nil.
	Tree *SnapshotTree
}

// unpackSnapshotNextToTarget runs restic on the host to unpack r.Snapshot next to the restore's target. It unpacks either the one
// folder as the target's data, or the space-separated folders under their own names.
func (h *Host) unpackSnapshotNextToTarget(ctx context.Context, r DataRestore, attempt, folder, folders string) error {
	program, err := h.EnsureRestic(ctx)
	if err != nil {
		return err
	}
	r.helper = h.presentHelper(ctx)
	return r.Snapshot.WithConnection(ctx, func(ctx context.Context, link ResticConnection) error {
		c := link.attachToCommand(h.restoreCommand(r, "unpack", attempt, program, r.Snapshot.ID, folder, folders))
		c.IsBulk = true
		return h.refused(h.Run(ctx, c))
	})
}
