package repository

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/base/jsonlimit"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/repository/encryption"
	"github.com/requeen/requeen/internal/repository/layout"
	"github.com/requeen/requeen/internal/repository/repoerr"
	"github.com/requeen/requeen/internal/repository/store"
	"github.com/requeen/requeen/internal/state"
)

// PostgreSQL's WAL lies in <cluster>.wal/<database>/<stream>/. Each batch has an archive, and a manifest that is written
// last. Both are named after the batch, so one listing shows all batches. Writers need no lock, because no object is
// ever replaced with other segments.

// walFormatVersion is the version of the WAL manifests that this program reads and writes.
const walFormatVersion = 1

// WALArchive is the part of a repository that holds the WAL of a cluster's databases.
type WALArchive struct{ repo *Repository }

// WAL returns the repository's WAL archive.
func (r *Repository) WAL() WALArchive { return WALArchive{r} }

// WALManifest describes one stored batch, and repeats the description of its stream.
type WALManifest struct {
	FormatVersion int             `json:"format_version"`
	Cluster       string          `json:"cluster"`
	Stream        state.WALStream `json:"stream"`
	Batch         state.WALBatch  `json:"batch"`
	// Node is where the server ran, which the next run tries first.
	Node string `json:"node"`
	// Snapshot is the server's transaction snapshot at Batch.Until, by which the next run recognises an idle server.
	Snapshot string `json:"snapshot,omitempty"`
	// LastSegmentSHA256 is the digest of the segment before Batch.End. The next run continues the stream only on a server
	// that has the same segment.
	LastSegmentSHA256 string `json:"last_segment_sha256"`
	// UsedBytes is the size of the segments without the zeros at their ends.
	UsedBytes int64 `json:"used_bytes,omitempty"`
	// Libraries is the server's shared_preload_libraries when the batch was stored.
	Libraries string `json:"libraries,omitempty"`
	// Summary is nil if an earlier version has stored the batch.
	Summary *WALSummary `json:"summary,omitempty"`
	// Archive is nil for a batch without segments.
	Archive    *state.StoredObject `json:"archive,omitempty"`
	Recipients []string            `json:"recipients,omitempty"`
	Signature  *state.Signature    `json:"signature,omitempty"`
}

// StoredStream is a stream with all its batches, and the last of their manifests that is valid.
type StoredStream struct {
	state.WALStream
	Last WALManifest
	// LastChecked is the batch up to which it has been read back, or the zero batch.
	LastChecked state.WALBatch
}

const walManifestSuffix, partialBatchWord = ".json", "partial"

func batchName(b state.WALBatch) string {
	until := partialBatchWord
	if !b.Until.IsZero() {
		until = b.Until.UTC().Format(state.IDTime)
	}
	return fmt.Sprintf("%016X-%016X-%s", uint64(b.Start), uint64(b.End), until)
}

// parseBatchName returns the batch that a file belongs to, and the rest of the file's name.
func parseBatchName(name string) (b state.WALBatch, suffix string, isBatch bool) {
	startText, rest, _ := strings.Cut(name, "-")
	endText, rest, _ := strings.Cut(rest, "-")
	untilText, _, hasSuffix := strings.Cut(rest, ".")
	start, isStart := parsePosition(startText)
	end, isEnd := parsePosition(endText)
	until, err := time.Parse(state.IDTime, untilText)
	isTime := err == nil && len(untilText) == len(state.IDTime)
	if !isStart || !isEnd || !hasSuffix || !isTime && untilText != partialBatchWord {
		return b, "", false
	}
	return state.WALBatch{Start: start, End: end, Until: until}, rest[len(untilText):], start <= end
}

// parsePosition parses the 16 hexadecimal digits of a position in a batch's name.
func parsePosition(text string) (_ state.LSN, isValid bool) {
	position, err := strconv.ParseUint(text, 16, 64)
	return state.LSN(position), err == nil && len(text) == 16 && text == strings.ToUpper(text)
}

func (w WALArchive) prefix() string { return w.repo.cluster + layout.WALDirSuffix + "/" }

func (w WALArchive) streamPrefix(s *state.WALStream) string {
	return w.prefix() + s.Database + "/" + s.ID + "/"
}

func (w WALArchive) manifestKey(s *state.WALStream, b state.WALBatch) string {
	return w.streamPrefix(s) + batchName(b) + walManifestSuffix
}

func (w WALArchive) failed(what string, cause error) error {
	return repoerr.Failed(w.repo.url, what, "", "check the access to the repository", cause)
}

// Streams returns the streams of a database, or of all databases for "", oldest first.
func (w WALArchive) Streams(ctx context.Context, database string) ([]StoredStream, error) {
	streams, err := w.readStreams(ctx, database)
	if errors.Is(err, fs.ErrNotExist) { // another run has replaced the manifest of an idle server since the listing
		streams, err = w.readStreams(ctx, database)
	}
	if err != nil {
		return nil, w.failed("its stored WAL can't be listed", err)
	}
	return streams, nil
}

// WALStreams returns the streams of all databases without their manifests, oldest first.
func (r *Repository) WALStreams(ctx context.Context) ([]state.WALStream, error) {
	streams, err := r.WAL().Streams(ctx, "")
	return lists.Map(streams, func(s StoredStream) state.WALStream { return s.WALStream }), err
}

func (w WALArchive) readStreams(ctx context.Context, database string) (streams []StoredStream, _ error) {
	byStream, err := w.objectsByStream(ctx, database, store.ListKeys)
	if err != nil {
		return nil, err
	}
	for _, dir := range slices.Sorted(maps.Keys(byStream)) {
		named := state.WALStream{Database: path.Dir(dir), ID: path.Base(dir)}
		batches := committedBatches(byStream[dir])
		for i, b := range slices.Backward(batches) {
			last, _, err := w.readManifest(ctx, &named, b)
			if errors.Is(err, repoerr.ErrManifest) {
				continue
			}
			if err != nil {
				return nil, err
			}
			stream := StoredStream{WALStream: last.Stream, Last: last, LastChecked: lastCheckedBatch(byStream[dir])}
			stream.Batches = w.withInvalidBatches(batches[:i+1], batches[i+1:])
			streams = append(streams, stream)
			break
		}
	}
	slices.SortStableFunc(streams, func(a, b StoredStream) int { return strings.Compare(a.ID, b.ID) })
	return streams, nil
}

// withInvalidBatches appends the batches with invalid manifests that end a stream, as damaged ones. It leaves out those
// that no run can have stored there, or that hold nothing.
func (w WALArchive) withInvalidBatches(valid, invalid []state.WALBatch) []state.WALBatch {
	batches := slices.Clip(valid)
	for _, b := range invalid {
		continuesStream := b.Start <= batches[len(batches)-1].End && b.Until.After(state.LastWALTime(batches))
		if continuesStream && b.HasSegments() && !b.Until.After(w.repo.clock.Now()) {
			b.IsDamaged = true
			batches = append(batches, b)
		}
	}
	return batches
}

// objectsByStream lists the files of each stream's directory, by DATABASE/STREAM.
func (w WALArchive) objectsByStream(
	ctx context.Context, database string, list store.Lister,
) (map[string][]store.Object, error) {
	prefix := w.prefix()
	if database != "" {
		prefix += database + "/"
	}
	objects, err := list(ctx, store.Uncached(w.repo.store), prefix)
	byStream := map[string][]store.Object{}
	for len(objects) > 0 { // Each turn takes the next objects that share a directory.
		parent, _ := path.Split(objects[0].Key)
		count := slices.IndexFunc(objects, func(o store.Object) bool {
			name, isBelow := strings.CutPrefix(o.Key, parent)
			return !isBelow || strings.Contains(name, "/")
		})
		if count < 0 {
			count = len(objects)
		}
		dir := path.Dir(strings.TrimPrefix(objects[0].Key, w.prefix()))
		if strings.Count(dir, "/") == 1 && layout.IsBackupID(path.Base(dir)) {
			if earlier := byStream[dir]; earlier != nil { // a subdirectory has come between
				byStream[dir] = slices.Concat(earlier, objects[:count])
			} else {
				byStream[dir] = objects[:count]
			}
		}
		objects = objects[count:]
	}
	return byStream, err
}

// committedBatches returns the batches that have a manifest, sorted by their end. One that lacks its archive is damaged.
// The objects must be of one directory and sorted by key, so that the files of a batch follow each other.
func committedBatches(objects []store.Object) (batches []state.WALBatch) {
	batches = slices.Grow(batches, len(objects)/2)
	for len(objects) > 0 {
		dir, name := path.Split(objects[0].Key)
		b, suffix, isBatch := parseBatchName(name)
		if !isBatch {
			objects = objects[1:]
			continue
		}
		stem := strings.TrimSuffix(objects[0].Key, suffix)
		var hasManifest, hasArchive bool
		var note walNote
		for ; len(objects) > 0; objects = objects[1:] {
			suffix, hasStem := strings.CutPrefix(objects[0].Key, stem)
			if !hasStem || !strings.HasPrefix(suffix, ".") {
				break
			}
			switch {
			case suffix == walManifestSuffix:
				hasManifest = true
			case layout.IsStoredName(objects[0].Key[len(dir):]):
				hasArchive = true
			default:
				note = note.orLater(suffix)
			}
		}
		if b.IsDamaged = note.isDamaged || b.HasSegments() && !hasArchive; hasManifest {
			batches = append(batches, b)
		}
	}
	slices.SortFunc(batches, func(a, b state.WALBatch) int {
		return cmp.Or(cmp.Compare(a.End, b.End), cmp.Compare(a.Start, b.Start), a.Until.Compare(b.Until))
	})
	return batches
}

// Manifest returns the manifest of a batch. One that is damaged or not signed as required is a *WALDamageError.
func (w WALArchive) Manifest(ctx context.Context, s *state.WALStream, b state.WALBatch) (WALManifest, error) {
	m, _, err := w.readManifestOrRecordDamage(ctx, s, b)
	return m, err
}

func (w WALArchive) readManifestOrRecordDamage(
	ctx context.Context, s *state.WALStream, b state.WALBatch,
) (m WALManifest, raw []byte, err error) {
	switch m, raw, err = w.readManifest(ctx, s, b); {
	case errors.Is(err, repoerr.ErrManifest):
		err = w.recordDamage(ctx, s, b, err)
	case err != nil:
		err = w.failed(w.manifestKey(s, b)+" can't be read", err)
	}
	return m, raw, err
}

func (w WALArchive) readManifest(ctx context.Context, s *state.WALStream, b state.WALBatch) (m WALManifest, raw []byte, err error) {
	key := w.manifestKey(s, b)
	raw, err = store.ReadAll(ctx, w.repo.store, key, manifestLimit)
	if err != nil && !errors.Is(err, repoerr.ErrTooLong) {
		return m, nil, err
	}
	m, fault := w.decodeManifest(raw)
	isOfBatch := m.Cluster == w.repo.cluster && w.manifestKey(&m.Stream, m.Batch) == key
	hasArchive := m.Archive != nil && layout.IsStoredName(m.Archive.Name)
	switch {
	case fault != "":
	case m.FormatVersion > walFormatVersion:
		return m, nil, fmt.Errorf("%s has format %d, which needs a newer requeen", key, m.FormatVersion)
	case !isOfBatch || m.Stream.SegmentBytes == 0 || hasArchive != b.HasSegments():
		fault = "it does not describe that batch"
	default:
		return m, raw, nil
	}
	return m, nil, w.repo.refuse(repoerr.ErrManifest, key+" can't be used: "+fault, "", restoreAroundDamageRemedy, nil)
}

const restoreAroundDamageRemedy = "find out what changed the repository. A new backup does not need this WAL: requeen apply -backup"

// decodeManifest returns a manifest, or else a clause that says why the bytes are none.
func (w WALArchive) decodeManifest(raw []byte) (m WALManifest, fault string) {
	if len(w.repo.verify) > 0 {
		signed, forged, err := encryption.SignedContent(raw, w.repo.verify)
		if err != nil {
			return m, err.Error()
		}
		if forged != "" {
			return m, forged
		}
		raw = signed
	}
	if err := jsonlimit.Unmarshal(raw, &m); err != nil {
		return m, err.Error()
	}
	return m, ""
}
