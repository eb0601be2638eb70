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

// streamOrder is a stream as the helper gets it.
type streamOrder struct {
	Stream    stream
	Socket    string // of the host's engine
	Databases []orderedDatabase
}

// orderedDatabase is what it takes to copy a foundDatabase.
type orderedDatabase struct {
	Database          state.Database
	Server            state.LocalDatabase
	Paths, Containers []string
	Survey            database.Survey
}

// streamOutcome is the helper's last line, behind outcomeWord.
type streamOutcome struct {
	Read     streamed
	Error    string
	Database *int // the index of the one whose method has failed
}

// outcomeWord may stand in the middle of a line: restic writes to the same place.
const outcomeWord = "requeen-streamed "

// RunStreamHelper is what "requeen host-helper stream" does on a host: it reads an order, writes that stream, and
// reports the outcome on stderr. It returns the exit status.
func RunStreamHelper(doors func(*host.Pool) Doors, stdin io.Reader, stdout, stderr io.Writer) int {
	var order streamOrder
	err := json.NewDecoder(stdin).Decode(&order)
	outcome := order.outcome(streamed{}, err)
	if err == nil {
		outcome = order.outcome(order.write(context.Background(), doors, stdout))
	}
	line, _ := json.Marshal(outcome) // of texts and numbers
	_, _ = fmt.Fprintf(stderr, "%s%s\n", outcomeWord, line)
	if outcome.Error != "" {
		return 1
	}
	return 0
}

func (o streamOrder) outcome(read streamed, err error) streamOutcome {
	outcome := streamOutcome{Read: read}
	if failure := new(copyError); errors.As(err, &failure) {
		at := slices.IndexFunc(o.Databases, func(db orderedDatabase) bool { return slices.Equal(db.Paths, failure.db.paths) })
		outcome.Error, outcome.Database = causeOf(failure.err), &at
	} else if err != nil {
		outcome.Error = err.Error()
	}
	return outcome
}

// failure returns the error of a stream that the helper could not write.
func (o streamOutcome) failure(s stream) error {
	if at := o.Database; at != nil && *at >= 0 && *at < len(s.Databases) {
		return &copyError{s.Databases[*at], errors.New(o.Error)}
	}
	if o.Error != "" {
		return errors.New(o.Error)
	}
	return nil
}

func (o streamOrder) write(ctx context.Context, doors func(*host.Pool) Doors, to io.Writer) (streamed, error) {
	pool, err := host.NewOwnPool(o.Stream.Request.Source.Node, o.Socket)
	if err != nil {
		return streamed{}, err
	}
	defer func() { _ = pool.Close() }()
	for _, db := range o.Databases {
		o.Stream.Databases = append(o.Stream.Databases, foundDatabase{Database: db.Database, server: db.Server, paths: db.Paths, containers: db.Containers, survey: db.Survey})
	}
	if o.Stream.Request.Source.Dump == nil {
		to = &restic.SwapWriter{To: to}
	}
	return New(doors(pool)).writeStream(ctx, o.Stream, to)
}

// order returns the line for the helper.
func (s stream) order(socket string) ([]byte, error) {
	s.Request = ports.DataRequest{Source: s.Request.Source, Host: state.Host{MachineID: s.Request.Host.MachineID}, Incremental: true}
	o := streamOrder{Stream: s, Socket: socket}
	for _, db := range s.Databases {
		o.Databases = append(o.Databases, orderedDatabase{db.Database, db.server, db.paths, db.containers, database.Survey{Links: db.survey.Links}})
	}
	return json.Marshal(o)
}

// spoolLimit is how many bytes of streams may wait on a host's disk for the restic that reads its files.
const spoolLimit = 2 << 30

// addStream makes a stream a part of the batch. One of a known, small size waits on the host's disk, which spares
// it a restic of its own. size is 0 where it is not known.
func (b *batch) addStream(ctx context.Context, it *item, s stream, size int64) error {
	socket, err := b.doors.EngineSocket(ctx, b.node)
	if err != nil {
		return err
	}
	order, err := s.order(socket)
	if err != nil {
		return err
	}
	d, file := &it.out.Data, repository.StreamFile(it.out.Data)
	d.TakenAt = b.doors.Now().UTC()
	var read streamed
	if size > 0 && b.takeRoom(size) {
		read, err = b.spool(ctx, s, spoolRequest{Folder: it.folder.Name, File: file, Order: order})
	} else {
		it.folder.From = ""
		it.folder.Snapshot, read, err = b.feedRestic(ctx, s, host.ResticStream{MachineID: b.machineID, Helper: b.program, Order: order, File: file})
	}
	if err != nil {
		it.folder.Snapshot, it.folder.From = "", it.folder.Name
		return err
	}
	it.folder.Holds, d.Stream, d.Files, d.Bytes, it.out.Apart = file, true, read.Files, read.Bytes, read.Apart
	if read.Changed != "" {
		d.Changed, d.Failure = true, read.Changed
	}
	return nil
}

func (b *batch) takeRoom(bytes int64) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	if bytes > b.room {
		return false
	}
	b.room -= bytes
	return true
}

func (b *batch) spool(ctx context.Context, s stream, q spoolRequest) (streamed, error) {
	spooled, err := b.helper.call(ctx, request{Spool: &q})
	var outcome streamOutcome
	if err == nil {
		err = json.Unmarshal(spooled.Outcome, &outcome)
	}
	b.moved(1) // a sign of life; the stream's bytes count when restic reads them
	return outcome.Read, cmp.Or(err, outcome.failure(s))
}

// feedRestic has the helper feed a restic of the stream's own, and returns the snapshot.
func (b *batch) feedRestic(ctx context.Context, s stream, run host.ResticStream) (string, streamed, error) {
	report := streamReport{restic: restic.Report{Progress: b.counter()}}
	run.Lines = report.line
	snapshot, err := b.serve(ctx, "", func(ctx context.Context, link host.ResticLink) error { return b.host.BackUpStream(ctx, run, link) })
	read, err := report.result(s, err)
	return snapshot, read, err
}

// streamReport collects the lines of the helper and of the restic that it feeds.
type streamReport struct {
	restic  restic.Report
	outcome *streamOutcome
}

func (r *streamReport) line(line string) bool {
	_, text, is := strings.Cut(line, outcomeWord)
	if !is {
		return r.restic.Line(line)
	}
	var outcome streamOutcome
	if json.Unmarshal([]byte(text), &outcome) != nil {
		return false
	}
	r.outcome = &outcome
	return true
}

// result is an error unless the helper has written all of the stream, and restic has stored as many bytes.
// failed is restic's error, which may only follow from the helper's.
func (r *streamReport) result(s stream, failed error) (streamed, error) {
	o, d := r.outcome, s.Request.Source
	switch {
	case o != nil && o.Error != "":
		return streamed{}, o.failure(s)
	case failed != nil && r.restic.Failure != "":
		return streamed{}, fmt.Errorf("%w: %s", failed, r.restic.Failure)
	case failed != nil:
		return streamed{}, failed
	case o == nil:
		return streamed{}, fmt.Errorf("%s: requeen's helper has ended there before the end of %s: it was killed, or RQ_HELPER names another version", d.Node, d.ID())
	case o.Read.Size != r.restic.Content:
		return streamed{}, fmt.Errorf("%s: restic has stored %d of the %d bytes of %s", d.Node, r.restic.Content, o.Read.Size, d.ID())
	}
	return o.Read, nil
}
