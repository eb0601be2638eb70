package engine

import (
	"context"
	"errors"
	"net"
	"net/http"

	"github.com/docker/docker/api/types"
	"github.com/docker/docker/client"

	"github.com/requeen/requeen/internal/base/runlog"
	"github.com/requeen/requeen/internal/world/keepalive"
)

// Client speaks to one engine. Its calls may be made side by side.
type Client struct {
	// Hostnames is set where the client starts services or containers on restored data.
	Hostnames DataHostnameFinder
	Node      string // whose engine it is, for the log
	api       *client.Client
	dial      *dialer
	pool      *keepalive.Pool
	ownsPool  bool
	turn      chan struct{} // held while the API version is agreed on
	agreed    bool
	newest    string // version of the API that the engine has, which may be newer than api's
}

// New makes a client that reaches its engine by dial, which gives a stream to
// the engine's socket. Nothing is dialled before the first call.
func New(dial func(ctx context.Context) (net.Conn, error)) (*Client, error) {
	c, err := NewShared(keepalive.Transport{Pool: new(keepalive.Pool), Dial: dial})
	if err == nil {
		c.ownsPool = true
	}
	return c, err
}

// NewShared makes a client whose connections, and the API version, outlive it in the transport's pool.
func NewShared(transport keepalive.Transport) (*Client, error) {
	if transport.Dial == nil {
		return nil, errors.New("engine: no dialer was given")
	}
	d := newDialer(transport.Dial)
	transport.Dial = d.context
	api, err := client.NewClientWithOpts(
		client.WithHTTPClient(&http.Client{Transport: transport.HTTP(), CheckRedirect: client.CheckRedirect}),
		client.WithAPIVersionNegotiation(),
	)
	if err != nil {
		d.close()
		return nil, err
	}
	return &Client{api: api, dial: d, pool: transport.Pool, turn: make(chan struct{}, 1)}, nil
}

// Close ends the idle connections that it does not share, and every dial that still hangs. A call that
// runs ends with its own context.
func (c *Client) Close() error {
	c.dial.close()
	if c.ownsPool {
		c.pool.Close()
	}
	return nil
}

// agree settles the API version once. The vendor's client does so by itself,
// but drops the error of a failed attempt and then asks with its newest
// version, which an older engine refuses.
func (c *Client) agree(ctx context.Context) error {
	select {
	case c.turn <- struct{}{}:
		defer func() { <-c.turn }()
	case <-ctx.Done():
		return ctx.Err()
	}
	if c.agreed {
		return nil
	}
	ping := types.Ping{APIVersion: c.pool.APIVersion()}
	if ping.APIVersion == "" {
		var err error
		if ping, err = c.api.Ping(keepalive.WithoutPipeline(ctx)); err != nil && ping.APIVersion == "" {
			return err
		}
		c.pool.SetAPIVersion(ping.APIVersion)
	}
	c.api.NegotiateAPIVersionPing(ping)
	if c.newest = ping.APIVersion; c.newest == "" {
		c.newest = c.api.ClientVersion()
	}
	c.agreed = true
	return nil
}

// call agrees on the version, makes the call and types its error.
func call[T any](ctx context.Context, c *Client, what string, f func(context.Context) (T, error)) (_ T, err error) {
	line := runlog.Begin("engine", c.Node, what)
	defer func() { line.End(err) }()
	var none T
	if err := c.agree(ctx); err != nil {
		return none, c.fail(ctx, what, err)
	}
	v, err := f(ctx)
	if err != nil {
		return none, c.fail(ctx, what, err)
	}
	return v, nil
}

// callWith is call for a function with one argument, such as the options of a list.
func callWith[A, T any](ctx context.Context, c *Client, what string, f func(context.Context, A) (T, error), arg A) (T, error) {
	return call(ctx, c, what, func(ctx context.Context) (T, error) { return f(ctx, arg) })
}

// callInto returns callWith as a step of keepalive.Pipeline, which stores the result.
func callInto[A, T any](
	result *T, c *Client, what string, f func(context.Context, A) (T, error), arg A,
) func(context.Context) error {
	return func(ctx context.Context) (err error) {
		*result, err = callWith(ctx, c, what, f, arg)
		return err
	}
}
