package wal

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/application/database"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/repository/layout"
	"github.com/requeen/requeen/internal/state"
)

// maxBatchBytes limits the WAL in one batch, so that the slot advances while a backlog is stored.
const maxBatchBytes = 1 << 30

// StoreWAL stores a server's new WAL in the first repository that takes it, and copies it to the others. It checks the
// server's settings even if no repository can be used.
func (e *Effects) StoreWAL(ctx context.Context, source ports.WALSource) (stored ports.StoredWAL, err error) {
	places := e.openPlaces(ctx, source.Database, source.Repositories)
	defer places.close()
	first := places.first()
	if first == nil {
		return stored, cmp.Or(e.CheckSettings(ctx, source), places.failures())
	}
	if n := len(first.streams); n > 0 {
		source.Node = cmp.Or(source.Node, first.streams[n-1].Last.Node)
	}
	s, err := e.findServer(ctx, source)
	if err != nil {
		return stored, err
	}
	recordRun := func(stream string) (*state.HostHistory, error) {
		return e.Reach.RecordRun(ctx, s.node, e.Reach.Repositories[first.repo.Name()].Cluster, stream)
	}
	return places.store(ctx,
		Server{Name: source.Database, Node: s.node, Machine: s.machine, Client: e.client(ctx, s), RecordRun: recordRun})
}

// Server is a running PostgreSQL server whose WAL is stored.
type Server struct {
	Name, Node, Machine string
	Client              database.WALClient
	// RecordRun has the host remember that a batch of a stream is about to be stored. It may be nil.
	RecordRun func(stream string) (*state.HostHistory, error)
}

// Store is Effects.StoreWAL for a server that has been found, and repositories that are open.
func Store(ctx context.Context, s Server, repositories ...*repository.Repository) (ports.StoredWAL, error) {
	return listedPlaces(ctx, s.Name, repositories).store(ctx, s)
}

func (places placeList) store(ctx context.Context, s Server) (stored ports.StoredWAL, _ error) {
	status, err := s.Client.Status()
	if err != nil {
		return stored, err
	}
	if err := s.refuseIfUnfit(status); err != nil {
		return stored, err
	}
	wasSlotDropped := places.wasSlotDropped(status)
	places.catchUp(ctx, s.Name)
	for to := places.first(); to != nil; to = places.first() {
		r := &run{server: s, status: status, to: to}
		if to.err = r.store(ctx); r.hasServerFailed && r.result.IsNewStream {
			// A new stream may begin with segments that the slot does not keep, and a checkpoint may have removed them.
			r = &run{server: s, status: status, to: to}
			to.err = r.store(ctx)
		}
		if to.err == nil {
			places.copyMissing(ctx, s.Name)
			r.result.Uncopied, r.result.WasSlotDropped = places.failures(), wasSlotDropped
			r.result.HasFoundDamage = slices.ContainsFunc(places, func(p *place) bool { return p.hasNewDamage })
			return r.result, nil
		}
		if r.hasServerFailed {
			return stored, to.err
		}
	}
	return stored, places.failures()
}

// run stores one server's new WAL in one repository.
type run struct {
	server Server
	status database.WALStatus
	to     *place

	// last is the manifest of the newest batch of the stream, which is also a template for the next one.
	last   repository.WALManifest
	result ports.StoredWAL
	// hasServerFailed reports that another repository would fare no better.
	hasServerFailed bool
}

func (r *run) segmentName(position state.LSN) string {
	return database.WALSegmentName(r.status.Timeline, uint64(position), r.status.SegmentBytes)
}

func (r *run) segmentBytes() state.LSN { return state.LSN(r.status.SegmentBytes) }

// ofServer notes that an error is the server's.
func (r *run) ofServer(err error) error {
	r.hasServerFailed = r.hasServerFailed || err != nil
	return err
}

func (r *run) store(ctx context.Context) error {
	progress, stream, err := r.findStream(ctx)
	if err != nil {
		return err
	}
	if stream != nil {
		r.last = stream.Last
	} else {
		r.last, r.result.IsNewStream = r.newStream(progress), true
	}
	r.last.Libraries = r.status.Libraries
	r.last.Node, r.last.Stream.Machines = r.server.Node, lists.AppendIfAbsent(r.last.Stream.Machines, r.server.Machine)
	hasFinishedSegment := state.LSN(progress.Position) >= r.last.Batch.End+r.segmentBytes()
	if isIdle := progress.Snapshot == r.last.Snapshot && !hasFinishedSegment; isIdle {
		err = r.recordIdleTime(ctx, progress.Time())
	} else {
		err = r.storeSegments(ctx)
	}
	if err == nil && stream != nil {
		r.to.repo.WAL().RemoveIdleBatches(ctx, &stream.WALStream, r.last.Batch)
	}
	r.result.Until = r.last.Batch.Until
	return err
}

// findStream reserves the server's WAL, and returns the stream whose last segment the server has, or nil. Before it gives
// up it lists the repository again, since another run may have stored more and let the server remove that segment.
func (r *run) findStream(ctx context.Context) (progress database.WALProgress, _ *repository.StoredStream, err error) {
	lastSegment := func(s repository.StoredStream) string { return r.segmentName(s.Last.Batch.End - r.segmentBytes()) }
	for attempt := range 2 {
		if attempt > 0 {
			if r.to.streams, err = r.to.repo.WAL().Streams(ctx, r.server.Name); err != nil {
				return progress, nil, err
			}
		}
		candidates := lists.Filter(r.to.streams, func(s repository.StoredStream) bool {
			return s.Mark == r.status.Mark() && s.Timeline == r.status.Timeline && s.SegmentBytes == r.segmentBytes()
		})
		if progress, err = r.server.Client.Reserve(lists.Map(candidates, lastSegment)); r.ofServer(err) != nil {
			return progress, nil, err
		}
		for _, s := range slices.Backward(candidates) {
			if progress.SHA256BySegment[lastSegment(s)] == s.Last.LastSegmentSHA256 {
				return progress, &s, nil
			}
		}
	}
	return progress, nil, nil
}

// newStream returns the template for the first batch of a stream. The stream begins where the slot does. On a new
// timeline of a known server it begins at the fork if the server still has that, so that earlier backups lead into it.
func (r *run) newStream(progress database.WALProgress) repository.WALManifest {
	stream := state.WALStream{
		Database: r.server.Name, ID: layout.NewBackupID(progress.Time(), rand.Reader), Mark: r.status.Mark(),
		Timeline: r.status.Timeline, History: parseHistory(r.status.History), SegmentBytes: r.segmentBytes(),
		ServerStartedAt: time.Unix(r.status.StartedAt, 0).UTC(),
	}
	oldest := stream.SegmentStart(state.LSN(progress.Position))
	for oldest > 0 && slices.Contains(progress.Segments, r.segmentName(oldest-r.segmentBytes())) {
		oldest -= r.segmentBytes()
	}
	start := max(oldest, stream.SegmentStart(state.LSN(progress.KeptFrom)))
	isKnownServer := slices.ContainsFunc(r.to.streams, func(s repository.StoredStream) bool { return s.Mark == stream.Mark })
	if n := len(stream.History); n > 0 && isKnownServer && oldest <= stream.History[n-1].At {
		start = oldest
	}
	return repository.WALManifest{Stream: stream, Batch: state.WALBatch{Start: start, End: start}}
}

// parseHistory reads the lines of a timeline's history file, such as "1	0/3000000	no recovery target specified".
func parseHistory(text string) (forks []state.WALFork) {
	for line := range strings.Lines(text) {
		var timeline int
		var high, low uint64
		if _, err := fmt.Sscanf(line, "%d %X/%X", &timeline, &high, &low); err == nil {
			forks = append(forks, state.WALFork{Timeline: timeline, At: state.LSN(high<<32 | low)})
		}
	}
	return forks
}

// recordIdleTime stores a batch without segments. A switch would cost the server and its own archive a whole segment.
func (r *run) recordIdleTime(ctx context.Context, now time.Time) error {
	if now.After(r.last.Batch.Until) {
		end := r.last.Batch.End
		r.last.Batch, r.last.Archive, r.last.UsedBytes = state.WALBatch{Start: end, End: end, Until: now}, nil, 0
		r.last.Summary = carriedOver(r.last.Summary)
		if err := r.to.repo.WAL().Commit(ctx, r.last); err != nil {
			return err
		}
	}
	return r.release() // This also keeps the slot from running into idle_replication_slot_timeout.
}

// release advances the slot to the last stored segment, by which the next run recognises the server.
func (r *run) release() error {
	return r.ofServer(r.server.Client.Release(uint64(r.last.Batch.End - r.segmentBytes())))
}

// storeSegments finishes the server's current segment, and stores all segments up to that one.
func (r *run) storeSegments(ctx context.Context) error {
	switched, err := r.server.Client.Switch()
	if r.ofServer(err) != nil {
		return err
	}
	end := r.last.Stream.SegmentStart(state.LSN(switched.Position) + r.segmentBytes() - 1)
	if end <= r.last.Batch.End {
		return r.ofServer(fmt.Errorf("the server writes at %s, before the end of its stored WAL", state.LSN(switched.Position)))
	}
	for r.last.Batch.End < end {
		start := r.last.Batch.End
		r.last.Batch, r.last.Snapshot = state.WALBatch{Start: start, End: min(end, start+maxBatchBytes)}, ""
		if r.last.Batch.End == end {
			r.last.Batch.Until, r.last.Snapshot = switched.Time(), switched.Snapshot
		}
		if err := r.storeBatch(ctx); err != nil {
			return err
		}
		if err := r.release(); err != nil {
			return err
		}
	}
	return nil
}
