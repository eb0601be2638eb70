package staging

import (
	"bufio"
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

// Request asks for one build.
type Request struct {
	// Folder is the directory in which an interrupted restic may have left the tree.
	Folder string
	// Version identifies the backup's tree.
	Version string
	// Copies forbids hard links to the place, so that the data which are set aside stay whole.
	Copies bool
	// IsLast reports that the swap follows, so that no later build needs the listing.
	IsLast bool
	// IsFile reports that the tree is a single file, which the listing has as TreeName.
	IsFile bool
}

// Transfer counts the files that a build has written, and the bytes that they lacked.
type Transfer struct{ Files, Bytes int64 }

// Source is a tree in a backup.
type Source interface {
	// Listing may leave a subtree that is known by its path blank, but for its top's Path, Self and Subtree.
	Listing(ctx context.Context, known map[string]Subtree) ([]Directory, error)
	// Fetch calls send with each of the chunks, in any order.
	Fetch(ctx context.Context, ids []ChunkID, send func(content []byte) error) error
}

// NoRoomError reports that the files which differ don't fit on the disk.
type NoRoomError struct{ Text string }

func (e *NoRoomError) Error() string { return e.Text }

// message goes from the host to requeen.
type message struct {
	Progress     int64 // the bytes that were compared or fetched
	NeedsListing bool
	Known        map[string]Subtree
	Lacks        []ChunkID

	IsLast    bool
	Transfer  Transfer
	Failure   string
	LacksRoom bool
}

const (
	// greeting comes before the first message, since a login shell may print something.
	greeting   = "requeen-stages\n"
	bufferSize = 256 << 10
)

// ErrEnded reports that the host's side has ended before the build.
var ErrEnded = errors.New("the helper has ended")

// Build has the helper at the other end of a connection carry out a request.
func Build(ctx context.Context, q Request, source Source, answers io.Reader, requests io.Writer, progress func(bytes int64)) (none Transfer, _ error) {
	in := bufio.NewReader(answers)
	for line := ""; !strings.HasSuffix(line, greeting); {
		var err error
		if line, err = in.ReadString('\n'); err != nil {
			return none, ErrEnded
		}
	}
	// The helper reports its progress while it is sent chunks, and its failure ends the connection.
	messages := make(chan message, 3) // it has two questions and one result
	go func() {
		defer close(messages)
		for from := gob.NewDecoder(in); ; {
			var m message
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
	compressor, _ := flate.NewWriter(out, flate.BestSpeed) // the level is valid
	to := gob.NewEncoder(compressor)
	for err := to.Encode(q); ; {
		if isConnected := compressor.Flush() == nil && out.Flush() == nil; isConnected && err != nil {
			return none, err
		}
		switch m, isOpen := <-messages; {
		case !isOpen:
			return none, ErrEnded
		case m.LacksRoom:
			return none, &NoRoomError{m.Failure}
		case m.Failure != "":
			return none, errors.New(m.Failure)
		case m.IsLast:
			return m.Transfer, nil
		case m.NeedsListing:
			var list []Directory
			if list, err = source.Listing(ctx, m.Known); err == nil {
				err = sendListing(to, list)
			}
		default:
			err = source.Fetch(ctx, m.Lacks, func(content []byte) error { return to.Encode(content) })
		}
	}
}

// peer is requeen, as the helper sees it.
type peer struct {
	from *gob.Decoder
	mu   sync.Mutex
	to   *gob.Encoder
}

func (p *peer) send(m message) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.to.Encode(m)
}

// Serve is "host-helper stage": the host's side of Build. It builds the tree as "data" in the directory stage.
func Serve(stage, place string, in io.Reader, out io.Writer) error {
	if _, err := fmt.Fprint(out, greeting); err != nil {
		return err
	}
	p := &peer{from: gob.NewDecoder(flate.NewReader(bufio.NewReaderSize(in, bufferSize))), to: gob.NewEncoder(out)}
	b := &build{peer: p, stagePath: stage, placePath: place, reportedAt: time.Now()}
	if err := p.from.Decode(&b.Request); err != nil {
		return err
	}
	err := b.run()
	if errors.Is(err, changes.ErrNotFlushed) { // the next attempt would compare the files with memory, not with the disk
		err = errors.Join(err, os.RemoveAll(stage))
	}
	last := message{IsLast: true, Transfer: b.transfer}
	if err != nil {
		last.Failure = err.Error()
		last.LacksRoom = errors.As(err, new(*NoRoomError)) || errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT)
	}
	return p.send(last)
}
