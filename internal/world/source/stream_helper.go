package source

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/application/database"
	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/repository/restic"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/host"
)

// streamOrder is the JSON request that asks the helper on a host to write a stream.
type streamOrder struct {
	Stream    stream
	Socket    string // Socket is the path of the Docker daemon's socket on the host.
	Databases []orderedDatabase
}

// orderedDatabase is the JSON form of a foundDatabase, with only the fields that the helper needs to copy the database.
type orderedDatabase struct {
	Database          state.Database
	Server            state.LocalDatabase
	Paths, Containers []string
	Survey            database.Survey
	PageSettings      database.PageSettings
	// NeedsWALBase stands for an empty Database.WAL, which the copy fills in, and which JSON omits.
	NeedsWALBase bool
}

// streamOutcome is the result of writing a stream. The helper prints it as JSON on its last line, after streamOutcomePrefix.
type streamOutcome struct {
	Read     streamed
	Error    string
	Database *int // Database is the index of the database whose copy method has failed, or nil.
}

// streamOutcomePrefix precedes the helper's result on standard error. It may appear in the middle of a line, because restic
// writes to standard error too.
const streamOutcomePrefix = "requeen-streamed "

// RunStreamHelper implements "requeen host-helper stream" on a host. It reads a request from stdin, writes the
// requested stream to stdout, and reports the outcome on stderr. It returns the exit status.
func RunStreamHelper(doors func(*host.Pool) ClusterAccess, stdin io.Reader, stdout, stderr io.Writer) int {
	var order streamOrder
	err := json.NewDecoder(stdin).Decode(&order)
	outcome := order.newOutcome(streamed{}, err)
	if err == nil {
		outcome = order.newOutcome(order.writeStream(context.Background(), doors, stdout))
	}
	line, _ := json.Marshal(outcome) // Encoding these types can't fail.
	_, _ = fmt.Fprintf(stderr, "%s%s\n", streamOutcomePrefix, line)
	if outcome.Error != "" {
		return 1
	}
	return 0
}

func (o streamOrder) newOutcome(read streamed, err error) streamOutcome {
	outcome := streamOutcome{Read: read}
	if failure := new(databaseCopyError); errors.As(err, &failure) {
		at := slices.IndexFunc(o.Databases, func(db orderedDatabase) bool {
			return slices.Equal(db.Paths, failure.db.pathsInSource)
		})
		outcome.Error = messageOrGuardRefusalDetail(failure.err)
		outcome.Database = &at
	} else if err != nil {
		outcome.Error = err.Error()
	}
	return outcome
}

// errorFor returns the error that the helper has reported for a stream, or nil. If a database's copy method has failed,
// the error is a databaseCopyError.
func (o streamOutcome) errorFor(s stream) error {
	if at := o.Database; at != nil && *at >= 0 && *at < len(s.Databases) {
		return &databaseCopyError{s.Databases[*at], errors.New(o.Error)}
	}
	if o.Error != "" {
		return errors.New(o.Error)
	}
	return nil
}

func (o streamOrder) writeStream(ctx context.Context, doors func(*host.Pool) ClusterAccess, to io.Writer) (streamed, error) {
	pool, err := host.NewLocalPool(o.Stream.Request.Source.Node, o.Socket)
	if err != nil {
		return streamed{}, err
	}
	defer func() { _ = pool.Close() }()
	for _, db := range o.Databases {
		if db.NeedsWALBase {
			db.Database.WAL = &state.WALBase{}
		}
		o.Stream.Databases = append(o.Stream.Databases, foundDatabase{
			Database: db.Database, server: db.Server, pathsInSource: db.Paths, writerContainers: db.Containers, survey: db.Survey,
			pageSettings: db.PageSettings,
		})
	}
	if o.Stream.Request.Source.Dump == nil {
		to = &restic.ZeroSwapWriter{To: to}
	}
	return New(doors(pool)).writeStream(ctx, o.Stream, to)
}

// encodeHelperRequest returns the JSON request that asks the helper to write the stream.
func (s stream) encodeHelperRequest(socket string) ([]byte, error) {
	s.Request = ports.DataRequest{
		Source: s.Request.Source, Host: state.Host{MachineID: s.Request.Host.MachineID}, Incremental: true,
	}
	o := streamOrder{Stream: s, Socket: socket}
	for _, db := range s.Databases {
		survey := database.Survey{Links: db.survey.Links}
		o.Databases = append(o.Databases, orderedDatabase{
			db.Database, db.server, db.pathsInSource, db.writerContainers, survey, db.pageSettings, db.WAL != nil,
		})
	}
	return json.Marshal(o)
}

// maxStreamBytesSpooledOnHost is the largest number of bytes of streams that may be written to a host's disk, to be read by the
// restic process that reads the host's files.
const maxStreamBytesSpooledOnHost = 2 << 30

// addStream adds a stream to the batch. A stream that is known to be small is spooled to the host's disk, which saves
// starting a separate restic process. size is 0 if the size is unknown.
func (b *snapshotBatch) addStream(ctx context.Context, it *batchItem, s stream, size int64) error {
	socket, err := b.access.EngineSocket(ctx, b.node)
	if err != nil {
		return err
	}
	order, err := s.encodeHelperRequest(socket)
	if err != nil {
		return err
	}
	d := &it.result.Data
	file := repository.StreamFileName(it.result.Data)
	d.TakenAt = b.access.Now().UTC()
	var read streamed
	if size > 0 && b.reserveSpoolSpace(size) {
		read, err = b.spoolStreamOnHost(ctx, s, spoolRequest{Folder: it.snapshotFolder.Name, File: file, Order: order})
	} else {
		it.snapshotFolder.SnapshotDir = ""
		run := host.ResticStreamRequest{
			MachineID: b.machineID, HelperPath: b.helperPath, HelperRequest: order, FileNameInSnapshot: file,
		}
		it.snapshotFolder.SourceSnapshotID, read, err = b.pipeStreamToRestic(ctx, s, run)
	}
	if err != nil {
		it.snapshotFolder.SourceSnapshotID = ""
		it.snapshotFolder.SnapshotDir = it.snapshotFolder.Name
		return err
	}
	it.snapshotFolder.RequiredEntryName = file
	it.result.Apart = read.Apart
	d.Stream = true
	d.Files, d.Bytes = read.Files, read.Bytes
	for i, db := range s.Databases {
		if db.Pages != nil {
			db.Pages.CorruptFiles = read.CorruptFiles[i]
		}
		if db.WAL != nil && i < len(read.WALBases) && read.WALBases[i] != nil {
			*db.WAL = *read.WALBases[i]
		}
	}
	if read.Changed != "" {
		d.Changed = true
		d.Failure = read.Changed
	}
	return nil
}

func (b *snapshotBatch) reserveSpoolSpace(bytes int64) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	if bytes > b.spoolBytesLeft {
		return false
	}
	b.spoolBytesLeft -= bytes
	return true
}

func (b *snapshotBatch) spoolStreamOnHost(ctx context.Context, s stream, q spoolRequest) (streamed, error) {
	spooled, err := b.helper.call(ctx, helperRequest{Spool: &q})
	var outcome streamOutcome
	if err == nil {
		err = json.Unmarshal(spooled.Outcome, &outcome)
	}
	b.addProgress(1) // This only shows activity. The stream's bytes count when restic reads them.
	return outcome.Read, cmp.Or(err, outcome.errorFor(s))
}

// pipeStreamToRestic runs a separate restic process on the host, into which the helper pipes the stream. It returns the
// ID of the snapshot.
func (b *snapshotBatch) pipeStreamToRestic(
	ctx context.Context, s stream, run host.ResticStreamRequest,
) (string, streamed, error) {
	report := streamOutputCollector{restic: restic.BackupReport{OnBytesProcessed: b.newProgressCallback()}}
	run.ConsumeOutputLine = report.parseLine
	snapshot, err := b.serveRepositoryForOneSnapshot(ctx, "", func(ctx context.Context, link host.ResticConnection) error {
		return b.host.BackUpStream(ctx, run, link)
	})
	read, err := report.verifiedSummary(s, err)
	return snapshot, read, err
}

// streamOutputCollector collects the output of the helper that writes a stream, and of the restic process that stores it.
type streamOutputCollector struct {
	restic  restic.BackupReport
	outcome *streamOutcome
}

func (r *streamOutputCollector) parseLine(line string) bool {
	_, text, is := strings.Cut(line, streamOutcomePrefix)
	if !is {
		return r.restic.ParseLine(line)
	}
	var outcome streamOutcome
	if json.Unmarshal([]byte(text), &outcome) != nil {
		return false
	}
	r.outcome = &outcome
	return true
}

// verifiedSummary returns the stream's summary, or an error unless the helper has written the whole stream and restic has stored
// the same number of bytes. failed is restic's error. The helper's error takes precedence, because it may have caused
// restic's.
func (r *streamOutputCollector) verifiedSummary(s stream, failed error) (streamed, error) {
	o, d := r.outcome, s.Request.Source
	switch {
	case o != nil && o.Error != "":
		return streamed{}, o.errorFor(s)
	case failed != nil && r.restic.FatalErrorMessage != "":
		return streamed{}, fmt.Errorf("%w: %s", failed, r.restic.FatalErrorMessage)
	case failed != nil:
		return streamed{}, failed
	case o == nil:
		return streamed{}, fmt.Errorf("%s: requeen's helper exited on the host before it finished reading %s: "+
			"it was killed, or RQ_HELPER names another version", d.Node, d.ID())
	case o.Read.Size != r.restic.ContentBytes:
		return streamed{}, fmt.Errorf("%s: restic has stored %d of the %d bytes of %s",
			d.Node, r.restic.ContentBytes, o.Read.Size, d.ID())
	}
	return o.Read, nil
}
