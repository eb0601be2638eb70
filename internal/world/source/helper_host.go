package source

import (
	"bufio"
	"cmp"
	"context"
	"encoding/gob"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"os/signal"
	"path"
	"path/filepath"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/requeen/requeen/internal/application/database"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/parallel"
	"github.com/requeen/requeen/internal/repository/restic"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/helper/changes"
	"github.com/requeen/requeen/internal/world/host"
)

// helperServer serves the requests of "host-helper read" on a host. It gives each source a folder in its work
// directory, for restic to read. For a volume or directory, the folder is a symbolic link to the source's parent
// directory, which restic follows to reach the source.
type helperServer struct {
	newAccess func(*host.Pool) ClusterAccess
	workDir   string
	pauseMu   sync.Mutex // pauseMu is locked while containers are paused.
	// firstAttemptMu is locked during a first attempt to copy changes, so that no other one uses up its time.
	firstAttemptMu sync.Mutex
	walkSlots      chan struct{} // walkSlots limits the first walks that wait their turn.

	mu sync.Mutex
	// trackedSourcesByFolder holds the observed volumes and directories, by source folder.
	trackedSourcesByFolder map[string]*trackedSource
	heldPausesByNumber     map[int]crossNodePauseSignals
	// streamPathByFolder maps each stream's source folder to the path of its file or image pieces.
	streamPathByFolder map[string]string
}

// trackedSource is a volume or directory whose changes the helper tracks during a backup.
type trackedSource struct {
	*changes.ChangeTracker
	localSource  host.LocalBackupSource
	statsCounter *fileStatsCounter // statsCounter holds the file statistics of the most recent walk.
	// postgresBackup is the open base backup of the PostgreSQL server in this source, or nil.
	postgresBackup *postgresBackup
	archive        *pendingArchive // archive is the full archive that is being sent, or nil.
}

// RunReadHelper implements "requeen host-helper read DIR" on a host. It answers requests until its input ends, and then
// removes its files. It returns the exit status.
func RunReadHelper(doors func(*host.Pool) ClusterAccess, stateDir string, stdin io.Reader, stdout, stderr io.Writer) int {
	signal.Ignore(syscall.SIGHUP, syscall.SIGPIPE)
	dir, remove, err := newLockedWorkDirectory(stateDir)
	if err != nil {
		_, _ = fmt.Fprintln(stderr, "requeen host-helper:", err)
		return 1
	}
	defer remove()
	h := &helperServer{
		newAccess:              doors,
		workDir:                dir,
		walkSlots:              make(chan struct{}, maxConcurrentSources),
		trackedSourcesByFolder: map[string]*trackedSource{},
		streamPathByFolder:     map[string]string{},
		heldPausesByNumber:     map[int]crossNodePauseSignals{},
	}
	h.dropExpiredChanges()
	defer h.pauseMu.Lock() // Wait until any paused containers run again before the helper exits.
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	var sending sync.Mutex
	_, _ = io.WriteString(stdout, helperProtocolGreeting)
	answers := gob.NewEncoder(stdout)
	send := func(a helperResponse) {
		sending.Lock()
		defer sending.Unlock()
		_ = answers.Encode(a) // If requeen is gone, the input ends too.
	}
	send(helperResponse{Dir: dir, Free: changes.FreeBytes(dir)})
	for requests := gob.NewDecoder(stdin); ; {
		var q helperRequest
		if requests.Decode(&q) != nil {
			return 0
		}
		go func() {
			a, err := h.handleRequest(ctx, q)
			a.ID = q.ID
			if err != nil {
				a.Error = err.Error()
			}
			send(a)
		}()
	}
}

// newLockedWorkDirectory creates a work directory that stays locked while this process lives. It also removes the work
// directories of helpers that have died.
func newLockedWorkDirectory(stateDir string) (dir string, remove func(), err error) {
	all := path.Join(stateDir, "reading")
	if err = os.MkdirAll(all, 0o700); err == nil {
		all, err = filepath.EvalSymlinks(all)
	}
	if err != nil {
		return "", nil, err
	}
	parentLock, err := lockDirectory(all, 0)
	if err != nil {
		return "", nil, err
	}
	defer func() { _ = parentLock.Close() }()
	others, _ := os.ReadDir(all)
	for _, other := range others {
		if dead, err := lockDirectory(path.Join(all, other.Name()), syscall.LOCK_NB); err == nil {
			_, _ = os.RemoveAll(dead.Name()), dead.Close()
		}
	}
	if dir, err = os.MkdirTemp(all, ""); err != nil {
		return "", nil, err
	}
	own, err := lockDirectory(dir, 0)
	if err != nil {
		return "", nil, err
	}
	return dir, func() { _, _ = os.RemoveAll(dir), own.Close() }, os.Mkdir(path.Join(dir, restic.ChangedFilesDir), 0o700)
}

func lockDirectory(dir string, how int) (*os.File, error) {
	f, err := os.Open(dir)
	if err != nil {
		return nil, err
	}
	if err := syscall.Flock(int(f.Fd()), syscall.LOCK_EX|how); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return f, nil
}

func (h *helperServer) handleRequest(ctx context.Context, q helperRequest) (a helperResponse, err error) {
	switch {
	case q.Observe != nil:
		a.Observed, err = h.startTrackingChanges(ctx, *q.Observe)
	case q.Spool != nil:
		a.Outcome, err = h.writeStreamToDisk(ctx, *q.Spool)
	case q.Images != nil:
		a.Archives, err = h.saveImages(ctx, *q.Images)
	case q.LayOut != nil:
		a.WithoutWAL, err = h.prepareSourcesForRestic(q.LayOut)
		debug.FreeOSMemory() // Leave the memory to restic, which runs next.
	case q.Locate != nil:
		a.Located = lists.Map(q.Locate, h.locateUnreadFile)
	case q.Exec != nil:
		a.Output, err = q.Exec.Run(ctx, h.newAccess)
	case q.Settle != nil && q.Settle.IsFirstAttempt:
		a.Trees = h.copyChangesAndRecheck(ctx, *q.Settle)
	case q.Settle != nil && !q.Settle.SetsAside: // Beside a first attempt, the walk would use up its time.
		h.firstAttemptMu.Lock()
		a.Trees = h.checkForChanges(ctx, *q.Settle)
		h.firstAttemptMu.Unlock()
	case q.Settle != nil:
		a.Trees = h.checkForChanges(ctx, *q.Settle)
	case q.Pause != nil:
		a.Trees, a.Pause, err = h.copyChangesWhilePaused(ctx, *q.Pause)
	case q.Hold != nil:
		a.HasHeldFiles, a.LacksRoom, err = h.holdFiles(q.Hold)
	case q.Archive != nil:
		a.Chunk, err = h.nextArchiveChunk(*q.Archive)
	case q.AwaitHold != 0:
		select {
		case <-h.crossNodePauseSignals(q.AwaitHold).begun:
		case <-ctx.Done():
			err = ctx.Err()
		}
	case q.EndHold != 0:
		close(h.crossNodePauseSignals(q.EndHold).ended)
	case q.Changes != nil:
		a.Trees, err = h.prepareChangesForRestic(q.Changes)
	case q.StartBackup != nil:
		a.HasStartedBackup, err = h.startPostgresBackup(ctx, *q.StartBackup)
	case q.VerifyPages != nil:
		a.Pages, err = h.verifyPages(ctx, *q.VerifyPages)
	case q.StopBackup != "":
		a.WALBase = &state.WALBase{}
		err = h.stopPostgresBackup(q.StopBackup, a.WALBase)
	case q.CloseBackup != "":
		err = h.closePostgresBackup(q.CloseBackup)
	case q.Catch != nil:
		a.HasChanges, err = h.catchChanges(ctx, *q.Catch)
		a.IsCaught = true
	case q.PrepareCaught != "":
		a.Dir = h.workDir
		a.Caught, err = h.prepareCaughtChanges(q.PrepareCaught)
	case q.DropCaught != "":
		err = h.dropChanges(q.DropCaught)
	}
	return a, err
}

// prepareChangesForRestic returns the changed entries of the given sources, and prepares the copies of these entries
// for restic to read.
func (h *helperServer) prepareChangesForRestic(folders []string) (trees []changeCheckResult, _ error) {
	paths := []string{restic.ChangedFilesDir}
	for _, folder := range folders {
		t := h.trackedSource(folder)
		a := changeCheckResult{Size: t.Size, Changes: t.CopiedOrStaleEntries()}
		if b := t.postgresBackup; b != nil {
			// Keep the statistics of the first walk, which still included the files that the backup omits.
			a.Changes = append(a.Changes, b.addedEntries...)
			paths = append(paths, b.walPaths...)
			a.Size.Entries += b.addedSize.Entries
			a.Size.Bytes += b.addedSize.Bytes
		} else {
			a.Changes = append(a.Changes, t.EntriesToReadAgain(a.Changes)...)
			a.Census = t.statsCounter.finishWalk(t.Path)
		}
		trees = append(trees, a)
	}
	return trees, host.WriteResticArgumentsFile(h.workDir, nil, paths)
}

func (h *helperServer) trackedSource(folder string) *trackedSource {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.trackedSourcesByFolder[folder]
}

// startTrackingChanges records the state of a source's files, and searches the source for SQLite files and for files
// that indicate a database.
func (h *helperServer) startTrackingChanges(ctx context.Context, q observeRequest) (o sourceObservation, _ error) {
	if q.WaitsItsTurn {
		h.walkSlots <- struct{}{}
		defer func() { <-h.walkSlots }()
	}
	place, err := host.ResolveLocalSource(ctx, q.Source, "/proc/self/mountinfo")
	if err != nil {
		return o, err
	}
	if own, isInside := strings.CutPrefix(path.Dir(h.workDir), place.ResolvedPath+"/"); isInside {
		place.ExcludePatterns = append(place.ExcludePatterns, "/"+host.EscapeGlob(own))
	}
	var mu sync.Mutex
	candidates := map[string]bool{}
	s := place.ChangeDetectionSource()
	s.IsForArchive, s.SavesBaseline = q.IsForArchive, q.UndoID != ""
	own := &trackedSource{localSource: place}
	s.NewPerWalkFileCallback = func() func(changes.File) {
		own.statsCounter = newFileStatsCounter(q.MayShrink, q.Owned...)
		return own.statsCounter.countWalkedFile
	}
	s.OnFirstWalkFile = func(relative string) {
		file, mayBe := database.MayBeSQLite(relative)
		if _, isMarker := database.StoreDirectoryOfMarker(relative); mayBe || isMarker {
			mu.Lock()
			defer mu.Unlock()
			candidates[file] = candidates[file] || mayBe
			if isMarker {
				o.Markers = append(o.Markers, relative)
			}
		}
	}
	o.At = time.Now()
	t, err := changes.RecordBaseline(s)
	if err != nil {
		return o, err
	}
	if !t.IsFile() {
		for _, file := range slices.Sorted(maps.Keys(candidates)) {
			if candidates[file] && isSQLite(path.Join(place.ResolvedPath, file)) {
				o.SQLite = append(o.SQLite, "./"+file)
			}
		}
	} else if isSQLite(place.ResolvedPath) {
		o.SQLite = []string{"."}
	}
	o.Path = place.ResolvedPath
	o.IsFile = t.IsFile()
	o.Apart = place.SkippedDirs
	o.Size = t.Size
	o.Summary = t.Summary
	o.Census = own.statsCounter.finishWalk(t.Path)
	own.ChangeTracker = t
	if s.SavesBaseline {
		h.saveBaseline(q, own)
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.trackedSourcesByFolder[q.Folder] = own
	return o, nil
}

func isSQLite(file string) bool {
	f, err := os.OpenFile(file, os.O_RDONLY|syscall.O_NONBLOCK|syscall.O_NOFOLLOW, 0)
	if err != nil {
		return false
	}
	defer func() { _ = f.Close() }()
	head := make([]byte, 16)
	_, err = f.ReadAt(head, 0)
	return err == nil && database.IsSQLite(head)
}

// writeStreamToDisk writes a stream to a file in the source's folder, and returns the outcome as JSON. restic then
// reads that file instead of the source's own files.
func (h *helperServer) writeStreamToDisk(ctx context.Context, q spoolRequest) ([]byte, error) {
	var order streamOrder
	dir := path.Join(h.workDir, q.Folder)
	if err := errors.Join(json.Unmarshal(q.Order, &order), os.Mkdir(dir, 0o700)); err != nil {
		return nil, err
	}
	file, err := os.OpenFile(path.Join(dir, q.File), os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return nil, err
	}
	buffered := bufio.NewWriterSize(file, 256<<10)
	read, err := order.writeStream(ctx, h.newAccess, buffered)
	if err = cmp.Or(err, buffered.Flush(), file.Close()); err != nil {
		_ = os.RemoveAll(dir) // The fallback method may need the same folder name.
		return json.Marshal(order.newOutcome(read, err))
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.streamPathByFolder[q.Folder] = path.Join(q.Folder, q.File)
	return json.Marshal(order.newOutcome(read, nil))
}

// prepareSourcesForRestic links the sources into the work directory, flushes their file systems and writes restic's
// arguments. It returns, for each folder, the folders of the PostgreSQL servers whose WAL directories were excluded
// from it.
func (h *helperServer) prepareSourcesForRestic(folders []string) (withoutWAL map[string][]string, _ error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	var options, paths []string
	var trees []*changes.ChangeTracker
	withoutWAL = map[string][]string{}
	for _, folder := range folders {
		if file, isStream := h.streamPathByFolder[folder]; isStream {
			paths = lists.AppendIfAbsent(paths, file)
			continue
		}
		t := h.trackedSourcesByFolder[folder]
		err := os.Symlink(path.Dir(t.Path), path.Join(h.workDir, folder))
		if err != nil && !errors.Is(err, fs.ErrExist) {
			return nil, err
		}
		withoutWAL[folder] = h.excludeWALDirectories(t)
		// Pass the source by its name, because restic would not store the owner and mode of ".".
		top := path.Join(folder, path.Base(t.Path))
		options = append(options, t.localSource.ResticOptions(path.Join(h.workDir, top))...)
		paths = append(paths, top)
		trees = append(trees, t.ChangeTracker)
	}
	return withoutWAL, cmp.Or(changes.FlushAndAwaitNewTimestamp(trees), host.WriteResticArgumentsFile(h.workDir, options, paths))
}

// locateUnreadFile maps a path that restic could not read back to its source and its path on the host. restic names the
// path either from the snapshot's root or within the helper's work directory.
func (h *helperServer) locateUnreadFile(named string) unreadFileLocation {
	folder, below, _ := strings.Cut(strings.TrimPrefix(strings.TrimPrefix(named, h.workDir), "/"), "/")
	t := h.trackedSource(folder)
	if t == nil {
		return unreadFileLocation{Folder: folder, Path: named}
	}
	relative := below
	if !t.IsFile() {
		_, inside, _ := strings.Cut(below, "/")
		relative = cmp.Or(inside, ".")
	}
	file := path.Join(path.Dir(t.Path), below)
	_, err := os.Lstat(file)
	return unreadFileLocation{
		Folder:         folder,
		Path:           file,
		HasChanged:     t.RecordUnreadPath(relative),
		IsGone:         errors.Is(err, fs.ErrNotExist),
		IsOfOpenBackup: t.isInOpenPostgresBackup(relative),
	}
}

// checkForChanges checks the requested sources for changed files concurrently, and copies these files if the request
// asks for that.
func (h *helperServer) checkForChanges(ctx context.Context, q changeCheckRequest) []changeCheckResult {
	step := changes.CompareOptions{IsPaused: q.IsPaused}
	if q.SetsAside {
		step.CopiesDir = path.Join(h.workDir, restic.ChangedFilesDir)
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, q.Limit)
		defer cancel()
	}
	return parallel.Map(q.Folders, parallel.Unlimited, func(folder string) (a changeCheckResult) {
		var err error
		t := h.trackedSource(folder)
		t.MountedSQLite = q.Mounted[folder]
		switch a.IsStill, err = t.CompareAndCopyChanges(ctx, step); {
		case errors.Is(err, context.DeadlineExceeded):
			a.IsTooSlow = true
		case errors.Is(err, changes.ErrCopyFailed):
			a.CopyError = err.Error()
		case err != nil:
			a.Error = err.Error()
		}
		a.HasChanged = t.HadChangesAtLastComparison()
		if len(t.statsCounter.stats.Owned) > 0 {
			a.Changed = t.ChangedPaths()
		}
		return a
	})
}

// copyChangesAndRecheck copies the changed files of running applications, and checks whether more have changed meanwhile.
func (h *helperServer) copyChangesAndRecheck(ctx context.Context, q changeCheckRequest) []changeCheckResult {
	h.firstAttemptMu.Lock()
	defer h.firstAttemptMu.Unlock()
	trees := h.checkForChanges(ctx, q)
	if slices.ContainsFunc(trees, changeCheckResult.isMoving) {
		h.recheckForChanges(ctx, q, trees)
	}
	return trees
}

// copyChangesWhilePaused pauses the requested containers, copies the sources' changed files, and unpauses the
// containers.
func (h *helperServer) copyChangesWhilePaused(
	ctx context.Context, q pauseRequest,
) (trees []changeCheckResult, p pauseOutcome, _ error) {
	h.pauseMu.Lock()
	defer h.pauseMu.Unlock()
	pool, err := host.NewLocalPool(q.Node, q.Socket)
	if err != nil {
		return nil, p, err
	}
	defer func() { _ = pool.Close() }()
	own, _ := pool.Host(q.Node) // The pool has exactly this host.
	var began time.Time
	err = own.WhilePaused(ctx, q.MachineID, q.Containers, q.Settle.Limit, func() {
		began = time.Now()
		if q.Hold != 0 {
			close(h.crossNodePauseSignals(q.Hold).begun)
			defer func() { p.WasHeld = h.crossNodePauseSignals(q.Hold).awaitReleaseWithinLimit(ctx, began) }()
		}
		trees = h.checkForChanges(ctx, q.Settle)
		// Some writers are still running, so only another comparison can show that nothing changed during the copy.
		if !q.Settle.IsPaused && slices.ContainsFunc(trees, changeCheckResult.isMoving) {
			h.recheckForChanges(ctx, q.Settle, trees)
		}
	})
	if !began.IsZero() {
		p.Took = min(time.Since(began), q.Settle.Limit)
	}
	if err != nil {
		p.Error = messageOrGuardRefusalDetail(err)
		p.IsAtLimit = errors.Is(err, host.ErrPauseTimedOut)
	}
	return trees, p, nil
}

// recheckForChanges checks each source that has not failed for changes once more, without copying, and replaces its
// result in trees.
func (h *helperServer) recheckForChanges(ctx context.Context, q changeCheckRequest, trees []changeCheckResult) {
	parallel.EachIndex(len(trees), parallel.Unlimited, func(i int) {
		if !trees[i].hasFailed() {
			trees[i] = h.checkForChanges(ctx, changeCheckRequest{Folders: q.Folders[i : i+1], Mounted: q.Mounted})[0]
		}
	})
}
