package object

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"time"

	"github.com/requeen/requeen/internal/repository/store"
)

// StallAfter is how long a connection may move nothing in either direction: a
// time-out that knows no size, so that a slow line carries an object of any
// size, and a server that has gone silent is noticed. Replaced in tests.
var StallAfter = 2 * time.Minute

const connectTime = 15 * time.Second

// errStalled is what a silent connection ends with.
type errStalled struct{ after time.Duration }

func (e errStalled) Error() string {
	return fmt.Sprintf("the server did not respond for %s", e.after)
}

// Timeout makes it one that the libraries try again.
func (e errStalled) Timeout() bool { return true }

// Temporary is part of net.Error.
func (e errStalled) Temporary() bool { return true }

// Tune gives a transport connections that notice silence, and each request its own. Over HTTP/2 all
// of them share one: where that has died without a word every new one hangs too, and moves its
// deadline on; and a heartbeat waits behind what is being uploaded.
func Tune(tr *http.Transport) {
	dialer := &net.Dialer{Timeout: connectTime, KeepAlive: 30 * time.Second}
	after := StallAfter
	tr.TLSHandshakeTimeout = connectTime
	tr.Protocols = new(http.Protocols)
	tr.Protocols.SetHTTP1(true)
	if tr.TLSClientConfig != nil {
		tr.TLSClientConfig.NextProtos = nil // a copied transport has HTTP/2 in it
	}
	tr.MaxIdleConnsPerHost = max(tr.MaxIdleConnsPerHost, 2*store.MaxConcurrentRequests)
	tr.DialContext = func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := dialer.DialContext(ctx, network, address)
		if err != nil {
			return nil, err
		}
		return &restless{Conn: conn, after: after}, nil
	}
}

// NewTransport is for the services whose library brings none that can be tuned.
func NewTransport() *http.Transport {
	tr, ok := http.DefaultTransport.(*http.Transport)
	if !ok {
		tr = &http.Transport{Proxy: http.ProxyFromEnvironment, ForceAttemptHTTP2: true}
	} else {
		tr = tr.Clone()
	}
	Tune(tr)
	return tr
}

// restless is a connection whose deadline is moved on by every byte, read or
// written: while a request is being sent, its answer may be waited for as long.
type restless struct {
	net.Conn
	after time.Duration
}

// piece is what is written between two looks at the clock.
const piece = 64 << 10

func (c *restless) Read(p []byte) (int, error) {
	c.moved()
	n, err := c.Conn.Read(p)
	if n > 0 {
		c.moved()
	}
	return n, c.told(err)
}

func (c *restless) Write(p []byte) (int, error) {
	written := 0
	for {
		c.moved()
		n, err := c.Conn.Write(p[written:min(written+piece, len(p))])
		written += n
		if err != nil || written == len(p) {
			c.moved()
			return written, c.told(err)
		}
	}
}

func (c *restless) moved() { _ = c.SetDeadline(time.Now().Add(c.after)) }

func (c *restless) told(err error) error {
	if errors.Is(err, os.ErrDeadlineExceeded) {
		return errStalled{c.after}
	}
	return err
}
