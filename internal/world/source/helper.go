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

// requeen and "host-helper read" exchange gob messages over the helper's standard input and output. The helper may be
// another release of the same program, and gob matches fields by name, so the fields of these messages must keep their
// names.

// helperProtocolGreeting precedes the helper's first answer, so that requeen can skip anything that a login shell prints.
const helperProtocolGreeting = "requeen-reads\n"

// helperRequest asks the helper on a host for one operation. Exactly one field besides ID is set.
type helperRequest struct {
	ID int
	// Observe records the state of a source's files before restic reads them.
	Observe *observeRequest
	// Spool writes a stream to the host's disk.
	Spool *spoolRequest
	// Images saves several images to the host's disk.
	Images *saveImagesRequest
	// LayOut lists the source folders to prepare for restic.
	LayOut []string
	// Locate lists paths from restic's messages, which the helper maps back to their sources.
	Locate []string
	// Settle checks sources for changed files, and optionally copies them.
	Settle *changeCheckRequest
	// Pause does the same as Settle while containers are paused.
	Pause *pauseRequest
	// Changes lists the source folders whose changed entries the helper returns. It also prepares the copies of these
	// entries for restic.
	Changes []string
	// Hold selects the files of sources that Settle and Pause copy for a full archive, although they have not changed.
	Hold []holdRequest
	// Archive returns the next chunk of a source's full archive.
	Archive *archiveRequest
	// AwaitHold and EndHold refer to a pause by its Hold number. AwaitHold is answered once that pause has begun, and
	// EndHold allows the pause to end.
	AwaitHold, EndHold int
	// StartBackup starts a base backup on the PostgreSQL server of an observed source.
	StartBackup *startBackupRequest
	// VerifyPages verifies the data pages of a server with an open base backup.
	VerifyPages *verifyPagesRequest
	// StopBackup and CloseBackup name the folder of a source whose PostgreSQL base backup is to be stopped or closed.
	StopBackup, CloseBackup string
	// Exec runs a short command in a container.
	Exec *ContainerCommand
	// Catch keeps what has changed in the sources of an undo since they were observed.
	Catch *undoRequest
	// PrepareCaught returns these changes, and prepares their copies for restic. DropCaught removes them. Each is the ID of
	// the undo's backup.
	PrepareCaught, DropCaught string
}

type observeRequest struct {
	Folder       string
	Source       host.DataSource
	MayShrink    []string // MayShrink lists the patterns of the files that are declared as logs or caches.
	Owned        []state.OwnedPath
	IsForArchive bool
	// UndoID is the ID of the undo for which the baseline is saved, or "".
	UndoID string
	// WaitsItsTurn lets only maxConcurrentSources such walks run at once.
	WaitsItsTurn bool
}

type spoolRequest struct {
	Folder, File string
	Order        []byte // Order is a streamOrder, encoded as JSON.
}

// changeCheckRequest asks the helper to check sources for changed files, and optionally to copy these files.
type changeCheckRequest struct {
	Folders []string
	// SetsAside asks for copies of the changed files. IsPaused reports that all of their writers are paused.
	SetsAside, IsPaused bool
	// IsFirstAttempt makes the helper wait for other such requests, and check once more after it has copied anything.
	IsFirstAttempt bool
	// Limit is how long the copying may take.
	Limit time.Duration
	// Mounted locates the SQLite files that are mounted on their own, by source folder.
	Mounted map[string]changes.MountedSQLiteFile
}

// pauseRequest asks the helper to copy changed files while containers are paused. The helper itself pauses and unpauses
// them, so the pause never waits for the network or for requeen's machine. Only a pause with a Hold does, for at most
// maxCrossNodePauseWait.
type pauseRequest struct {
	Settle                  changeCheckRequest
	Node, MachineID, Socket string
	Containers              []string // Containers lists the IDs of the containers to pause.
	// Hold numbers a pause that must last until requeen ends it. It is 0 for other pauses.
	Hold int
}

// pauseOutcome is the result of pausing containers. If Error is set, the containers were not paused for the whole time.
type pauseOutcome struct {
	Took      time.Duration
	Error     string
	IsAtLimit bool
	WasHeld   bool // WasHeld reports that the pause lasted until requeen sent EndHold.
}

func (p pauseOutcome) err() error {
	switch {
	case p.IsAtLimit:
		return host.ErrPauseTimedOut
	case p.Error != "":
		return errors.New(p.Error)
	}
	return nil
}

// helperResponse is the helper's response to a request, and has only the fields that the request asks for. The first
// answer has the ID 0, and describes the helper's work directory.
type helperResponse struct {
	ID       int
	Error    string
	Dir      string // Dir is the helper's work directory, which restic reads.
	Free     int64  // Free is the number of free bytes on the disk of Dir.
	Observed sourceObservation
	Outcome  []byte                      // Outcome is a streamOutcome, encoded as JSON.
	Archives map[string]imagetar.Archive // Archives holds the saved images, by source folder.
	Located  []unreadFileLocation
	// Trees has one result for each requested folder. It is empty if a pause could not begin.
	Trees []changeCheckResult
	Pause pauseOutcome

	// HasHeldFiles and LacksRoom answer Hold. LacksRoom reports that all files of a source do not fit.
	HasHeldFiles, LacksRoom bool
	Chunk                   archiveChunk

	// IsCaught and HasChanges answer Catch. Caught answers PrepareCaught, by source folder.
	IsCaught, HasChanges bool
	Caught               map[string]changeCheckResult

	Output *ContainerOutput // Output answers Exec.

	HasStartedBackup bool
	WALBase          *state.WALBase // WALBase answers StopBackup.
	Pages            *verifyPagesProgress
	// WithoutWAL maps each source folder from which WAL directories were excluded to the folders of the PostgreSQL
	// servers that own them.
	WithoutWAL map[string][]string
}

// sourceObservation describes a volume or directory as the helper found it on its first walk.
type sourceObservation struct {
	Path                   string // Path is the source's path on the host, with symbolic links resolved.
	IsFile                 bool
	At                     time.Time // At is the host's time just before the walk.
	Apart, SQLite, Markers []string
	Size                   changes.Size
	Summary                changes.Summary
	Census                 *fileStats
}

// unreadFileLocation describes a file that restic could not read: its source, its path on the host and its current
// state.
type unreadFileLocation struct {
	Folder, Path       string
	HasChanged, IsGone bool
	// IsOfOpenBackup reports that the file is in the data directory of a PostgreSQL server with an open base backup.
	IsOfOpenBackup bool
}

// changeCheckResult is the result of checking one source for changed files.
type changeCheckResult struct {
	// IsStill reports that the source's copy now shows a single point in time. IsTooSlow reports that copying the
	// changed files exceeded the time limit.
	IsStill, IsTooSlow bool
	HasChanged         bool // HasChanged reports that files have changed since the first walk.
	// Changed lists the changed paths, but only for a directory that several applications share.
	Changed          []string
	Error, CopyError string
	Size             changes.Size
	Census           *fileStats
	Changes          []changes.Entry
	RootName         string // RootName is the name of the source's directory. Only caught changes have it.
}

func (a changeCheckResult) isMoving() bool { return !a.IsStill && !a.hasFailed() }

func (a changeCheckResult) hasFailed() bool { return a.IsTooSlow || a.Error != "" || a.CopyError != "" }

// helperClient is the client for a "host-helper read" process on a host. It is safe for concurrent use.
type helperClient struct {
	workDir   string
	freeBytes int64

	input io.Closer
	kill  context.CancelFunc
	ended chan struct{}
	err   error // err is the reason why the helper process has ended.

	sendMu       sync.Mutex
	requests     *gob.Encoder
	mu           sync.Mutex
	pendingCalls map[int]chan helperResponse
	lastID       int
}

func startHelper(ctx context.Context, h host.Machine, machineID, program string) (*helperClient, error) {
	c, first := launchHelper(ctx, h, machineID, program)
	a, err := c.awaitResponse(ctx, first)
	if err != nil {
		c.close()
		return nil, err
	}
	c.workDir, c.freeBytes = a.Dir, a.Free
	return c, nil
}

// launchHelper starts a helper, and returns the channel of its first answer. Requests need not wait for that.
func launchHelper(ctx context.Context, h host.Machine, machineID, program string) (*helperClient, chan helperResponse) {
	// Cancelling ctx must not kill the helper, which removes its files once its input ends.
	session, kill := context.WithCancel(context.WithoutCancel(ctx))
	stdin, input := io.Pipe()
	output, stdout := io.Pipe()
	first := make(chan helperResponse, 1)
	c := &helperClient{
		input:        input,
		kill:         kill,
		ended:        make(chan struct{}),
		requests:     gob.NewEncoder(input),
		pendingCalls: map[int]chan helperResponse{0: first},
	}
	go func() {
		err := h.RunReadHelper(session, machineID, program, stdin, stdout)
		c.err = cmp.Or(err, fmt.Errorf("%s: requeen's helper exited on the host: "+
			"it was killed, or RQ_HELPER names another version", h.Target().Name))
		_, _ = stdin.CloseWithError(c.err), stdout.Close()
		close(c.ended)
	}()
	go c.receiveResponses(output)
	return c, first
}

func (c *helperClient) receiveResponses(output *io.PipeReader) {
	defer func() { _, _ = c.input.Close(), output.Close() }()
	in := bufio.NewReader(output)
	for line := ""; !strings.HasSuffix(line, helperProtocolGreeting); {
		var err error
		if line, err = in.ReadString('\n'); err != nil {
			return
		}
	}
	for answers := gob.NewDecoder(in); ; {
		var a helperResponse
		if answers.Decode(&a) != nil {
			return
		}
		c.mu.Lock()
		if to := c.pendingCalls[a.ID]; to != nil {
			to <- a
		}
		delete(c.pendingCalls, a.ID)
		c.mu.Unlock()
	}
}

func (c *helperClient) call(ctx context.Context, q helperRequest) (helperResponse, error) {
	answered := make(chan helperResponse, 1)
	c.mu.Lock()
	c.lastID++
	q.ID = c.lastID
	c.pendingCalls[q.ID] = answered
	c.mu.Unlock()
	go func() { // Sending blocks if the host hangs.
		c.sendMu.Lock()
		defer c.sendMu.Unlock()
		_ = c.requests.Encode(q) // Encoding fails only once the helper has ended.
	}()
	a, err := c.awaitResponse(ctx, answered)
	if err != nil {
		return a, err
	}
	if len(a.Trees) != expectedSourceResultCount(q, a) || len(a.Located) != len(q.Locate) {
		return helperResponse{}, errUnexpectedHelperResponse
	}
	return a, nil
}

var errUnexpectedHelperResponse = errors.New("requeen's helper sent an unexpected response: " +
	"RQ_HELPER may name another version")

// expectedSourceResultCount returns the number of per-source results that the answer to a request must contain.
func expectedSourceResultCount(q helperRequest, a helperResponse) int {
	if q.Settle != nil {
		return len(q.Settle.Folders)
	}
	pauseFailedToBegin := a.Pause.Error != "" && a.Trees == nil
	if q.Pause != nil && !pauseFailedToBegin {
		return len(q.Pause.Settle.Folders)
	}
	return len(q.Changes)
}

func (c *helperClient) awaitResponse(ctx context.Context, answered chan helperResponse) (helperResponse, error) {
	select {
	case a := <-answered:
		if a.Error != "" {
			return helperResponse{}, errors.New(a.Error)
		}
		return a, nil
	case <-c.ended:
		return helperResponse{}, c.err
	case <-ctx.Done():
		return helperResponse{}, context.Cause(ctx)
	}
}

// helperCleanupTimeout is how long a helper may take to remove its files before it is killed. The next helper removes
// whatever is left.
const helperCleanupTimeout = 10 * time.Second

func (c *helperClient) close() {
	_ = c.input.Close()
	defer c.kill()
	select {
	case <-c.ended:
	case <-time.After(helperCleanupTimeout):
	}
}
