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
	"github.com/requeen/requeen/internal/world/helper/changes"
	"github.com/requeen/requeen/internal/world/host"
)

// hostHelper is the side of the helper that runs on the host. It lays the sources out in a directory, each in its
// folder: that of a tree is a link to the directory around the source, which restic follows on its way to a path.
type hostHelper struct {
	doors   func(*host.Pool) Doors
	dir     string
	pausing sync.Mutex // held during a pause

	mu      sync.Mutex
	trees   map[string]*hostTree // by folder
	holds   map[int]hold
	streams map[string]string // the path of each one's file or pieces, by folder
}

type hostTree struct {
	*changes.Tree
	place   host.OwnPlace
	counter *fileCounter // of the last walk
	backup  *openBackup  // of the PostgreSQL in it, or nil
}

// RunReadHelper is what "requeen host-helper read DIR" does on a host: it answers requests until its input ends, and
// then removes its files. It returns the exit status.
func RunReadHelper(doors func(*host.Pool) Doors, stateDir string, stdin io.Reader, stdout, stderr io.Writer) int {
	signal.Ignore(syscall.SIGHUP, syscall.SIGPIPE)
	dir, remove, err := newWorkDirectory(stateDir)
	if err != nil {
		_, _ = fmt.Fprintln(stderr, "requeen host-helper:", err)
		return 1
	}
	defer remove()
	h := &hostHelper{doors: doors, dir: dir, trees: map[string]*hostTree{}, streams: map[string]string{}, holds: map[int]hold{}}
	defer h.pausing.Lock() // the containers run again before the helper ends
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	var sending sync.Mutex
	_, _ = io.WriteString(stdout, greeting)
	answers := gob.NewEncoder(stdout)
	send := func(a answer) {
		sending.Lock()
		defer sending.Unlock()
		_ = answers.Encode(a) // where nobody listens, the input ends too
	}
	send(answer{Dir: dir, Free: changes.Free(dir)})
	for requests := gob.NewDecoder(stdin); ; {
		var q request
		if requests.Decode(&q) != nil {
			return 0
		}
		go func() {
			a, err := h.answer(ctx, q)
			if a.ID = q.ID; err != nil {
				a.Error = err.Error()
			}
			send(a)
		}()
	}
}

// newWorkDirectory makes a directory that is locked while this process lives, and removes those of dead ones.
func newWorkDirectory(stateDir string) (dir string, remove func(), err error) {
	all := path.Join(stateDir, "reading")
	if err = os.MkdirAll(all, 0o700); err == nil {
		all, err = filepath.EvalSymlinks(all)
	}
	if err != nil {
		return "", nil, err
	}
	turn, err := lockDirectory(all, 0)
	if err != nil {
		return "", nil, err
	}
	defer func() { _ = turn.Close() }()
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
	return dir, func() { _, _ = os.RemoveAll(dir), own.Close() }, os.Mkdir(path.Join(dir, restic.CopiesDir), 0o700)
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

func (h *hostHelper) answer(ctx context.Context, q request) (a answer, err error) {
	switch {
	case q.Observe != nil:
		a.Observed, err = h.observe(ctx, *q.Observe)
	case q.Spool != nil:
		a.Outcome, err = h.spool(ctx, *q.Spool)
	case q.Images != nil:
		a.Archives, err = h.saveImages(ctx, *q.Images)
	case q.LayOut != nil:
		a.WithoutWAL, err = h.layOut(q.LayOut)
		debug.FreeOSMemory() // restic runs next
	case q.Locate != nil:
		a.Located = lists.Map(q.Locate, h.locate)
	case q.Settle != nil:
		a.Trees = h.settle(ctx, *q.Settle)
	case q.Pause != nil:
		a.Trees, a.Pause, err = h.settlePaused(ctx, *q.Pause)
	case q.AwaitHold != 0:
		select {
		case <-h.hold(q.AwaitHold).begun:
		case <-ctx.Done():
			err = ctx.Err()
		}
	case q.EndHold != 0:
		close(h.hold(q.EndHold).ended)
	case q.Changes != nil:
		a.Trees, err = h.layOutChanges(q.Changes)
	case q.StartBackup != nil:
		a.HasStartedBackup, err = h.startBackup(ctx, *q.StartBackup)
	case q.StopBackup != "":
		err = h.stopBackup(q.StopBackup)
	case q.CloseBackup != "":
		err = h.closeBackup(q.CloseBackup)
	}
	return a, err
}

// layOutChanges returns the changes of some trees, and makes their contents ready for restic.
func (h *hostHelper) layOutChanges(folders []string) (trees []treeAnswer, _ error) {
	paths := []string{restic.CopiesDir}
	for _, folder := range folders {
		t := h.tree(folder)
		a := treeAnswer{Size: t.Size, Changes: t.Changes()}
		if b := t.backup; b != nil { // the census of its first walk stays, which has the omitted files
			a.Changes, paths = append(a.Changes, b.added...), append(paths, b.walPaths...)
			a.Size.Entries += b.size.Entries
			a.Size.Bytes += b.size.Bytes
		} else {
			a.Census = t.counter.resultIn(t.Path)
		}
		trees = append(trees, a)
	}
	return trees, host.WriteResticArguments(h.dir, nil, paths)
}

func (h *hostHelper) tree(folder string) *hostTree {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.trees[folder]
}

func (h *hostHelper) observe(ctx context.Context, q observeRequest) (o observed, _ error) {
	place, err := host.FindOwnPlace(ctx, q.Source, "/proc/self/mountinfo")
	if err != nil {
		return o, err
	}
	if own, isInside := strings.CutPrefix(path.Dir(h.dir), place.Path+"/"); isInside {
		place.Exclude = append(place.Exclude, "/"+host.LiteralPattern(own))
	}
	var mu sync.Mutex
	candidates := map[string]bool{}
	s, own := place.Source(), &hostTree{place: place}
	s.BeginCount = func() func(changes.File) {
		own.counter = newFileCounter(q.MayShrink, q.Owned...)
		return own.counter.addFile
	}
	s.Visit = func(relative string) {
		file, mayBe := database.MayBeSQLite(relative)
		if _, isMarker := database.StoreOf(relative); mayBe || isMarker {
			mu.Lock()
			defer mu.Unlock()
			if candidates[file] = candidates[file] || mayBe; isMarker {
				o.Markers = append(o.Markers, relative)
			}
		}
	}
	o.At = time.Now()
	t, err := changes.Observe(s)
	if err != nil {
		return o, err
	}
	for _, file := range slices.Sorted(maps.Keys(candidates)) {
		if candidates[file] && !t.IsFile() && isSQLite(path.Join(place.Path, file)) {
			o.SQLite = append(o.SQLite, "./"+file)
		}
	}
	if t.IsFile() && isSQLite(place.Path) {
		o.SQLite = []string{"."}
	}
	o.Path, o.IsFile, o.Apart, o.Size = place.Path, t.IsFile(), place.Apart, t.Size
	own.Tree, o.Census = t, own.counter.resultIn(t.Path)
	h.mu.Lock()
	defer h.mu.Unlock()
	h.trees[q.Folder] = own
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

// spool writes a stream into its folder. It takes the place of the source's tree.
func (h *hostHelper) spool(ctx context.Context, q spoolRequest) ([]byte, error) {
	var order streamOrder
	dir := path.Join(h.dir, q.Folder)
	if err := errors.Join(json.Unmarshal(q.Order, &order), os.Mkdir(dir, 0o700)); err != nil {
		return nil, err
	}
	file, err := os.OpenFile(path.Join(dir, q.File), os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return nil, err
	}
	buffered := bufio.NewWriterSize(file, 256<<10)
	read, err := order.write(ctx, h.doors, buffered)
	if err = cmp.Or(err, buffered.Flush(), file.Close()); err != nil {
		_ = os.RemoveAll(dir) // the next method may need its name
		return json.Marshal(order.outcome(read, err))
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.streams[q.Folder] = path.Join(q.Folder, q.File)
	return json.Marshal(order.outcome(read, nil))
}

// layOut makes the folders ready for restic.
func (h *hostHelper) layOut(folders []string) (withoutWAL map[string][]string, _ error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	var options, paths []string
	var trees []*changes.Tree
	withoutWAL = map[string][]string{}
	for _, folder := range folders {
		if file, isStream := h.streams[folder]; isStream {
			paths = lists.AppendNew(paths, file)
			continue
		}
		t := h.trees[folder]
		if err := os.Symlink(path.Dir(t.Path), path.Join(h.dir, folder)); err != nil && !errors.Is(err, fs.ErrExist) {
			return nil, err
		}
		withoutWAL[folder] = h.omitSeparateWAL(t)
		top := path.Join(folder, path.Base(t.Path)) // by its name: of "." restic would not keep the owner and the mode
		options, paths, trees = append(options, t.place.ResticOptions(path.Join(h.dir, top))...), append(paths, top), append(trees, t.Tree)
	}
	return withoutWAL, cmp.Or(changes.Flush(trees), host.WriteResticArguments(h.dir, options, paths))
}

// locate finds the source of a path that restic names: from the top of the snapshot, or in the helper's directory.
func (h *hostHelper) locate(named string) located {
	folder, below, _ := strings.Cut(strings.TrimPrefix(strings.TrimPrefix(named, h.dir), "/"), "/")
	t := h.tree(folder)
	if t == nil {
		return located{Folder: folder, Path: named}
	}
	relative := below
	if !t.IsFile() {
		_, inside, _ := strings.Cut(below, "/")
		relative = cmp.Or(inside, ".")
	}
	file := path.Join(path.Dir(t.Path), below)
	_, err := os.Lstat(file)
	return located{Folder: folder, Path: file, HasChanged: t.NoteUnread(relative), IsGone: errors.Is(err, fs.ErrNotExist),
		IsOfOpenBackup: t.holdsOpenBackup(relative)}
}

func (h *hostHelper) settle(ctx context.Context, q settleRequest) []treeAnswer {
	step := changes.Step{IsPaused: q.IsPaused}
	if q.SetsAside {
		step.Into = path.Join(h.dir, restic.CopiesDir)
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, q.Limit)
		defer cancel()
	}
	return parallel.Map(q.Folders, parallel.All, func(folder string) (a treeAnswer) {
		var err error
		t := h.tree(folder)
		t.Mounted = q.Mounted[folder]
		switch a.IsStill, err = t.Settle(ctx, step); {
		case errors.Is(err, context.DeadlineExceeded):
			a.IsTooSlow = true
		case errors.Is(err, changes.ErrCopy):
			a.CopyError = err.Error()
		case err != nil:
			a.Error = err.Error()
		}
		if a.HasChanged = t.HasChanged(); len(t.counter.census.Owned) > 0 {
			a.Changed = t.ChangedPaths()
		}
		return a
	})
}

// settlePaused is settle while containers are paused.
func (h *hostHelper) settlePaused(ctx context.Context, q pauseRequest) (trees []treeAnswer, p pauseOutcome, _ error) {
	h.pausing.Lock()
	defer h.pausing.Unlock()
	pool, err := host.NewOwnPool(q.Node, q.Socket)
	if err != nil {
		return nil, p, err
	}
	defer func() { _ = pool.Close() }()
	own, _ := pool.Host(q.Node) // the pool's only one
	var began time.Time
	err = own.WhilePaused(ctx, q.MachineID, q.Containers, q.Settle.Limit, func() {
		if began = time.Now(); q.Hold != 0 {
			close(h.hold(q.Hold).begun)
			defer func() { p.WasHeld = h.hold(q.Hold).awaitEnd(ctx, began) }()
		}
		trees = h.settle(ctx, q.Settle)
		isMoving := func(a treeAnswer) bool { return !a.IsStill && !a.hasFailed() }
		if !q.Settle.IsPaused && slices.ContainsFunc(trees, isMoving) { // a writer runs on, so only a further comparison shows a quiet instant
			h.compareAgain(ctx, q.Settle, trees)
		}
	})
	if !began.IsZero() {
		p.Took = min(time.Since(began), q.Settle.Limit)
	}
	if err != nil {
		p.Error, p.IsAtLimit = causeOf(err), errors.Is(err, host.ErrPauseLimit)
	}
	return trees, p, nil
}

// compareAgain replaces the answers of the trees that have not failed.
func (h *hostHelper) compareAgain(ctx context.Context, q settleRequest, trees []treeAnswer) {
	parallel.Indexes(len(trees), parallel.All, func(i int) {
		if !trees[i].hasFailed() {
			trees[i] = h.settle(ctx, settleRequest{Folders: q.Folders[i : i+1], Mounted: q.Mounted})[0]
		}
	})
}
