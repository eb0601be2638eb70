package wal

import (
	"archive/tar"
	"bufio"
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"hash"
	"io"
	"slices"
	"time"

	"github.com/requeen/requeen/internal/application/database"
	"github.com/requeen/requeen/internal/state"
)

// chunkBytes is the unit in which segments are copied. Every segment size is a multiple of it.
const chunkBytes = 1 << 20

// storeBatch streams the segments of r.last.Batch into the repository, and commits the batch.
func (r *run) storeBatch(ctx context.Context) error {
	m := &r.last
	awaitSummary := r.startSummary()
	archive, out := io.Pipe()
	written := make(chan error, 1)
	go func() {
		err := r.writeArchive(out)
		_ = out.CloseWithError(err)
		written <- err
	}()
	stored, err := r.to.repo.WAL().PutArchive(ctx, &m.Stream, m.Batch, archive)
	_ = archive.CloseWithError(errUploadEnded)
	if readErr := <-written; readErr != nil && !errors.Is(readErr, errUploadEnded) {
		return r.ofServer(readErr)
	}
	if err != nil {
		return err
	}
	m.Summary = awaitSummary(ctx)
	if m.Archive = &stored; r.server.RecordRun != nil {
		r.record(&m.Stream)
	}
	r.result.Segments += int((m.Batch.End - m.Batch.Start) / r.segmentBytes())
	r.result.Bytes += stored.Size
	return r.to.repo.WAL().Commit(ctx, *m)
}

// record has the host remember the run, and compares a new stream with the host's history.
func (r *run) record(stream *state.WALStream) {
	history, err := r.server.RecordRun(stream.ID)
	if r.result.Unrecorded = err; err != nil {
		return
	}
	if stream.Run == nil {
		stream.ForkedAt = r.forkedAt(stream, history)
	}
	stream.Run = history.LastRun(r.server.Node)
}

// forkedAt returns WALStream.ForkedAt for a new stream. A new timeline is no fork, since its history says what it continues.
func (r *run) forkedAt(stream *state.WALStream, history *state.HostHistory) time.Time {
	for _, previous := range slices.Backward(r.to.streams) {
		if previous.ID == stream.ID || previous.Mark != stream.Mark || previous.Timeline != stream.Timeline {
			continue
		}
		if history.Lacks(previous.ID, previous.Run) && previous.Run.Node == r.server.Node {
			return history.FirstRunAfter(previous.Run.At)
		}
		return previous.ForkedAt
	}
	return time.Time{}
}

var errUploadEnded = errors.New("the upload has ended")

// writeArchive writes the timeline's history file and the batch's segments as a tar archive. It records their used size
// and the last digest in r.last.
func (r *run) writeArchive(out io.Writer) error {
	var names []string
	for position := r.last.Batch.Start; position < r.last.Batch.End; position += r.segmentBytes() {
		names = append(names, r.segmentName(position))
	}
	segments, fromServer := io.Pipe()
	defer func() { _ = segments.Close() }()
	go func() { _ = fromServer.CloseWithError(r.server.Client.Read(names, fromServer)) }()

	w := &segmentWriter{archive: tar.NewWriter(out), segmentBytes: r.segmentBytes(), chunk: make([]byte, chunkBytes)}
	if r.status.History != "" {
		header := entryHeader(database.WALHistoryName(r.status.Timeline), int64(len(r.status.History)))
		if err := writeEntry(w.archive, header, []byte(r.status.History)); err != nil {
			return err
		}
	}
	in := bufio.NewReader(segments)
	for i, name := range names {
		if i == len(names)-1 {
			w.digest = sha256.New()
		}
		if err := w.copySegment(in, name, r.last.Batch.Start+state.LSN(i)*r.segmentBytes()); err != nil {
			return err
		}
	}
	if _, err := in.ReadByte(); err == nil {
		return errors.New("the server's WAL segments are longer than wal_segment_size")
	} else if !errors.Is(err, io.EOF) {
		return err
	}
	r.last.UsedBytes, r.last.LastSegmentSHA256 = w.usedBytes, hex.EncodeToString(w.digest.Sum(nil))
	return w.archive.Close()
}

func entryHeader(name string, size int64) *tar.Header {
	return &tar.Header{Name: name, Mode: 0o600, Size: size, ModTime: time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC)}
}

func writeEntry(archive *tar.Writer, header *tar.Header, content []byte) error {
	if err := archive.WriteHeader(header); err != nil {
		return err
	}
	_, err := archive.Write(content)
	return err
}

// segmentWriter copies segments into a tar archive.
type segmentWriter struct {
	archive      *tar.Writer
	segmentBytes state.LSN
	chunk        []byte
	usedBytes    int64
	digest       hash.Hash // digest is nil until the last segment.
}

// copySegment copies one segment. It fails unless the segment's first page records the position start, which a file
// that the server has reserved for later use does not.
func (w *segmentWriter) copySegment(in io.Reader, name string, start state.LSN) error {
	const pageAddressOffset = 8
	if err := w.archive.WriteHeader(entryHeader(name, int64(w.segmentBytes))); err != nil {
		return err
	}
	used := 0
	for offset := 0; offset < int(w.segmentBytes); offset += chunkBytes {
		if _, err := io.ReadFull(in, w.chunk); errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
			return fmt.Errorf("the server's WAL segment %s is too short", name)
		} else if err != nil {
			return err
		}
		if offset == 0 && state.LSN(binary.LittleEndian.Uint64(w.chunk[pageAddressOffset:])) != start {
			return fmt.Errorf("the server's WAL segment %s does not begin at %s", name, start)
		}
		if n := lengthWithoutZeros(w.chunk); n > 0 {
			used = offset + n
		}
		if w.digest != nil {
			w.digest.Write(w.chunk)
		}
		if _, err := w.archive.Write(w.chunk); err != nil {
			return err
		}
	}
	w.usedBytes += int64(used)
	return nil
}

// lengthWithoutZeros returns the length of data without the blocks of zeros at its end.
func lengthWithoutZeros(data []byte) int {
	var zeros [8 << 10]byte
	n := len(data)
	for n >= len(zeros) && bytes.Equal(data[n-len(zeros):n], zeros[:]) {
		n -= len(zeros)
	}
	return n
}
