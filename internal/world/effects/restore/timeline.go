package restore

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/application/database"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/effects/reach"
	"github.com/requeen/requeen/internal/world/engine"
	"github.com/requeen/requeen/internal/world/source"
)

const (
	// inspectionTimeout limits the search for history files, which may read a share whose server is gone.
	inspectionTimeout = 2 * time.Minute
	// replayTimeout limits the replay of a backup's WAL.
	replayTimeout = 24 * time.Hour

	// These are the paths in the temporary container at which the restored source, and any other directories, are mounted.
	restoredSourcePath   = "/requeen-source"
	otherDirectoriesPath = "/requeen-other"
)

// StartTimeline replays the WAL of a restored PostgreSQL primary in a temporary container, which starts a timeline that
// its backups, its former data and its mounted directories do not know. It implements ports.DataRestorer.
func (e *Effects) StartTimeline(
	ctx context.Context, d ports.DataRestore, s ports.RestoredServer,
) (started ports.StartedTimeline, _ error) {
	if e.Reach.InDrillSandbox { // a drill's server reaches no archive
		return started, nil
	}
	if d.Kind == state.DataVolume { // Docker would create a missing one
		if v, err := e.Reach.InspectVolume(ctx, d.Node, d.Volume); err != nil || v.Looked != state.Present {
			return started, err
		}
	}
	image, err := e.findOrPullImage(ctx, d.Node, s.Images)
	if err != nil {
		return started, err
	}
	r := &replay{effects: e, restore: d, server: s, image: image}
	start := r.timelineStart()
	if e.Reach.CopyOf != nil { // its preparation has shut the server down
		start.WasRunning = false
	}
	if started.Unsearched, err = r.inspect(ctx, &start); err != nil {
		return started, err
	}
	if err := r.checkUnused(ctx); err != nil {
		return started, err
	}
	started.Number, err = r.startTimeline(ctx, start)
	return started, err
}

// startTimelineInStagedData is StartTimeline for data that are not in their place yet. It uses only the very image of the
// backup, since the plan may still load or pull that. It returns an error only if a command may still be working on the data.
func (e *Effects) startTimelineInStagedData(
	ctx context.Context, d ports.DataRestore, s ports.RestoredServer, stagedPath string,
) (started ports.StartedTimeline, _ error) {
	image, err := e.inspectImage(ctx, d.Node, s.Database.Image)
	if isAtHand := err == nil && image.ID != ""; !isAtHand {
		return started, ctx.Err()
	}
	r := &replay{effects: e, restore: d, server: s, image: image.ID, stagedPath: stagedPath}
	start := r.timelineStart()
	if started.Unsearched, err = r.inspect(ctx, &start); err == nil {
		started.Number, err = r.startTimeline(ctx, start)
	}
	if errors.As(err, new(*ports.TimelineError)) {
		return ports.StartedTimeline{}, nil
	}
	return started, err
}

// startTimeline returns the number of the new timeline, or 0 if the data directory needs none.
func (r *replay) startTimeline(ctx context.Context, start database.TimelineStart) (int, error) {
	output, err := r.run(ctx, replayTimeout, start.Owner, start.Command(), r.sourceMount())
	if err != nil || output == "" {
		return 0, err
	}
	return strconv.Atoi(strings.TrimSpace(output))
}

func (e *Effects) inspectImage(ctx context.Context, node, reference string) (engine.Image, error) {
	return reach.QueryEngine(ctx, e.Reach, node, reach.SlowEngineCallTimeout,
		func(c *engine.Client, ctx context.Context) (engine.Image, error) {
			return c.InspectImage(ctx, reference)
		})
}

// findOrPullImage returns the first of the images that a node has, or else the first that it can pull.
func (e *Effects) findOrPullImage(ctx context.Context, node string, images []ports.RegistryImage) (string, error) {
	for _, image := range images {
		found, err := e.inspectImage(ctx, node, image.Reference)
		if err != nil && (reach.IsEngineUnresponsive(err) || ctx.Err() != nil) || found.ID != "" {
			return found.ID, err
		}
	}
	cause := node + " lacks its image"
	for _, image := range images {
		if state.IsUnpullableImageReference(image.Reference) {
			continue
		}
		err := e.PullImage(ctx, image)
		if err == nil || ctx.Err() != nil {
			return image.Reference, ctx.Err()
		}
		cause = "its image can't be pulled: " + err.Error()
	}
	return "", &ports.TimelineError{Cause: cause}
}

// replay runs commands on one restored data directory, in its server's image.
type replay struct {
	effects *Effects
	restore ports.DataRestore
	server  ports.RestoredServer
	image   string
	// stagedPath is set if the data are not in their place yet.
	stagedPath string
	// tablespaces are the directories that the replay of stored WAL needs in its container.
	tablespaces []string
	// input is the script that the command runs. Such a command must not be skipped.
	input string
}

func (r *replay) timelineStart() database.TimelineStart {
	return database.TimelineStart{
		TimelineInspection: database.TimelineInspection{HighestTimeline: r.server.HighestTimeline},
		Directory:          path.Join(restoredSourcePath, r.server.Database.Directory),
		WorkDirectory:      engine.IsolatedCommandFilesPath + "/data",
		Program:            r.server.Database.Program,
		WasRunning:         r.server.Database.Method != "",
		Libraries:          r.server.Database.Libraries,
	}
}

// place returns the volume or directory that the restore fills.
func (r *replay) place() state.DataMount {
	if r.restore.Kind == state.DataVolume {
		return state.DataMount{Type: state.MountVolume, Source: r.restore.Volume}
	}
	return state.DataMount{Type: state.MountBind, Source: r.restore.Path}
}

func (r *replay) sourceMount() engine.IsolatedMount {
	m := r.place()
	if r.stagedPath != "" {
		m = state.DataMount{Type: state.MountBind, Source: r.stagedPath}
	}
	return engine.IsolatedMount{DataMount: m, Target: restoredSourcePath}
}

// checkUnused returns a *ports.DataUsedError if a server may run on the data. Its lock file would not stop a second one
// in another container.
func (r *replay) checkUnused(ctx context.Context) error {
	e, d := r.effects, r.restore
	h, err := e.Reach.Host(d.Node)
	if err != nil {
		return err
	}
	return e.inExistingPlace(ctx, h, d, func(place reach.DataLocation) error { return e.checkTargetUnused(ctx, d, place) })
}

// inspect adds to start what the former data and the server's other mounts show of the WAL that it has written.
func (r *replay) inspect(ctx context.Context, start *database.TimelineStart) ([]ports.UnsearchedMount, error) {
	others, unknown := r.otherMounts(ctx)
	unsearched, err := searchTogetherOrSingly(others, func(mounts ...engine.IsolatedMount) error {
		command := start.InspectCommand(searchedDirectories(r.server, mounts))
		output, err := r.run(ctx, inspectionTimeout, "0:0", command, append(mounts, r.sourceMount())...)
		start.Add(output)
		return err
	})
	return append(unknown, unsearched...), cmp.Or(err, ctx.Err())
}

// searchTogetherOrSingly searches all mounts at once, or else one by one, so that a directory that can't be mounted or
// read does not hide the others. It returns an error only if a search without any of them fails too.
func searchTogetherOrSingly(
	mounts []engine.IsolatedMount, search func(...engine.IsolatedMount) error,
) (unsearched []ports.UnsearchedMount, _ error) {
	if err := search(mounts...); err == nil || len(mounts) == 0 {
		return nil, err
	}
	if err := search(); err != nil {
		return nil, err
	}
	for _, m := range mounts {
		if err := search(m); err != nil {
			unsearched = append(unsearched, ports.UnsearchedMount{Source: m.Source, Cause: err.Error()})
		}
	}
	return unsearched, nil
}

// searchedDirectories returns the targets of the mounts, and the WAL directory in each one that holds the server's
// former data. That may lie deeper than the search goes.
func searchedDirectories(server ports.RestoredServer, mounts []engine.IsolatedMount) (directories []string) {
	for _, m := range mounts {
		directories = append(directories, m.Target)
		if slices.Contains(server.Asides, m.Source) {
			directories = append(directories, path.Join(m.Target, server.Database.Directory, "pg_wal"))
		}
	}
	return directories
}

// otherMounts returns read-only mounts of the former data, and of whatever else the server can write to. It also
// returns the volumes of which it is not known whether they exist.
func (r *replay) otherMounts(ctx context.Context) (mounts []engine.IsolatedMount, unknown []ports.UnsearchedMount) {
	add := func(kind, name string) {
		mounts = append(mounts, engine.IsolatedMount{
			DataMount: state.DataMount{Type: kind, Source: name, ReadOnly: true},
			Target:    fmt.Sprintf("%s/%d", otherDirectoriesPath, len(mounts)),
		})
	}
	for _, aside := range r.server.Asides {
		add(state.MountBind, aside)
	}
	for _, m := range r.server.Mounts {
		if m.ReadOnly || m.Source == "" || m.Source == r.place().Source {
			continue
		}
		if m.Type != state.MountVolume {
			add(m.Type, m.Source)
			continue
		}
		switch v, err := r.effects.Reach.InspectVolume(ctx, r.restore.Node, m.Source); {
		case err != nil:
			unknown = append(unknown, ports.UnsearchedMount{Source: m.Source, Cause: err.Error()})
		case v.Looked == state.Present: // Docker would create a missing one
			add(m.Type, m.Source)
		case v.Looked != state.Absent:
			unknown = append(unknown, ports.UnsearchedMount{Source: m.Source, Cause: "Docker could not inspect it"})
		}
	}
	return mounts, unknown
}

// run returns the output of a command. It returns a *ports.TimelineError only if the command has certainly ended.
func (r *replay) run(
	ctx context.Context, limit time.Duration, user string, command []string, mounts ...engine.IsolatedMount,
) (string, error) {
	doNothing := func(context.Context, *engine.Client) error { return nil }
	if err := r.effects.Reach.GuardedEngine(ctx, r.restore.Node, hostGuard(r.restore), doNothing); err != nil {
		return "", err
	}
	var stdout strings.Builder
	stderr := source.TailBuffer{MaxBytes: source.MaxOutputTailBytes}
	name := fmt.Sprintf("requeen-replay-%.8x", sha256.Sum256([]byte(r.place().Source)))
	status := 0
	err := r.effects.Reach.OnEngineFor(ctx, r.restore.Node, limit, func(ctx context.Context, c *engine.Client) (err error) {
		status, err = c.RunIsolatedCommand(ctx, engine.IsolatedCommand{
			Name: name, Image: r.image, UIDAndGID: user, Command: command, Mounts: mounts, Stdout: &stdout, Stderr: &stderr,
			EmptyDirectories: func() []string { return r.tablespaces }, Input: r.input,
		})
		return err
	})
	switch {
	case errors.Is(err, engine.ErrNoShell):
		return "", &ports.TimelineError{Cause: engine.ErrNoShell.Error()}
	case err != nil && (reach.IsEngineUnresponsive(err) || ctx.Err() != nil):
		return "", err
	case err != nil:
		return "", &ports.TimelineError{Cause: err.Error()}
	case status == database.ExitStatusMissingTool && r.server.Database.Program == "" && r.input == "":
		return "", nil // No server was seen on these files, and this image can't run one, as after a major upgrade.
	case status != 0:
		said := strings.Join(strings.Fields(string(stderr.Kept)), " ")
		return "", &ports.TimelineError{Cause: cmp.Or(said, fmt.Sprintf("its tools ended with status %d", status))}
	}
	return stdout.String(), nil
}
