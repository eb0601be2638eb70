package keepalive

import (
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"sync"
	"time"
)

// DialFunc opens a stream to a daemon's socket. The context ends when the stream is closed.
type DialFunc func(context.Context) (net.Conn, error)

// Transport sends one client's requests over the connections of a pool.
type Transport struct {
	Pool *Pool
	Dial DialFunc
	// OnRead is called whenever a part of an answer arrives. It may be nil.
	OnRead func()
	// PoolsUploads sends uploads over the pool's connections too, for a pool whose dials are expensive.
	PoolsUploads bool
}

// HTTP returns the transport in the form that Docker's client needs. Uploads and attached programs get connections of
// their own.
func (t *Transport) HTTP() *http.Transport {
	dial := func(ctx context.Context, _, _ string) (net.Conn, error) {
		c, err := t.Pool.dial(ctx, t.Dial)
		if err != nil {
			return nil, err
		}
		c.user.Store(t)
		return c, nil
	}
	standard := &http.Transport{DialContext: dial, DisableKeepAlives: true, DisableCompression: true}
	standard.RegisterProtocol("http", t)
	return standard
}

// RoundTrip sends a request over an idle connection, or a new one. It repeats only a read, and only if its connection
// has broken while it was idle.
func (t *Transport) RoundTrip(req *http.Request) (*http.Response, error) {
	resp, err := t.roundTrip(req)
	if hasFailed := err != nil && !errors.Is(err, http.ErrSkipAltProtocol); hasFailed && req.Body != nil {
		_ = req.Body.Close()
	}
	return resp, err
}

func (t *Transport) roundTrip(req *http.Request) (*http.Response, error) {
	ctx := req.Context()
	sent, err := awaitTurn(t, req)
	if err = causeOr(ctx, err); err != nil {
		return nil, err
	}
	if sent != nil {
		return sent.await()
	}
	if isUpload := req.Body != nil && req.Body != http.NoBody && req.GetBody == nil; isUpload && !t.PoolsUploads {
		return nil, http.ErrSkipAltProtocol
	}
	isRead := req.Method == http.MethodGet || req.Method == http.MethodHead
	for {
		c, err := t.take(ctx)
		if err != nil {
			return nil, err
		}
		resp, err := c.exchange(req)
		if err == nil || !isRead || !mayRepeat(ctx, c.wasIdle(), err) {
			return resp, err
		}
	}
}

// mayRepeat reports whether a read that has failed on one connection may succeed on the next.
func mayRepeat(ctx context.Context, wasIdle bool, err error) bool {
	var undelivered interface{ NeedsNewDial() }
	return ctx.Err() == nil && (wasIdle || errors.As(err, &undelivered))
}

func (t *Transport) take(ctx context.Context) (c *conn, err error) {
	if c = t.Pool.takeIdle(); c == nil {
		if c, err = t.Pool.dial(ctx, t.Dial); err != nil {
			return nil, err
		}
	}
	c.user.Store(t)
	return c, nil
}

// readAfterFailedWrite is how long a connection that takes no request gets to say why.
const readAfterFailedWrite = 5 * time.Second

// exchange sends a request. The connection returns to its pool once the response has been read to its end.
func (c *conn) exchange(req *http.Request) (*http.Response, error) {
	ctx := req.Context()
	keep := context.AfterFunc(ctx, func() { _ = c.Close() })
	if err := req.Write(c); err != nil { // The read tells why, or gets an early refusal.
		defer time.AfterFunc(readAfterFailedWrite, func() { _ = c.Close() }).Stop()
		req = req.Clone(ctx)
		req.Close = true
	}
	resp, err := c.readResponse(req)
	if err != nil {
		keep()
		c.fail()
		return nil, causeOr(ctx, err)
	}
	body := &responseBody{ctx: ctx, content: resp.Body, release: func(isComplete bool) {
		if keep() && isComplete && !resp.Close && !req.Close {
			c.pool.put(c)
		} else {
			_ = c.Close()
		}
	}}
	if resp.Body == http.NoBody {
		body.end(true)
	} else {
		resp.Body = body
	}
	return resp, nil
}

func (c *conn) readResponse(req *http.Request) (*http.Response, error) {
	if c.wasIdle() {
		<-c.readable
	}
	if _, err := c.reader.Peek(1); err != nil { // ReadResponse would hide the reason for an early end
		return nil, err
	}
	return http.ReadResponse(c.reader, req)
}

// responseBody releases its connection at its end, or when it is closed before that.
type responseBody struct {
	ctx     context.Context
	content io.Reader
	release func(isComplete bool)
	ending  sync.Once
}

func (b *responseBody) end(isComplete bool) { b.ending.Do(func() { b.release(isComplete) }) }

func (b *responseBody) Read(p []byte) (int, error) {
	n, err := b.content.Read(p)
	if err == nil {
		return n, nil
	}
	isComplete := errors.Is(err, io.EOF)
	if b.end(isComplete); isComplete {
		return n, io.EOF
	}
	return n, causeOr(b.ctx, err)
}

func (b *responseBody) Close() error {
	b.end(false)
	return nil
}
