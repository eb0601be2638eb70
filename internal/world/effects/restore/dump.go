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

// youngContainer is the age up to which a command may fail only because its server is still starting.
// It is less than the time for which a run tries again.
const youngContainer = 150 * time.Second

func dumpRecord(h host.Machine, d ports.DataRestore) host.DumpRecord {
	return h.DumpRecord(host.Guard{Cluster: d.Cluster, Token: d.Token, MachineID: d.Host.MachineID}, dataRestoreID(d), state.FileName(d.Name))
}

// restoreDump sets the current data of a database aside, and feeds it with an archive's dump.
func (room *Effects) restoreDump(ctx context.Context, d ports.DataRestore, record host.DumpRecord, bytes int64, open func(context.Context) (io.ReadCloser, error)) (ports.DataRestored, error) {
	out := ports.DataRestored{Place: d.Dump.Service, Bytes: bytes}
	was, err := record.Progress(ctx)
	if out.Before, out.Asides = was.Phase == state.RestoreDone, was.Asides; err != nil || out.Before {
		return out, err
	}
	isYoung := true // as is a container that has just ended
	_ = room.Reach.OnEngine(ctx, d.RunsOn, func(ctx context.Context, c *engine.Client) error {
		_, created, err := c.ServiceContainer(ctx, d.Dump.Service)
		isYoung = err != nil || room.Reach.Now().Sub(created) < youngContainer
		return err
	})
	failed := func(err error) (ports.DataRestored, error) {
		if isYoung && ctx.Err() == nil {
			err = &ports.StartingError{Err: err}
		}
		return out, err
	}
	// The dump command also shows whether a young server answers. A command of the user's is fed once only.
	isSaved, setsAside := false, was.Phase == "" && !d.Dump.SkipsAside // later the database holds a part of the dump
	switch {
	case setsAside:
		err = room.Reach.Sources.WithDump(ctx, d.RunsOn, d.Dump, func(dump io.Reader) error { return record.Save(ctx, dump, bytes) })
		if isSaved = err == nil; !isSaved && !d.Gone {
			return failed(notSetAside(d, err))
		}
	case isYoung && d.Dump.Kind == "":
		err = room.Reach.Sources.WithDump(ctx, d.RunsOn, d.Dump, func(dump io.Reader) error { _, err := io.Copy(io.Discard, dump); return err })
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
		err = record.Replace(ctx, isSaved)
	}
	if err != nil {
		return out, err
	}
	dump, sent := io.Pipe()
	read := make(chan error, 1)
	go func() {
		err := source.JoinPieces(sent, archive)
		_ = sent.CloseWithError(err)
		read <- err
	}()
	_, fed := room.Reach.Sources.InService(ctx, d.RunsOn, d.Dump.Service, engine.Exec{Args: source.RestoreCommand(d.Dump), Stdin: dump})
	_ = dump.Close()
	if err := <-read; err != nil && !errors.Is(err, io.ErrClosedPipe) {
		return out, err
	} else if err = cmp.Or(fed, err); err != nil {
		return failed(err)
	}
	done, err := record.Finish(ctx)
	if out.Asides = done.Asides; err != nil || d.RunsOn == d.Node {
		return out, err
	}
	// The server's host gets a record too, which makes that host the home of the database.
	record.Guard.MachineID = d.RunsOnMachine
	server, err := room.Reach.Host(d.RunsOn)
	if err == nil {
		_, err = server.DumpRecord(record.Guard, record.ID, record.Name).Finish(ctx)
	}
	return out, err
}

func notSetAside(d ports.DataRestore, err error) error {
	return diag.Diagnostic{Severity: diag.Error, Code: diag.DataUnfit, Node: d.Node, Summary: "The current data of " + d.Dump.Service + " can't be set aside",
		Detail: words.Sentence(err.Error()),
		Remedy: "Fix that, and apply again. If there is nothing to keep, write set_aside = false into database \"" + d.Name + "\", and plan the restore again."}
}
