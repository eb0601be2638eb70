package wal

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"time"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/parallel"
	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/repository/layout"
	"github.com/requeen/requeen/internal/repository/repoerr"
	"github.com/requeen/requeen/internal/repository/store"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/state/walhistory"
)

// ReadHistory returns the transactions in a database's stored WAL that a query selects. It needs the identity.
func ReadHistory(
	ctx context.Context, database string, q walhistory.Query, repositories ...*repository.Repository,
) (walhistory.History, error) {
	return (&historyReader{query: q, open: repository.WALArchive.OpenSummary}).read(ctx, database, repositories)
}

// ReadPublicHistory is ReadHistory without an identity. Its tables are named by their marks, and have no counts.
func ReadPublicHistory(
	ctx context.Context, database string, since, until time.Time, repositories ...*repository.Repository,
) (walhistory.History, error) {
	q := walhistory.Query{Since: since, Until: until, ManyRows: walhistory.PublicManyRows}
	open := func(_ repository.WALArchive, m repository.WALManifest) (walhistory.Summary, error) {
		return m.PublicSummary()
	}
	return (&historyReader{query: q, open: open}).read(ctx, database, repositories)
}

type historyReader struct {
	query        walhistory.Query
	open         func(repository.WALArchive, repository.WALManifest) (walhistory.Summary, error)
	repositories []*repository.Repository
	history      walhistory.History
	// keyErr is the first failure to decrypt a summary. It is the result unless another summary could be read.
	keyErr     error
	hasReadAny bool
}

func (r *historyReader) read(ctx context.Context, database string, repositories []*repository.Repository) (walhistory.History, error) {
	places := listedPlaces(ctx, database, repositories)
	if places.first() == nil {
		return r.history, places.failures()
	}
	r.repositories = places.repositories()
	r.history = walhistory.History{Transactions: []walhistory.Transaction{}, Unknown: []walhistory.Span{}}
	streams := places.joinedStreams()
	for i := range streams {
		if err := r.readStream(ctx, streams, i); err != nil {
			return r.history, err
		}
	}
	if r.keyErr != nil && !r.hasReadAny {
		return r.history, r.keyErr
	}
	if err := places.failures(); err != nil {
		r.addUnknown(r.history.Stored.To, time.Now().UTC(), "a repository that may have more WAL can't be read: "+err.Error())
	}
	slices.Reverse(r.history.Unknown)
	slices.Reverse(r.history.Transactions)
	slices.SortStableFunc(r.history.Transactions, func(a, b walhistory.Transaction) int { return b.CommittedAt.Compare(a.CommittedAt) })
	return r.history, nil
}

// joinedStreams returns each stream once, oldest first, with the batches of all repositories. It leaves out batches that
// overlap later ones, as two runs at the same time may store them.
func (places placeList) joinedStreams() (streams []state.WALStream) {
	for _, p := range places.usable() {
		for _, s := range p.streams {
			if i := slices.IndexFunc(streams, func(o state.WALStream) bool { return o.ID == s.ID }); i >= 0 {
				streams[i].Batches = slices.Concat(streams[i].Batches, s.Batches)
			} else {
				streams = append(streams, s.WALStream)
			}
		}
	}
	slices.SortFunc(streams, func(a, b state.WALStream) int { return cmp.Compare(a.ID, b.ID) })
	for i, s := range streams {
		newestFirst := slices.SortedFunc(slices.Values(s.Batches), func(a, b state.WALBatch) int {
			return cmp.Or(cmp.Compare(b.End, a.End), cmp.Compare(b.Start, a.Start), b.Until.Compare(a.Until))
		})
		var chain []state.WALBatch
		for _, b := range newestFirst {
			if len(chain) == 0 || b.End <= chain[len(chain)-1].Start {
				chain = append(chain, b)
			}
		}
		slices.Reverse(chain)
		streams[i].Batches = chain
	}
	return streams
}

// timedBatch is a batch with the span of time in which its commits lie.
type timedBatch struct {
	state.WALBatch
	from, to     time.Time
	followsBreak bool // followsBreak reports that the batch before it is missing.
}

func timedBatches(s *state.WALStream) (batches []timedBatch) {
	from, _ := layout.ParseBackupIDTime(s.ID)
	for i, b := range s.Batches {
		batches = append(batches, timedBatch{WALBatch: b, from: from, followsBreak: i > 0 && s.Batches[i-1].End < b.Start})
		from = cmp.Or(b.Until, from)
	}
	for i := range slices.Backward(batches) {
		from = cmp.Or(batches[i].Until, from)
		batches[i].to = from.Add(time.Second) // Until is rounded down.
	}
	return batches
}

func (r *historyReader) readStream(ctx context.Context, streams []state.WALStream, index int) error {
	s := &streams[index]
	batches := timedBatches(s)
	if index > 0 && len(batches) > 0 && continues(s, &streams[index-1]) {
		// It has the commits since the end of that stream, and not only those since its own first run.
		if end := streams[index-1].Until(); !end.IsZero() && end.Before(batches[0].from) {
			batches[0].from = end
		}
	}
	batches = lists.Filter(batches, func(b timedBatch) bool { return r.query.Until.IsZero() || !b.from.After(r.query.Until) })
	first := slices.IndexFunc(batches, func(b timedBatch) bool { return b.to.After(r.query.Since) })
	if first < 0 {
		return nil
	}
	r.addStored(streams[:index], s, batches[first:], first == 0)
	start := r.startOfContext(ctx, s, batches[:first])
	batches = lists.Filter(batches, func(b timedBatch) bool { return b.Start >= start && (b.HasSegments() || b.followsBreak) })
	reader := walhistory.NewReader(r.query)
	for some := range slices.Chunk(batches, 2*store.MaxConcurrentReads) {
		loaded := parallel.Map(some, store.MaxConcurrentReads, func(b timedBatch) loadedSummary { return r.load(ctx, s, b.WALBatch) })
		for i, l := range loaded {
			if err := cmp.Or(ctx.Err(), r.add(reader, some[i], l)); err != nil {
				return err
			}
		}
	}
	for _, t := range reader.Transactions() {
		// A new stream on the same timeline may repeat the end of the one before.
		isListed := index > 0 && slices.ContainsFunc(r.history.Transactions, func(o walhistory.Transaction) bool {
			return o.Position == t.Position && o.CommittedAt.Equal(t.CommittedAt)
		})
		if t.IsUndone = isUndone(s, t.Position, &streams[len(streams)-1]); !isListed {
			r.history.Transactions = append(r.history.Transactions, t)
		}
	}
	return nil
}

// addStored extends the span of the searched WAL by some batches of a stream. isStart reports that they begin the stream.
func (r *historyReader) addStored(earlier []state.WALStream, s *state.WALStream, batches []timedBatch, isStart bool) {
	stored, from := &r.history.Stored, batches[0].from
	if isStart && len(earlier) == 0 { // The stream may have begun long before its oldest batch that is left.
		from = cmp.Or(batches[0].Until, from)
	}
	if n := len(earlier); isStart && n > 0 && !continues(s, &earlier[n-1]) {
		r.addUnknown(earlier[n-1].Until(), from, "the WAL of that time was not stored")
	}
	stored.From = cmp.Or(stored.From, slices.MaxFunc([]time.Time{from, r.query.Since}, time.Time.Compare))
	if until := s.Until(); until.After(stored.To) {
		stored.To = until
	}
}

// continues reports whether a stream lacks no WAL since the end of the previous one, or since the restore that has begun it.
func continues(s, previous *state.WALStream) bool {
	if s.Timeline != previous.Timeline && len(s.History) > 0 {
		return s.Mark == previous.Mark && s.Batches[0].Start <= s.History[len(s.History)-1].At
	}
	return s.Mark == previous.Mark && s.Batches[0].Start <= previous.End()
}

// isUndone reports whether a position in a stream lies on a branch that the newest stream of the same server has left.
func isUndone(s *state.WALStream, position state.LSN, newest *state.WALStream) bool {
	if s.Mark != newest.Mark || s.Timeline >= newest.Timeline {
		return false
	}
	return !slices.ContainsFunc(newest.History, func(f state.WALFork) bool { return f.Timeline == s.Timeline && position < f.At })
}

// startOfContext returns the position from which the summaries are needed to understand what follows some batches: the last
// catalog, and the transactions that were open. It returns 0 if that is unknown.
func (r *historyReader) startOfContext(ctx context.Context, s *state.WALStream, earlier []timedBatch) (start state.LSN) {
	if len(earlier) == 0 {
		return 0
	}
	_, m, err := r.manifest(ctx, s, earlier[len(earlier)-1].WALBatch)
	if err != nil || m.Summary == nil {
		return 0
	}
	start = m.Summary.CatalogIn
	for _, position := range m.Summary.Open {
		start = min(start, position)
	}
	return start
}

func (r *historyReader) manifest(
	ctx context.Context, s *state.WALStream, b state.WALBatch,
) (holder repository.WALArchive, m repository.WALManifest, err error) {
	err = withAnyCopy(r.repositories, func(from repository.WALArchive) (err error) {
		holder = from
		m, err = from.Manifest(ctx, s, b)
		return err
	})
	return holder, m, err
}

// loadedSummary is the result of reading one batch's summary.
type loadedSummary struct {
	walhistory.Summary
	open map[uint32]state.LSN
	// problem is why the batch has no summary, openErr why that can't be opened, and readErr why its manifest can't be read.
	problem          string
	openErr, readErr error
}

func (r *historyReader) load(ctx context.Context, s *state.WALStream, b state.WALBatch) (l loadedSummary) {
	if !b.HasSegments() {
		return l
	}
	switch holder, m, err := r.manifest(ctx, s, b); {
	case isDamage(err) || errors.Is(err, fs.ErrNotExist):
		l.problem = missingWALReason
	case err != nil:
		l.readErr = err
	case m.Summary == nil:
		l.problem = "an earlier version of requeen has stored that WAL without a summary"
	case !m.HasSummary():
		l.problem = m.Summary.Problem
	default:
		l.open = m.Summary.Open
		l.Summary, l.openErr = r.open(holder, m)
	}
	return l
}

const missingWALReason = "the WAL of that time is damaged or missing"

func (r *historyReader) add(reader *walhistory.Reader, b timedBatch, l loadedSummary) error {
	if b.followsBreak {
		r.addUnknown(b.from, b.to, missingWALReason)
	}
	switch {
	case l.readErr != nil || errors.Is(l.openErr, repoerr.ErrNoIdentity):
		return cmp.Or(l.readErr, l.openErr)
	case l.openErr != nil:
		r.keyErr = cmp.Or(r.keyErr, l.openErr)
		r.addUnknown(b.from, b.to, "the summary of that WAL can't be opened with this identity")
	case l.problem != "":
		r.addUnknown(b.from, b.to, l.problem)
	case b.HasSegments():
		if r.hasReadAny = true; l.LeastRows > r.query.Many() {
			r.addUnknown(b.from, b.to, fmt.Sprintf("so many transactions changed many rows that only those with %d or more are recorded",
				l.LeastRows))
		}
		reader.Add(l.Summary, func(xid uint32) bool { _, isOpen := l.open[xid]; return isOpen })
	}
	return nil
}

// addUnknown adds a span, or extends the last one if that has the same reason and is not far from it.
func (r *historyReader) addUnknown(from, to time.Time, reason string) {
	spans := r.history.Unknown
	switch last := len(spans) - 1; {
	case !to.After(r.query.Since):
	case last >= 0 && spans[last].Reason == reason && from.Sub(spans[last].To) < time.Hour:
		spans[last].To = to
	default:
		r.history.Unknown = append(spans, walhistory.Span{From: from, To: to, Reason: reason})
	}
}
