package source

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/host"
	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/repository/restic"
	"github.com/requeen/requeen/internal/state"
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
	var outcome streamOutcome
	err := json.NewDecoder(stdin).Decode(&order)
	if err == nil {
		outcome.Read, err = order.write(context.Background(), doors, stdout)
	}
	if failure := new(copyError); errors.As(err, &failure) {
		at := slices.IndexFunc(order.Databases, func(db orderedDatabase) bool { return slices.Equal(db.Paths, failure.db.paths) })
		outcome.Error, outcome.Database = causeOf(failure.err), &at
	} else if err != nil {
		outcome.Error = err.Error()
	}
	line, _ := json.Marshal(outcome) // of texts and numbers
	_, _ = fmt.Fprintf(stderr, "%s%s\n", outcomeWord, line)
	if err != nil {
		return 1
	}
	return 0
}

func (o streamOrder) write(ctx context.Context, doors func(*host.Pool) Doors, to io.Writer) (streamed, error) {
	pool, err := host.NewOwnPool(o.Stream.Request.Source.Node, o.Socket)
	if err != nil {
		return streamed{}, err
	}
	defer func() { _ = pool.Close() }()
	for _, db := range o.Databases {
		o.Stream.Databases = append(o.Stream.Databases, foundDatabase{Database: db.Database, server: db.Server, paths: db.Paths, containers: db.Containers})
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
		o.Databases = append(o.Databases, orderedDatabase{db.Database, db.server, db.paths, db.containers})
	}
	return json.Marshal(o)
}

// streamOnHost has the helper feed the host's restic. The error is a *host.HelperError where that can't run there.
func (r *Reader) streamOnHost(ctx context.Context, in *repository.Incremental, s stream, progress func(int64)) (state.Snapshot, streamed, error) {
	d := s.Request.Source
	h, err := r.doors.Host(d.Node)
	if err != nil {
		return state.Snapshot{}, streamed{}, err
	}
	report := streamReport{restic: restic.Report{Progress: progress}}
	run := host.ResticStream{MachineID: s.Request.Host.MachineID, File: repository.StreamFile(d), Lines: report.line}
	socket, err := r.doors.EngineSocket(ctx, d.Node)
	if err == nil {
		run.Helper, err = h.EnsureHelper(ctx)
	}
	if err == nil {
		run.Order, err = s.order(socket)
	}
	if err != nil {
		return state.Snapshot{}, streamed{}, err
	}
	snapshot, err := in.Serve(ctx, "", func(ctx context.Context, password string, conn io.ReadWriter) error {
		return h.BackUpStream(ctx, run, host.ResticLink{Password: password, Conn: conn})
	})
	snapshot.Stream, snapshot.Dump = true, d.Dump != nil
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
		if at := o.Database; at != nil && *at >= 0 && *at < len(s.Databases) {
			return streamed{}, &copyError{s.Databases[*at], errors.New(o.Error)}
		}
		return streamed{}, errors.New(o.Error)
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
