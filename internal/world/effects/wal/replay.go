package wal

import (
	"archive/tar"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/application/database"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/parallel"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/repository/store"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/state/walchain"
	"github.com/requeen/requeen/internal/world/effects/wal/internal/records"
)

// ErrNoRoute reports that the stored WAL does not lead from a base backup to the requested time.
var ErrNoRoute = errors.New("the stored WAL does not lead")

// IncompleteError reports that the stored WAL ends, or is damaged, before the time that a replay has to reach.
type IncompleteError struct {
	Cause error
	// IntactUntil is the last time to which the same base backup can be restored, as far as is known. It is zero if there
	// is none.
	IntactUntil time.Time
	// IsDamaged reports that no repository has an intact copy of the next batch, so that no retry can help.
	IsDamaged bool
}

func (e *IncompleteError) Error() string { return e.Cause.Error() }

func (e *IncompleteError) Unwrap() error { return e.Cause }

// Replay is the stored WAL that one replay needs.
type Replay struct {
	walchain.Route
	// Target is the time before which all commits are restored, or zero for all that are stored.
	Target time.Time
	// HighestTimeline is the highest timeline of which the server has stored any WAL.
	HighestTimeline int
	// IsCutByDamage reports that the base backup would lead to later WAL if none were known to be damaged.
	IsCutByDamage bool
	// UsedBytes is about the disk space that the segments take without the zeros at their ends.
	UsedBytes int64
	// Tablespaces are the directories that the replay needs for the tablespaces which the WAL creates. WriteEntries sets it.
	Tablespaces []string

	// libraries lists the libraries that the server has preloaded while it wrote the WAL, newest batch first.
	libraries []string
	// repositories are tried in order for each batch.
	repositories []*repository.Repository
	// listingErr is why further repositories could not be listed.
	listingErr error
}

// FindReplay finds the WAL from a base backup up to target, or all stored WAL if target is zero. It reads the manifests,
// so that a forged or damaged one is noticed before any data is transferred.
func FindReplay(
	ctx context.Context, name string, base walchain.Base, target time.Time, repositories ...*repository.Repository,
) (*Replay, error) {
	places := listedPlaces(ctx, name, repositories)
	archive := places.archive(name)
	r := &Replay{Target: target, IsCutByDamage: archive.IsCutByDamage(base), repositories: places.repositories()}
	r.listingErr = places.failures()
	for _, stream := range archive.Streams {
		if stream.Mark == cmp.Or(base.Mark, stream.Mark) {
			r.HighestTimeline = max(r.HighestTimeline, stream.Timeline)
		}
	}
	var exists bool
	if r.Route, exists = archive.RouteTo(base, target); !exists {
		if archive.LacksWALAfter(base) || target.IsZero() && r.IsCutByDamage {
			lack := &IncompleteError{Cause: fmt.Errorf("the first WAL after backup %s is damaged or missing", base.Backup)}
			return nil, cmp.Or[error](places.failures(), lack)
		}
		to := "any later time"
		if !target.IsZero() {
			to = words.Second(target.UTC())
		}
		noRoute := fmt.Errorf("%w from backup %s to %s", ErrNoRoute, base.Backup, to)
		if furthest, exists := archive.RouteTo(base, time.Time{}); exists && furthest.To.Before(target) {
			noRoute = &IncompleteError{Cause: noRoute, IntactUntil: furthest.To}
		}
		return nil, cmp.Or(places.failures(), noRoute)
	}
	return r, r.measure(ctx)
}

// measure reads the size of the WAL, and its libraries, from the manifests.
func (r *Replay) measure(ctx context.Context) error {
	type size struct {
		bytes     int64
		libraries string
		err       error
	}
	for _, leg := range r.Legs {
		sizes := parallel.Map(neededBatches(leg), store.MaxConcurrentReads, func(b state.WALBatch) (s size) {
			s.err = r.withBatch(ctx, leg, b, func(_ repository.WALArchive, m repository.WALManifest) error {
				s.bytes, s.libraries = m.UsedBytes, m.Libraries
				return nil
			})
			return s
		})
		for _, s := range sizes {
			if r.UsedBytes += s.bytes; s.err != nil {
				return s.err
			}
			r.libraries = lists.AppendIfAbsent(splitLibraries(s.libraries), r.libraries...)
		}
	}
	return nil
}

// Libraries returns the replay's shared_preload_libraries: those of the WAL, and those of the base backup.
func (r *Replay) Libraries(ofBase string) string {
	return strings.Join(lists.AppendIfAbsent(slices.Clone(r.libraries), splitLibraries(ofBase)...), ",")
}

func splitLibraries(setting string) (names []string) {
	for name := range strings.SplitSeq(setting, ",") {
		if name = strings.TrimSpace(name); name != "" {
			names = append(names, name)
		}
	}
	return names
}

func neededBatches(leg walchain.Leg) []state.WALBatch {
	return lists.Filter(leg.Batches, func(b state.WALBatch) bool { return b.HasSegments() && b.End > leg.Start })
}

// withBatch calls use with each repository's copy of a batch, until that succeeds.
func (r *Replay) withBatch(
	ctx context.Context, leg walchain.Leg, b state.WALBatch, use func(repository.WALArchive, repository.WALManifest) error,
) error {
	err := withAnyCopy(r.repositories, func(from repository.WALArchive) error {
		m, err := from.Manifest(ctx, leg.Stream.WALStream, b)
		if err != nil {
			return err
		}
		return use(from, m)
	})
	if !isDamage(err) {
		return err
	}
	if r.listingErr != nil {
		err = fmt.Errorf("%v; another repository may have it intact, but can't be read: %v", err, r.listingErr)
	}
	return &IncompleteError{Cause: err, IntactUntil: r.LastTimeBefore(leg, b), IsDamaged: r.listingErr == nil}
}

// withAnyCopy calls use for each repository until that succeeds. The error is damage only if every repository has a
// damaged copy or none.
func withAnyCopy(repositories []*repository.Repository, use func(repository.WALArchive) error) error {
	var failure, damage, absence error
	for _, repo := range repositories {
		switch err := use(repo.WAL()); {
		case err == nil:
			return nil
		case isDamage(err):
			damage = cmp.Or(damage, err)
		case errors.Is(err, fs.ErrNotExist):
			absence = cmp.Or(absence, err)
		default:
			failure = cmp.Or(failure, err)
		}
	}
	return cmp.Or(failure, damage, absence)
}

// Until returns the time before which the replay restores all commits.
func (r *Replay) Until() time.Time { return cmp.Or(r.Target, r.To) }

// VerifyDigests compares the stored files with their manifests. It needs no identity.
func (r *Replay) VerifyDigests(ctx context.Context) error {
	return r.eachBatch(ctx, func(_ walchain.Leg, from repository.WALArchive, m repository.WALManifest) error {
		return from.VerifyBatch(ctx, m)
	})
}

func (r *Replay) eachBatch(ctx context.Context, use func(walchain.Leg, repository.WALArchive, repository.WALManifest) error) error {
	for _, leg := range r.Legs {
		for _, b := range neededBatches(leg) {
			useCopy := func(from repository.WALArchive, m repository.WALManifest) error { return use(leg, from, m) }
			if err := r.withBatch(ctx, leg, b, useCopy); err != nil {
				return err
			}
		}
	}
	return nil
}

// WriteArchive writes a tar archive of the entries of WriteEntries.
func (r *Replay) WriteArchive(ctx context.Context, out io.Writer) error {
	w := tar.NewWriter(out)
	if err := r.WriteEntries(ctx, w, *entryHeader("", 0)); err != nil {
		return err
	}
	return w.Close()
}

// WriteEntries writes the files for pg_wal, which are valid only if the error is nil. They get the template's owner, and
// its name as their directory. The segments lack the zeros at their ends, which are most of a quiet server's WAL. A name
// occurs again if its first copy was damaged. The last file says how to replay the segments.
func (r *Replay) WriteEntries(ctx context.Context, out *tar.Writer, template tar.Header) error {
	write := func(name string, content []byte) error {
		header := template
		header.Name, header.Size = path.Join(template.Name, name), int64(len(content))
		return writeEntry(out, &header, content)
	}
	buffer := make([]byte, r.Stream().SegmentBytes)
	scan := records.NewScan(r.Base.End, r.lastFork(), r.Target)
	err := r.eachBatch(ctx, func(leg walchain.Leg, from repository.WALArchive, m repository.WALManifest) error {
		attempt := scan.Clone()
		err := from.ReadBatch(ctx, m, func(in io.Reader) error { return copyBatch(write, attempt, tar.NewReader(in), leg, buffer) })
		if err == nil {
			scan = attempt
		}
		return err
	})
	if err != nil {
		return err
	}
	recovery, err := scan.Recovery(r.Stream().Timeline, r.End())
	if err != nil {
		return err
	}
	r.Tablespaces = recovery.Tablespaces
	return write(database.RecoveryFileName, recovery.File())
}

// lastFork returns the position at which the route's last timeline begins, or 0 if the base backup is on that timeline.
func (r *Replay) lastFork() state.LSN {
	if stream := r.Stream(); stream.Timeline != r.Base.Timeline {
		return stream.History[len(stream.History)-1].At
	}
	return 0
}

// copyBatch copies a batch's history file, and those of its segments that lie on a leg. It adds these to the scan.
func copyBatch(
	write func(name string, content []byte) error, scan *records.Scan, from *tar.Reader, leg walchain.Leg, buffer []byte,
) error {
	for {
		header, err := from.Next()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		timeline, start, isSegment := database.ParseWALSegmentName(header.Name, uint64(leg.Stream.SegmentBytes))
		isOnLeg := isSegment && timeline == leg.Stream.Timeline && state.LSN(start) >= leg.Start && state.LSN(start) < leg.End
		if !isOnLeg && header.Name != database.WALHistoryName(leg.Stream.Timeline) {
			continue
		}
		content := buffer[:min(int64(len(buffer)), header.Size)]
		if _, err := io.ReadFull(from, content); err != nil {
			return err
		}
		if isOnLeg {
			scan.Add(state.LSN(start), content)
		}
		if err := write(header.Name, content[:lengthWithoutZeros(content)]); err != nil {
			return err
		}
	}
}
