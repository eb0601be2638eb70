package staging

import (
	"bufio"
	"bytes"
	"cmp"
	"compress/flate"
	"context"
	"encoding/gob"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/requeen/requeen/internal/world/helper/changes"
)

// Request holds the options for one build of a staged tree.
type Request struct {
	// Folder is the source's folder in the snapshot. An interrupted restic may have left a partial tree under that
	// name.
	Folder string
	// Version identifies the content of the backed-up tree. A build reuses the saved listing if the version is the
	// same.
	Version string
	// Copies forbids hard links to the live files, so that the old data remain complete when they are set aside.
	Copies bool
	// IsLast reports that the staged tree replaces the live one right after this build, so the listing need not be
	// saved for a later build.
	IsLast bool
	// IsFile reports that the source is a single file, which appears in the listing under the name StagedTreeDirName.
	IsFile bool
	// IsUnattended reports that nobody answers the helper. It sends no message, and prints unattendedSuccess if it has needed
	// nothing.
	IsUnattended bool
}

const unattendedSuccess = "requeen-staged\n"

// EncodeUnattended returns the helper's whole input for a build that must do with what the host has.
func (q Request) EncodeUnattended() []byte {
	var input bytes.Buffer
	q.IsUnattended = true
	_ = gob.NewEncoder(&input).Encode(q) // Strings and booleans always encode.
	return input.Bytes()
}

// TransferStats counts the files that a build had to write, and the bytes that it had to fetch for them.
type TransferStats struct{ Files, Bytes int64 }

// Source provides the listing and the content of a directory tree in a backup.
type Source interface {
	// Listing returns the tree's directories, each after its parent. known holds the subtrees that the host already
	// has, by path. Listing may leave the entries of such a subtree blank, except for the Path, Self and Subtree of the
	// subtree's root.
	Listing(ctx context.Context, known map[string]Subtree) ([]Directory, error)
	// Fetch calls send with each requested chunk, in any order. It need not compare a chunk's content with its ID,
	// because the helper does.
	Fetch(ctx context.Context, ids []ChunkID, send func(CompressedChunk) error) error
	// VerifyChunk reads a chunk, and returns an error if its content does not match its ID. It tells damage in the
	// backup from a fault of the host that has rejected the chunk.
	VerifyChunk(ctx context.Context, id ChunkID) error
}

// CompressedChunk is the content of a chunk as a zstd frame.
type CompressedChunk struct {
	ID    ChunkID
	Frame []byte
}

// Decompressor appends the content of a zstd frame to buffer, and fails if that exceeds the buffer's capacity.
type Decompressor func(buffer, frame []byte) ([]byte, error)

// NoSpaceError reports that the disk has too little free space for the files that differ from the backup.
type NoSpaceError struct{ Text string }

func (e *NoSpaceError) Error() string { return e.Text }

// helperMessage is a progress report, a request for data or the final result, which the helper on the host sends to
// requeen.
type helperMessage struct {
	Progress int64 // Progress is the number of bytes that were compared or fetched so far.
	// NeedsListing asks requeen for the backup's listing. Known holds the subtrees that the host already has, by path.
	NeedsListing bool
	Known        map[string]Subtree
	// Lacks asks requeen for the content of these chunks.
	Lacks []ChunkID

	// IsLast marks the final message, which carries the result of the build.
	IsLast    bool
	Transfer  TransferStats
	Failure   string
	LacksRoom bool
	// RejectedChunk is set if the build has failed because the content of this chunk did not match its ID.
	RejectedChunk ChunkID
}

const (
	// protocolGreeting precedes the helper's first message, so that requeen can skip anything that a login shell
	// prints.
	protocolGreeting = "requeen-stages\n"
	bufferSize       = 256 << 10
)

// ErrHelperExited reports that the helper on the host exited before the build was complete.
var ErrHelperExited = errors.New("the helper has ended")

// RequestAndServeBuild asks the helper at the other end of a connection to build a staged tree, and supplies the listing and the
// chunks that the helper requests from source.
func RequestAndServeBuild(
	ctx context.Context, q Request, source Source, answers io.Reader, requests io.Writer, progress func(bytes int64),
) (none TransferStats, _ error) {
	in := bufio.NewReader(answers)
	for line := ""; !strings.HasSuffix(line, protocolGreeting); {
		var err error
		if line, err = in.ReadString('\n'); err != nil {
			return none, ErrHelperExited
		}
	}
	// The helper's messages need their own goroutine: the helper reports progress while it receives chunks, and closes
	// the connection if it fails.
	messages := make(chan helperMessage, 3) // The helper sends at most two requests and one result.
	go func() {
		defer close(messages)
		for from := gob.NewDecoder(in); ; {
			var m helperMessage
			switch {
			case from.Decode(&m) != nil:
				return
			case m.Progress > 0:
				progress(m.Progress)
			default:
				messages <- m
			}
		}
	}()
	out := bufio.NewWriterSize(requests, bufferSize)
	to := gob.NewEncoder(out)
	for err := to.Encode(q); ; {
		if isConnected := out.Flush() == nil; isConnected && err != nil {
			return none, err
		}
		switch m, isOpen := <-messages; {
		case !isOpen:
			return none, ErrHelperExited
		case m.LacksRoom:
			return none, &NoSpaceError{m.Failure}
		case m.RejectedChunk != "":
			return none, cmp.Or(source.VerifyChunk(ctx, m.RejectedChunk), errors.New(m.Failure))
		case m.Failure != "":
			return none, errors.New(m.Failure)
		case m.IsLast:
			return m.Transfer, nil
		case m.NeedsListing:
			var list []Directory
			if list, err = source.Listing(ctx, m.Known); err == nil {
				err = sendCompressedListing(out, list)
			}
		default:
			err = source.Fetch(ctx, m.Lacks, func(c CompressedChunk) error { return to.Encode(c) })
		}
	}
}

// sendCompressedListing writes a listing as a deflate stream of its own, between two messages.
func sendCompressedListing(out io.Writer, list []Directory) error {
	compressor, _ := flate.NewWriter(out, flate.BestSpeed) // The level is valid.
	return errors.Join(sendListing(gob.NewEncoder(compressor), list), compressor.Close())
}

// requeenConnection is the helper's connection to the requeen process that requested the build.
type requeenConnection struct {
	// in is shared by decoder and the decompression of a listing. Neither reads ahead from a bufio.Reader.
	in      *bufio.Reader
	decoder *gob.Decoder
	mu      sync.Mutex
	encoder *gob.Encoder
}

func (p *requeenConnection) send(m helperMessage) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.encoder.Encode(m)
}

// receiveCompressedListing reads what sendCompressedListing has written, up to the end of its stream.
func (p *requeenConnection) receiveCompressedListing() ([]Directory, error) {
	stream := flate.NewReader(p.in)
	list, err := receiveListing(gob.NewDecoder(stream))
	if err == nil {
		_, err = io.Copy(io.Discard, stream)
	}
	return list, err
}

// Serve implements "host-helper stage", the host's end of Build. It builds the tree under the name StagedTreeDirName in the
// directory stagingDir, and reuses files from the live directory liveDir.
func Serve(stagingDir, liveDir string, decompress Decompressor, in io.Reader, out io.Writer) error {
	if _, err := fmt.Fprint(out, protocolGreeting); err != nil {
		return err
	}
	buffered := bufio.NewReaderSize(in, bufferSize)
	p := &requeenConnection{in: buffered, decoder: gob.NewDecoder(buffered), encoder: gob.NewEncoder(out)}
	b := &stagedTreeBuild{
		requeen: p, decompress: decompress, stagingPath: stagingDir, livePath: liveDir, lastReportTime: time.Now(),
	}
	if err := p.decoder.Decode(&b.Request); err != nil {
		return err
	}
	if b.IsUnattended {
		p.encoder = gob.NewEncoder(io.Discard)
	}
	err := b.run()
	if errors.Is(err, changes.ErrSyncFailed) {
		// The next attempt would verify the cached files, which may differ from what reached the disk.
		err = errors.Join(err, os.RemoveAll(stagingDir))
	}
	if b.IsUnattended {
		if err == nil {
			_, err = fmt.Fprint(out, unattendedSuccess)
		}
		return err
	}
	last := helperMessage{IsLast: true, Transfer: b.transfer}
	if err != nil {
		last.Failure = err.Error()
		last.LacksRoom = isOutOfSpace(err)
	}
	if mismatch, is := errors.AsType[*chunkMismatchError](err); is {
		last.RejectedChunk = mismatch.id
	}
	return p.send(last)
}

// isOutOfSpace reports whether a build has failed because the disk is full or a quota is exceeded.
func isOutOfSpace(err error) bool {
	return errors.As(err, new(*NoSpaceError)) || errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT)
}
