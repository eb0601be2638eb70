package keepalive

import (
	"bufio"
	"context"
	"net"
	"slices"
	"sync"
	"sync/atomic"
)

const (
	maxIdleConnections = 8
	// guaranteedConnections is how many connections any host allows at once. Beyond it, a dial may wait for a free SSH
	// session, so idle connections give way to it.
	guaranteedConnections = 4
)

// Pool holds the idle connections to one daemon. The zero value is ready to use, also concurrently.
type Pool struct {
	mu            sync.Mutex
	idle          []*conn
	open, dialing int
	apiVersion    string
	isClosed      bool
}

// APIVersion returns what SetAPIVersion has stored, or "" if the daemon may have been restarted since.
func (p *Pool) APIVersion() string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.apiVersion
}

// SetAPIVersion remembers the daemon's API version for as long as a connection to it stays open.
func (p *Pool) SetAPIVersion(version string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.open > 0 {
		p.apiVersion = version
	}
}

// HasIdle reports whether a request could be sent now without a dial.
func (p *Pool) HasIdle() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return len(p.idle) > 0
}

// Close closes the idle connections, and each of the others when its request has ended.
func (p *Pool) Close() {
	p.mu.Lock()
	idle := p.idle
	p.idle, p.isClosed = nil, true
	p.mu.Unlock()
	for _, c := range idle {
		_ = c.Close()
	}
}

// takeIdle returns the connection that was used last, or nil.
func (p *Pool) takeIdle() *conn {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.idle) == 0 {
		return nil
	}
	c := p.idle[len(p.idle)-1]
	p.idle = p.idle[:len(p.idle)-1]
	return c
}

// dial opens a connection that outlives ctx.
func (p *Pool) dial(ctx context.Context, dial DialFunc) (*conn, error) {
	p.mu.Lock()
	p.dialing++
	mayWait := p.dialMayWait()
	p.mu.Unlock()
	if mayWait {
		if idle := p.takeIdle(); idle != nil {
			_ = idle.Close()
		}
	}
	life, end := context.WithCancel(context.WithoutCancel(ctx))
	stop := context.AfterFunc(ctx, end)
	opened, err := dial(life)
	stop()
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.dialing--; err != nil {
		end()
		return nil, causeOr(ctx, err)
	}
	p.open++
	c := &conn{Conn: opened, pool: p, endLife: end}
	c.reader = bufio.NewReader(c)
	return c, nil
}

func (p *Pool) dialMayWait() bool { return p.dialing > 0 && p.open+p.dialing > guaranteedConnections }

// put takes back a connection that has no unanswered request.
func (p *Pool) put(c *conn) {
	p.mu.Lock()
	if p.isClosed || p.dialMayWait() || len(p.idle) == maxIdleConnections {
		p.mu.Unlock()
		_ = c.Close()
		return
	}
	readable := make(chan struct{})
	c.readable, p.idle = readable, append(p.idle, c)
	p.mu.Unlock()
	go func() {
		defer close(readable)
		_, _ = c.reader.Peek(1)
		if p.remove(c) { // the daemon has closed it
			c.fail()
		}
	}()
}

// remove reports whether a connection was idle.
func (p *Pool) remove(c *conn) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	before := len(p.idle)
	p.idle = slices.DeleteFunc(p.idle, func(idle *conn) bool { return idle == c })
	return len(p.idle) < before
}

// conn is a connection that its pool counts.
type conn struct {
	net.Conn
	pool   *Pool
	reader *bufio.Reader
	// readable is closed when the pool no longer watches reader. It is nil if the connection was never idle.
	readable chan struct{}
	// user is told of each read.
	user    atomic.Pointer[Transport]
	endLife context.CancelFunc
	closing sync.Once
}

func (c *conn) wasIdle() bool { return c.readable != nil }

func (c *conn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	if user := c.user.Load(); n > 0 && user != nil && user.OnRead != nil {
		user.OnRead()
	}
	return n, err
}

func (c *conn) Close() (err error) {
	c.closing.Do(func() {
		err = c.Conn.Close()
		c.endLife()
		c.pool.mu.Lock()
		defer c.pool.mu.Unlock()
		if c.pool.open--; c.pool.open == 0 {
			c.pool.apiVersion = ""
		}
	})
	return err
}

// fail closes a connection that has broken, which may mean that the daemon has ended.
func (c *conn) fail() {
	_ = c.Close()
	c.pool.SetAPIVersion("")
}

// CloseWrite ends the input of a program that the connection is attached to.
func (c *conn) CloseWrite() error {
	if half, ok := c.Conn.(interface{ CloseWrite() error }); ok {
		return half.CloseWrite()
	}
	return c.Close()
}

// causeOr returns why ctx has ended, or else err.
func causeOr(ctx context.Context, err error) error {
	if cause := context.Cause(ctx); cause != nil {
		return cause
	}
	return err
}
