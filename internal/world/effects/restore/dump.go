package restore

import (
	"cmp"
	"context"
	"errors"
	"io"
	"time"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/engine"
	"github.com/requeen/requeen/internal/world/host"
	"github.com/requeen/requeen/internal/world/source"
)

// databaseStartupGracePeriod is the container age up to which a failed command may only mean that the database server is
// still starting. It is shorter than the time for which a run retries.
const databaseStartupGracePeriod = 150 * time.Second

func dumpRestoreRecord(h host.Machine, d ports.DataRestore) host.DumpRestoreRecord {
	guard := host.Guard{Cluster: d.Cluster, Token: d.Token, MachineID: d.Host.MachineID}
	return h.DumpRestoreRecord(guard, dataRestoreID(d), state.SafeFileName(d.Name))
}

// restoreDump saves a dump of a database's current data on the host, and then loads the backup's dump into the
// database. It returns a *ports.StartingError if the server may still be starting, so that the caller retries.
func (e *Effects) restoreDump(
	ctx context.Context, d ports.DataRestore, record host.DumpRestoreRecord, bytes int64,
	open func(context.Context) (io.ReadCloser, error),
) (ports.DataRestored, error) {
	out := ports.DataRestored{Place: d.Dump.Service, Bytes: bytes}
	was, err := record.Progress(ctx)
	out.Before = was.Phase == state.RestoreDone
	out.Asides = was.FormerDataDumpPaths
	if err != nil || out.Before {
		return out, err
	}
	isYoung := true // a container that has just exited counts as young too
	_ = e.Reach.OnEngine(ctx, d.RunsOn, func(ctx context.Context, c *engine.Client) error {
		_, created, err := c.ServiceContainer(ctx, d.Dump.Service)
		isYoung = err != nil || e.Reach.Now().Sub(created) < databaseStartupGracePeriod
		return err
	})
	failed := func(err error) (ports.DataRestored, error) {
		if isYoung && ctx.Err() == nil {
			err = &ports.StartingError{Err: err}
		}
		return out, err
	}
	// The dump command also shows whether a young server responds. A user-defined restore command is run only once.
	isSaved := false
	setsAside := was.Phase == "" && !d.Dump.SkipsAside // in later phases the database holds a part of the dump
	switch {
	case setsAside:
		err = e.Reach.Sources.WithDump(ctx, d.RunsOn, d.Dump, func(dump io.Reader) error {
			return record.SaveDumpOfCurrentData(ctx, dump, bytes)
		})
		isSaved = err == nil
		if !isSaved && !d.Gone {
			return failed(setAsideFailedError(d, err))
		}
	case isYoung && d.Dump.Kind == "":
		err = e.Reach.Sources.WithDump(ctx, d.RunsOn, d.Dump, func(dump io.Reader) error {
			_, err := io.Copy(io.Discard, dump)
			return err
		})
	}
	if isYoung && err != nil {
		return failed(err)
	}
	isYoung = isYoung && d.Dump.Kind != ""
	archive, err := open(ctx)
	if err != nil {
		return out, err
	}
	defer func() { _ = archive.Close() }()
	if err = d.Replacing(); err == nil {
		err = record.MarkReplacing(ctx, isSaved)
	}
	if err != nil {
		return out, err
	}
	dump, sent := io.Pipe()
	read := make(chan error, 1)
	go func() {
		err := source.ExtractDump(sent, archive)
		_ = sent.CloseWithError(err)
		read <- err
	}()
	_, restoreErr := e.Reach.Sources.ExecInService(ctx, d.RunsOn, d.Dump.Service,
		engine.ExecRequest{Args: source.RestoreCommand(d.Dump), Stdin: dump})
	_ = dump.Close()
	if err := <-read; err != nil && !errors.Is(err, io.ErrClosedPipe) {
		return out, err
	} else if err = cmp.Or(restoreErr, err); err != nil {
		return failed(err)
	}
	done, err := record.MarkFinished(ctx)
	out.Asides = done.FormerDataDumpPaths
	if err != nil || d.RunsOn == d.Node {
		return out, err
	}
	// The server's host gets a record too, which marks that host as the one with the database's current data.
	record.Guard.MachineID = d.RunsOnMachine
	server, err := e.Reach.Host(d.RunsOn)
	if err == nil {
		_, err = server.DumpRestoreRecord(record.Guard, record.RestoreID, record.DatabaseLabel).MarkFinished(ctx)
	}
	return out, err
}

func setAsideFailedError(d ports.DataRestore, err error) error {
	return diag.Diagnostic{
		Severity: diag.Error, Code: diag.DataUnfit, Node: d.Node,
		Summary: "The current data of " + d.Dump.Service + " can't be set aside",
		Detail:  words.Sentence(err.Error()),
		Remedy: "Fix that, and apply again. If there is nothing to keep, set set_aside = false in database \"" +
			d.Name + "\", and plan the restore again.",
	}
}
