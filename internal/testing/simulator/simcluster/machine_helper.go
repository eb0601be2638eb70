package simcluster

import (
	"bytes"
	"context"
	"encoding/gob"
	"errors"
	"fmt"
	"io"
	"net"
	"path"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/simulator/simcluster/internal/simrestic"
	"github.com/requeen/requeen/internal/world/engine"
	"github.com/requeen/requeen/internal/world/helper/changes"
	"github.com/requeen/requeen/internal/world/host"
	"github.com/requeen/requeen/internal/world/source"
)

// helperRequest and helperResponse have those fields of the helper's protocol that the simulated one needs. No file
// changes while it is read, so nothing is paused. The helper reports a full disk, so that each stream gets a restic of
// its own, and leaves PostgreSQL to pg_basebackup.
type helperRequest struct {
	ID      int
	Observe *observeRequest
	LayOut  []string
	Settle  *struct{ Folders []string }
	Changes []string
	Archive *struct{ Folder string }
	Exec    *source.ContainerCommand
	Catch   *undoRequest

	PrepareCaught, DropCaught string
}

type observeRequest struct {
	Folder    string
	Source    host.DataSource
	MayShrink []string
	Owned     []state.OwnedPath
	UndoID    string
}

type helperResponse struct {
	ID       int
	Error    string
	Observed observation
	Trees    []observation
	Chunk    archiveChunk
	Output   *source.ContainerOutput

	IsCaught, HasChanges bool
	Caught               map[string]observation
}

type archiveChunk struct {
	Data   []byte
	IsLast bool
}

// observation is a source as the helper has found it.
type observation struct {
	Path    string
	At      time.Time
	Markers []string
	Size    changes.Size
	Census  *source.FileStats
	IsStill bool

	Changes  []changes.Entry
	RootName string

	files   *inode
	archive []byte
}

func (l *login) RunReadHelper(ctx context.Context, _, _ string, stdin io.Reader, stdout io.Writer) error {
	if err := l.ping(ctx, "ReadHelper"); err != nil {
		return err
	}
	_, _ = io.WriteString(stdout, "requeen-reads\n")
	requests, responses, observed := gob.NewDecoder(stdin), gob.NewEncoder(stdout), map[string]observation{}
	for response := (helperResponse{}); responses.Encode(response) == nil; {
		var q helperRequest
		if requests.Decode(&q) != nil {
			break
		}
		answer := func(m *machine) error { response = l.answerHelper(m, q, observed); return nil }
		if q.Exec != nil {
			access := func(*host.Pool) source.ClusterAccess { return helperAccess{ctx: ctx, login: l} }
			response = helperResponse{ID: q.ID, Output: mustGet(q.Exec.Run(ctx, access))}
		} else if q.Archive != nil { // Scripts name the reading of a full archive alike, whoever writes it.
			if err := l.do(ctx, "OpenSource", answer); err != nil {
				response = helperResponse{ID: q.ID, Error: err.Error()}
			}
		} else if err := l.do(ctx, q.callName(), answer); err != nil {
			return err
		}
	}
	return nil
}

func (l *login) answerHelper(m *machine, q helperRequest, observed map[string]observation) helperResponse {
	response, folders := helperResponse{ID: q.ID}, q.Changes
	switch {
	case q.Observe != nil && m.find(q.Observe.Source.Path) == nil:
		response.Error = q.Observe.Source.Path + " is neither a directory nor a regular file"
	case q.Observe != nil:
		response.Observed = m.observe(*q.Observe)
		observed[q.Observe.Folder] = response.Observed
		m.saveBaseline(*q.Observe, response.Observed)
	case q.Catch != nil:
		response.HasChanges, response.Error = m.catchChanges(*q.Catch)
		response.IsCaught = true
	case q.PrepareCaught != "":
		response.Caught, response.Error = l.prepareCaughtChanges(m, q.PrepareCaught)
	case q.DropCaught != "":
		delete(m.undos, q.DropCaught)
	case q.LayOut != nil:
		l.laidOut = map[string]simrestic.File{}
		for _, folder := range q.LayOut {
			o := observed[folder]
			l.laidOut[folder] = simrestic.File{Entries: map[string]simrestic.File{path.Base(o.Path): o.files.asResticFile()}}
		}
	case q.Archive != nil:
		response.Chunk = archiveChunk{observed[q.Archive.Folder].archive, true}
	case q.Settle != nil:
		folders = q.Settle.Folders
	}
	for _, folder := range folders {
		response.Trees = append(response.Trees, observed[folder])
	}
	return response
}

func (m *machine) observe(q observeRequest) observation {
	archive := m.packSource(q.Source)
	o := observation{Path: q.Source.Path, At: time.Now(), IsStill: true, files: mustGet(unpack(bytes.NewReader(archive.Bytes())))}
	o.archive = archive.Bytes()
	o.Census = mustGet(source.FileStatsOfArchive(archive, q.MayShrink, q.Owned))
	if o.files.find("PG_VERSION") != nil {
		o.Markers = []string{"PG_VERSION"}
	}
	o.Size.Entries = 1
	o.files.walk("", func(_ string, entry *inode) bool {
		o.Size.Entries, o.Size.Bytes = o.Size.Entries+1, o.Size.Bytes+int64(len(entry.content))
		return true
	})
	return o
}

func (n *inode) asResticFile() simrestic.File {
	f := simrestic.File{Content: n.content, Modified: n.modified}
	if n.entries != nil {
		f.Entries = map[string]simrestic.File{}
	}
	for name, entry := range n.entries {
		f.Entries[name] = entry.asResticFile()
	}
	return f
}

// runStreamHelper runs the real code of "host-helper stream". It returns the stream, and the line with the outcome.
func (l *login) runStreamHelper(ctx context.Context, order []byte) (content, outcome string) {
	var stdout, stderr strings.Builder
	access := func(*host.Pool) source.ClusterAccess { return helperAccess{ctx: ctx, login: l} }
	source.RunStreamHelper(access, bytes.NewReader(order), &stdout, &stderr)
	return stdout.String(), strings.TrimSpace(stderr.String())
}

// helperAccess is the helper's access to its own host. A stream needs nothing else, so the embedded interface is nil.
type helperAccess struct {
	source.ClusterAccess
	ctx   context.Context
	login *login
}

func (a helperAccess) Host(string) (host.Machine, error) { return a.login, nil }
func (helperAccess) Now() time.Time                      { return time.Now() }

func (a helperAccess) WithEngineClient(ctx context.Context, node string, _ time.Duration, f func(context.Context, *engine.Client) error) error {
	client, err := engine.New(func(context.Context) (net.Conn, error) { return a.login.DialSocket(a.ctx, engineSocket) })
	if err != nil {
		return err
	}
	if err := errors.Join(f(ctx, client), client.Close()); err != nil {
		return fmt.Errorf("%s: %w", node, err)
	}
	return nil
}
