package restore

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"path"
	"time"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/application/database"
	"github.com/requeen/requeen/internal/base/cmdline"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/state/walchain"
	"github.com/requeen/requeen/internal/world/effects/wal"
	"github.com/requeen/requeen/internal/world/host"
	"github.com/requeen/requeen/internal/world/host/ssh"
)

// withReplaysAndScripts returns r with the replay of d's stored WAL, its new timelines, and then its scripts, as its
// preparation. They work on the staged copy, so the current data stay in place if one fails.
func (e *Effects) withReplaysAndScripts(
	r host.DataRestore, d ports.DataRestore, held state.BackupData, progress func(ports.StoreProgress),
) host.DataRestore {
	if e.Reach.InDrillSandbox || e.Reach.CopyOf != nil { // A drill needs none, and a copy's comes after its scripts.
		d.Timelines = nil
	}
	if len(d.Replays)+len(d.Timelines)+len(d.Scripts) == 0 {
		return r
	}
	// No other restore may take files with other rows for the backup's. A new timeline changes no row, and the run that
	// continues a restore might not start one early: the host refuses that run if its digest differs.
	if len(d.Replays)+len(d.Scripts) > 0 {
		r.SHA256 += "+" + d.RestoreID
	}
	r.Prepare = func(ctx context.Context, staged host.StagedData) error {
		// A replay reports nothing, and has a timeout of its own.
		defer reportEachSecond(ctx, func() { progress(ports.StoreProgress{Stage: ports.StageStore, Bytes: held.Bytes}) })()
		for _, replay := range d.Replays {
			if d.Replace && !d.Gone {
				replay.Server.Asides = []string{r.Place}
			}
			if e.Reach.InDrillSandbox { // A drill's server reaches no archive, so none is searched for timelines.
				replay.Server.Mounts = nil
			}
			if err := e.replayStoredWAL(ctx, d, held, replay, staged); err != nil {
				return cmp.Or(ctx.Err(), replayFailure(d, replay, err))
			}
		}
		for _, early := range d.Timelines {
			if !d.Gone {
				early.Server.Asides = []string{r.Place}
			}
			started, err := e.startTimelineInStagedData(ctx, d, early.Server, staged.Path)
			if early.Ended(started); err != nil {
				return err
			}
		}
		for _, script := range d.Scripts {
			if err := e.runScript(ctx, d, script, staged); err != nil {
				return cmp.Or(ctx.Err(), e.scriptFailure(d, script, err))
			}
		}
		return nil
	}
	return r
}

func reportEachSecond(ctx context.Context, report func()) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	stopped := make(chan struct{})
	go func() {
		defer close(stopped)
		for tick := time.Tick(time.Second); ctx.Err() == nil; {
			select {
			case <-tick:
				report()
			case <-ctx.Done():
			}
		}
	}()
	return func() { cancel(); <-stopped }
}

// replayFailure does not wrap the cause, because damaged WAL must not be taken for a damaged backup.
func replayFailure(d ports.DataRestore, replay ports.Replay, cause error) error {
	detail := cause.Error()
	if told, isDiagnostic := errors.AsType[diag.Diagnostic](cause); isDiagnostic {
		if told.Code == diag.NoRoom { // It has its own remedy, and says nothing about the WAL.
			return cause
		}
		detail = words.Sentence(told.Summary) + " " + told.Detail
	}
	restoreCommand := func(argument string) string {
		return cmdline.PlanRestore(argument, d.Kind+"."+d.Name).String()
	}
	failure := diag.Diagnostic{
		Severity: diag.Error, Code: diag.WALNotReplayed, Node: d.Node,
		Summary: "The WAL of " + replay.Database + " could not be replayed",
		Detail:  "The cause: " + words.Sentence(diag.Hide(detail)) + " Its current data is unchanged.",
		Remedy: "Fix the cause and repeat the command, or name an earlier time in -restore. " +
			"To restore the backup without WAL: " + restoreCommand(d.Backup),
	}
	incomplete, isIncomplete := errors.AsType[*wal.IncompleteError](cause)
	switch {
	case !isIncomplete:
		return failure
	case incomplete.IntactUntil.IsZero():
		failure.Remedy = "No WAL after the backup is intact. To restore the backup alone: " + restoreCommand(d.Backup)
	default:
		failure.Detail += " The last intact time is " + words.Second(incomplete.IntactUntil.UTC()) + "."
		failure.Remedy = "To restore it to that time: " + restoreCommand(state.TimeArgument(incomplete.IntactUntil))
	}
	if incomplete.IsDamaged {
		return &ports.WALDamagedError{Failure: failure}
	}
	return failure
}

func (e *Effects) replayStoredWAL(
	ctx context.Context, d ports.DataRestore, held state.BackupData, planned ports.Replay, staged host.StagedData,
) error {
	planned.Began()
	var repositories []*repository.Repository
	for _, name := range planned.Repositories {
		repo, err := e.Reach.OpenRepositoryForRestore(ctx, name)
		if err != nil {
			return err
		}
		defer func() { _ = repo.Close() }()
		repositories = append(repositories, repo)
	}
	stored, err := e.findStoredWAL(ctx, d, held, planned, repositories)
	if err != nil {
		return err
	}
	image, err := e.findOrPullImage(ctx, d.Node, planned.Server.Images)
	if err != nil {
		return err
	}
	if err := e.addWAL(ctx, d, staged, path.Join(staged.Path, planned.Server.Database.Directory, "pg_wal"), stored); err != nil {
		return err
	}
	r := &replay{effects: e, restore: d, server: planned.Server, image: image, stagedPath: staged.Path}
	start := r.timelineStart()
	start.HighestTimeline, start.HasStoredWAL = max(start.HighestTimeline, stored.HighestTimeline), true
	start.Libraries = stored.Libraries(start.Libraries)
	result := ports.Replayed{Until: stored.Until()}
	if result.Unsearched, err = r.inspect(ctx, &start); err != nil {
		return err
	}
	r.tablespaces = stored.Tablespaces
	output, err := r.run(ctx, replayTimeout, start.Owner, start.Command(), r.sourceMount())
	if err != nil {
		return err
	}
	replayed, isReplayed := database.ParseReplayResult(output)
	if !isReplayed {
		return errors.New("its image has not replayed anything")
	}
	result.Number, result.InvalidDatabases = replayed.Timeline, replayed.InvalidDatabases
	result.HasUnloggedTables, result.PreparedTransactions = replayed.HasUnloggedTables, replayed.PreparedTransactions
	planned.Ended(result)
	return nil
}

// findStoredWAL finds the WAL up to the planned time, and first stores the running server's if the plan says so.
func (e *Effects) findStoredWAL(
	ctx context.Context, d ports.DataRestore, held state.BackupData, planned ports.Replay, repositories []*repository.Repository,
) (*wal.Replay, error) {
	base, isBase := walchain.BaseIn(d.Backup, held, planned.Database)
	if !isBase {
		return nil, fmt.Errorf("backup %s has no online copy of the database", d.Backup)
	}
	stored, err := wal.FindReplay(ctx, planned.Database, base, planned.Target, repositories...)
	if errors.Is(err, wal.ErrNoRoute) && planned.StoreFrom != "" {
		source := ports.WALSource{Database: planned.Database, Node: planned.StoreFrom, Repositories: planned.Repositories}
		if _, err := (&wal.Effects{Reach: e.Reach}).StoreWAL(ctx, source); err != nil {
			return nil, fmt.Errorf("the server's newest WAL can't be stored: %w", err)
		}
		stored, err = wal.FindReplay(ctx, planned.Database, base, planned.Target, repositories...)
	}
	if err == nil && stored.Until().Before(planned.StoredUntil) {
		err = &wal.IncompleteError{IntactUntil: stored.Until(), Cause: fmt.Errorf(
			"the WAL that can be read now ends before %s, which the plan has shown", words.Second(planned.StoredUntil.UTC()))}
	}
	return stored, err
}

// addWAL streams the stored WAL into the staged pg_wal.
func (e *Effects) addWAL(ctx context.Context, d ports.DataRestore, staged host.StagedData, dir string, stored *wal.Replay) error {
	// The replay needs some space of its own, for the new timeline's first segment and for tables that grow.
	needed := stored.UsedBytes + stored.UsedBytes/4 + 2*int64(stored.Stream().SegmentBytes)
	if err := e.Reach.OnHost(d.Node, func(h host.Machine) error { return h.CheckFreeSpace(ctx, dir, needed) }); err != nil {
		return err
	}
	archive, out := io.Pipe()
	written := make(chan error, 1)
	go func() {
		buffered := bufio.NewWriterSize(out, ssh.BulkCopyBufferBytes)
		err := stored.WriteArchive(ctx, buffered)
		if err == nil {
			err = buffered.Flush()
		}
		_ = out.CloseWithError(err)
		written <- err
	}()
	unpackErr := staged.AddWAL(ctx, dir, archive)
	_ = archive.Close()
	if err := <-written; err != nil && !errors.Is(err, io.ErrClosedPipe) {
		return err
	} else if err != nil {
		return cmp.Or(unpackErr, err)
	}
	return unpackErr
}
