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

// DumpRecord is what a host keeps of the restore of a dump.
type DumpRecord struct {
	Host     *Host
	Guard    Guard
	ID, Name string // of the restore with its source, and of the database block
}

// DumpRecord returns the host's record of the restore of a dump.
func (h *Host) DumpRecord(g Guard, id, name string) DumpRecord {
	return DumpRecord{Host: h, Guard: g, ID: id, Name: name}
}

// DumpProgress is how far such a restore has come.
type DumpProgress struct {
	// Phase is state.RestoreSwapping from when the database may have been changed, then state.RestoreDone; "" before.
	Phase  state.RestorePhase
	Asides []string // the dump of the former data, if there is one
}

// Progress changes nothing.
func (r DumpRecord) Progress(ctx context.Context) (DumpProgress, error) {
	return r.run(ctx, nil, "phase")
}

// Save writes a dump of the current data, of about so many bytes. Replace then keeps it.
func (r DumpRecord) Save(ctx context.Context, dump io.Reader, bytes int64) error {
	_, err := r.run(ctx, nil, "begin")
	if err == nil {
		_, err = r.run(ctx, dump, "save", strconv.FormatInt(bytes, 10))
	}
	return err
}

// Replace records that the database is about to be changed. isSaved reports that Save has got a whole dump.
func (r DumpRecord) Replace(ctx context.Context, isSaved bool) error {
	saved := "0"
	if isSaved {
		saved = "1"
	}
	_, err := r.run(ctx, nil, "replace", saved)
	return err
}

// Finish records that the database has taken the whole dump.
func (r DumpRecord) Finish(ctx context.Context) (DumpProgress, error) {
	return r.run(ctx, nil, "finish")
}

// Forget removes all of a restore that has not changed the database, and nothing of any other.
func (r DumpRecord) Forget(ctx context.Context) (DumpProgress, error) {
	return r.run(ctx, nil, "forget")
}

func (r DumpRecord) run(ctx context.Context, stdin io.Reader, act ...string) (DumpProgress, error) {
	if err := errors.Join(checkName("restore ID", r.ID), checkName("database", r.Name), checkName("cluster", r.Guard.Cluster)); err != nil {
		return DumpProgress{}, err
	}
	var out strings.Builder
	args := []string{r.Host.pool.stateDir(), r.ID, r.Guard.Cluster, strconv.FormatUint(r.Guard.Token, 10), r.Guard.MachineID, r.Name}
	if err := r.Host.Run(ctx, ssh.Command{Script: scripts.DumpAside, Args: append(args, act...), Stdin: stdin, Stdout: &out, Root: true}); err != nil {
		return DumpProgress{}, r.Host.refused(err)
	}
	phase, asides := parseRestored(out.String())
	return DumpProgress{Phase: state.RestorePhase(phase), Asides: asides}, nil
}
