package object

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"time"

	"gocloud.dev/blob"

	"github.com/requeen/requeen/internal/repository/store"
	"github.com/requeen/requeen/internal/repository/wait"
)

// Patience is for how long a reader begins again without having got one more byte: a router that
// starts anew, or a line that its provider ends each night, is back by then. Replaced in tests.
var Patience = store.MaxOutageWait

// resuming reads an object and, when the connection breaks, goes on where it
// was: what took an hour to come is not thrown away for one broken connection.
// The bytes are compared with the manifest's digest by whoever reads them.
type resuming struct {
	ctx      context.Context
	store    *Store
	key      string
	in       *blob.Reader
	size     int64
	modified time.Time

	at     int64     // the offset of the next byte
	until  int64     // the offset at which the reading ends
	broken int       // how often in a row
	since  time.Time // when it broke first of these
	end    error
}

func (r *resuming) Read(p []byte) (int, error) {
	for {
		if r.end != nil {
			return 0, r.end
		}
		if r.until < r.size { // a server may send more than the range
			if r.at >= r.until {
				return 0, io.EOF
			}
			p = p[:min(int64(len(p)), r.until-r.at)]
		}
		n, err := r.in.Read(p)
		r.at += int64(n)
		if n > 0 {
			r.broken = 0
		}
		switch {
		case err == nil:
			return n, nil
		case err == io.EOF && r.at >= r.until:
			r.end = io.EOF
		case err == io.EOF:
			r.resume(io.ErrUnexpectedEOF)
		case r.at >= r.until:
			r.end = r.store.Service.Explain(err)
		default:
			r.resume(err)
		}
		if n > 0 {
			return n, nil
		}
	}
}

// resume opens the object again at the next byte, or ends the reading.
func (r *resuming) resume(cause error) {
	in, err := r.again(cause)
	if err != nil {
		r.end = err
		return
	}
	_ = r.in.Close()
	r.in = in
	if in.Size() != r.size || !in.ModTime().Equal(r.modified) {
		r.end = fmt.Errorf("%s was replaced while it was read", r.key)
		return
	}
	r.skipRepeated()
}

// skipRepeated reads up to the next byte where the server has ignored the range.
func (r *resuming) skipRepeated() {
	if r.store.WasRangeIgnored != nil && r.store.WasRangeIgnored(r.in) {
		if _, err := io.CopyN(io.Discard, r.in, r.at); err != nil {
			r.resume(err)
		}
	}
}

// again asks for the rest until the server gives it, refuses it or has been away for too long.
func (r *resuming) again(cause error) (*blob.Reader, error) {
	if r.broken == 0 {
		r.since = time.Now()
	}
	for {
		if r.broken++; time.Since(r.since) > Patience {
			return nil, r.store.Service.Explain(cause)
		}
		if err := wait.Sleep(r.ctx, PauseBefore(r.broken)); err != nil {
			return nil, err
		}
		bucket, err := r.store.ensureBucketOpen(r.ctx)
		if err != nil {
			return nil, err
		}
		in, err := bucket.NewRangeReader(r.ctx, r.store.KeyPrefix+r.key, r.at, -1, nil)
		if err == nil {
			return in, nil
		}
		if said, ok := r.store.Service.Answered(err); r.ctx.Err() != nil || ok && said.Status < http.StatusInternalServerError {
			return nil, r.store.Service.Explain(errors.Join(err, cause))
		}
	}
}

// Pause is how long the first new beginning waits; replaced in tests.
var Pause = time.Second

// PauseBefore is how long a new beginning waits, from the first on.
func PauseBefore(try int) time.Duration { return time.Duration(min(try*try, 15)) * Pause }

func (r *resuming) Close() error { return r.in.Close() }

// MaxOutage returns for how long a transfer waits for the link.
func (s *Store) MaxOutage() time.Duration { return Patience }
