package source

import (
	"bufio"
	"cmp"
	"context"
	"encoding/gob"
	"errors"
	"fmt"
	"io"
	"strings"
	"sync"
	"time"

	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/helper/changes"
	"github.com/requeen/requeen/internal/world/host"
	"github.com/requeen/requeen/internal/world/imagetar"
)

// requeen and "host-helper read" are the same program, and exchange gob over the helper's standard input and output.

// greeting comes before the first answer: a login shell may print.
const greeting = "requeen-reads\n"

// request has one of its fields beside ID set.
type request struct {
	ID      int
	Observe *observeRequest
	Spool   *spoolRequest
	Images  *imagesRequest
	LayOut  []string // the folders that restic is to read
	Locate  []string // paths as restic names them
	Settle  *settleRequest
	Pause   *pauseRequest
	Changes []string // the folders whose changes are wanted; restic is to read their copies
	// AwaitHold is answered once the pause with that Hold has begun. EndHold lets that pause end.
	AwaitHold, EndHold int
	// StartBackup opens a backup on the PostgreSQL of an observed tree. StopBackup and CloseBackup name that folder.
	StartBackup             *startBackupRequest
	StopBackup, CloseBackup string
}

type observeRequest struct {
	Folder    string
	Source    host.DataSource
	MayShrink []string // patterns of files
	Owned     []state.OwnedPath
}

type spoolRequest struct {
	Folder, File string
	Order        []byte // a streamOrder
}

type settleRequest struct {
	Folders             []string
	SetsAside, IsPaused bool
	Limit               time.Duration              // for the copies
	Mounted             map[string]changes.Mounted // by folder
}

// pauseRequest is a settleRequest during a pause. The helper begins and ends the pause, so no pause waits for the
// network or for requeen's machine, but for one with a Hold, up to holdLimit.
type pauseRequest struct {
	Settle                  settleRequest
	Node, MachineID, Socket string
	Containers              []string // their IDs
	Hold                    int
}

// pauseOutcome is what came of a pause. After an error the containers were not paused all the while.
type pauseOutcome struct {
	Took      time.Duration
	Error     string
	IsAtLimit bool
	WasHeld   bool // until its EndHold
}

func (p pauseOutcome) failure() error {
	switch {
	case p.IsAtLimit:
		return host.ErrPauseLimit
	case p.Error != "":
		return errors.New(p.Error)
	}
	return nil
}

// answer has the fields that its request asks for. The first has the ID 0, and describes the helper.
type answer struct {
	ID       int
	Error    string
	Dir      string // that restic reads
	Free     int64  // bytes there
	Observed observed
	Outcome  []byte                      // a streamOutcome
	Archives map[string]imagetar.Archive // by folder
	Located  []located
	Trees    []treeAnswer // none where a pause has not begun
	Pause    pauseOutcome

	HasStartedBackup bool
	WithoutWAL       map[string][]string // for a folder that lacks separate WAL directories, the folders of their servers
}

type observed struct {
	Path                   string // without links
	IsFile                 bool
	At                     time.Time // before the walk
	Apart, SQLite, Markers []string
	Size                   changes.Size
	Census                 *census
}

type located struct {
	Folder, Path       string
	HasChanged, IsGone bool
	IsOfOpenBackup     bool // it is in the data directory of a PostgreSQL whose backup is open
}

type treeAnswer struct {
	IsStill, IsTooSlow bool
	HasChanged         bool     // since it was observed
	Changed            []string // the paths that have, of a shared directory
	Error, CopyError   string
	Size               changes.Size
	Census             *census
	Changes            []changes.Entry
}

func (a treeAnswer) hasFailed() bool { return a.IsTooSlow || a.Error != "" || a.CopyError != "" }

// helper is "host-helper read" on a host. Its methods may be called from several goroutines.
type helper struct {
	dir  string
	free int64

	input io.Closer
	kill  context.CancelFunc
	ended chan struct{}
	err   error // why it has ended

	sending  sync.Mutex
	requests *gob.Encoder
	mu       sync.Mutex
	waiting  map[int]chan answer
	lastID   int
}

func startHelper(ctx context.Context, h host.Machine, machineID, program string) (*helper, error) {
	session, kill := context.WithCancel(context.WithoutCancel(ctx)) // it removes its files once its input ends
	stdin, input := io.Pipe()
	output, stdout := io.Pipe()
	first := make(chan answer, 1)
	c := &helper{input: input, kill: kill, ended: make(chan struct{}), requests: gob.NewEncoder(input), waiting: map[int]chan answer{0: first}}
	go func() {
		err := h.RunReadHelper(session, machineID, program, stdin, stdout)
		c.err = cmp.Or(err, fmt.Errorf("%s: requeen's helper has ended there: it was killed, or RQ_HELPER names another version", h.Target().Name))
		_, _ = stdin.CloseWithError(c.err), stdout.Close()
		close(c.ended)
	}()
	go c.receive(output)
	a, err := c.await(ctx, first)
	if err != nil {
		c.close()
		return nil, err
	}
	c.dir, c.free = a.Dir, a.Free
	return c, nil
}

func (c *helper) receive(output *io.PipeReader) {
	defer func() { _, _ = c.input.Close(), output.Close() }()
	in := bufio.NewReader(output)
	for line := ""; !strings.HasSuffix(line, greeting); {
		var err error
		if line, err = in.ReadString('\n'); err != nil {
			return
		}
	}
	for answers := gob.NewDecoder(in); ; {
		var a answer
		if answers.Decode(&a) != nil {
			return
		}
		c.mu.Lock()
		if to := c.waiting[a.ID]; to != nil {
			to <- a
		}
		delete(c.waiting, a.ID)
		c.mu.Unlock()
	}
}

func (c *helper) call(ctx context.Context, q request) (answer, error) {
	answered := make(chan answer, 1)
	c.mu.Lock()
	c.lastID++
	q.ID, c.waiting[c.lastID] = c.lastID, answered
	c.mu.Unlock()
	go func() { // a host that hangs takes no input
		c.sending.Lock()
		defer c.sending.Unlock()
		_ = c.requests.Encode(q) // which fails only once the helper ends
	}()
	a, err := c.await(ctx, answered)
	wanted := len(q.Changes)
	if q.Settle != nil {
		wanted = len(q.Settle.Folders)
	} else if q.Pause != nil && (a.Pause.Error == "" || a.Trees != nil) {
		wanted = len(q.Pause.Settle.Folders)
	}
	if err == nil && (len(a.Trees) != wanted || len(a.Located) != len(q.Locate)) {
		return answer{}, errors.New("requeen's helper has answered another question: RQ_HELPER may name another version")
	}
	return a, err
}

func (c *helper) await(ctx context.Context, answered chan answer) (answer, error) {
	select {
	case a := <-answered:
		if a.Error != "" {
			return answer{}, errors.New(a.Error)
		}
		return a, nil
	case <-c.ended:
		return answer{}, c.err
	case <-ctx.Done():
		return answer{}, context.Cause(ctx)
	}
}

// cleanupPatience is how long a helper may take to remove its files. The next one removes what is left.
const cleanupPatience = 10 * time.Second

func (c *helper) close() {
	_ = c.input.Close()
	defer c.kill()
	select {
	case <-c.ended:
	case <-time.After(cleanupPatience):
	}
}
