package host

import (
	"context"
	"errors"
	"io"
	"strconv"
	"strings"

	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/host/scripts"
	"github.com/requeen/requeen/internal/world/host/ssh"
)

// DumpRestoreRecord gives access to the record that a host keeps while a database is restored from a dump. The record holds
// the restore's phase and a dump of the database's former data.
type DumpRestoreRecord struct {
	Guard Guard
	// RestoreID identifies the restore and its source. Name is the label of the database block.
	RestoreID, DatabaseLabel string
	// RunScript runs dump_aside.sh on the host.
	RunScript func(ctx context.Context, stdin io.Reader, act ...string) (DumpRestoreProgress, error)
}

// DumpRestoreRecord returns a handle for the host's record of one database restore from a dump. It does not contact the host.
func (h *Host) DumpRestoreRecord(g Guard, id, name string) DumpRestoreRecord {
	r := DumpRestoreRecord{Guard: g, RestoreID: id, DatabaseLabel: name}
	r.RunScript = func(ctx context.Context, stdin io.Reader, act ...string) (DumpRestoreProgress, error) {
		return h.runDumpRecordScript(ctx, r, stdin, act)
	}
	return r
}

// DumpRestoreProgress describes how far the restore of a database from a dump has come.
type DumpRestoreProgress struct {
	// Phase is "" while the database is untouched, state.RestoreSwapping once it may have been changed, and
	// state.RestoreDone at the end.
	Phase state.RestorePhase
	// FormerDataDumpPaths holds the path of the dump of the database's former data, if one was saved.
	FormerDataDumpPaths []string
}

// Progress returns how far the restore has come, according to the host's record. It changes nothing.
func (r DumpRestoreRecord) Progress(ctx context.Context) (DumpRestoreProgress, error) {
	return r.RunScript(ctx, nil, "phase")
}

// SaveDumpOfCurrentData writes a dump of the database's current data to the host. bytes is the dump's estimated size.
// The dump is kept only once the replacement of the data is recorded.
func (r DumpRestoreRecord) SaveDumpOfCurrentData(ctx context.Context, dump io.Reader, bytes int64) error {
	_, err := r.RunScript(ctx, nil, "begin")
	if err == nil {
		_, err = r.RunScript(ctx, dump, "save", strconv.FormatInt(bytes, 10))
	}
	return err
}

// MarkReplacing records that the database is about to be changed. isSaved means that a complete dump of its current data has
// been saved.
func (r DumpRestoreRecord) MarkReplacing(ctx context.Context, isSaved bool) error {
	saved := "0"
	if isSaved {
		saved = "1"
	}
	_, err := r.RunScript(ctx, nil, "replace", saved)
	return err
}

// MarkFinished records that the database has loaded the whole dump.
func (r DumpRestoreRecord) MarkFinished(ctx context.Context) (DumpRestoreProgress, error) {
	return r.RunScript(ctx, nil, "finish")
}

// DiscardIfDatabaseUnchanged removes the restore's record and files if the restore has not changed the database yet.
// Otherwise it removes nothing.
func (r DumpRestoreRecord) DiscardIfDatabaseUnchanged(ctx context.Context) (DumpRestoreProgress, error) {
	return r.RunScript(ctx, nil, "forget")
}

func (h *Host) runDumpRecordScript(
	ctx context.Context, r DumpRestoreRecord, stdin io.Reader, act []string,
) (DumpRestoreProgress, error) {
	err := errors.Join(
		checkName("restore ID", r.RestoreID), checkName("database", r.DatabaseLabel), checkName("cluster", r.Guard.Cluster))
	if err != nil {
		return DumpRestoreProgress{}, err
	}
	var out strings.Builder
	args := []string{
		h.pool.stateDir(), r.RestoreID, r.Guard.Cluster, strconv.FormatUint(r.Guard.Token, 10),
		r.Guard.MachineID, r.DatabaseLabel,
	}
	command := ssh.Command{
		Script: scripts.RecordDumpRestore, Args: append(args, act...), Stdin: stdin, Stdout: &out, Root: true,
	}
	if err := h.Run(ctx, command); err != nil {
		return DumpRestoreProgress{}, h.refused(err)
	}
	phase, asides := parseRestored(out.String())
	return DumpRestoreProgress{Phase: state.RestorePhase(phase), FormerDataDumpPaths: asides}, nil
}
