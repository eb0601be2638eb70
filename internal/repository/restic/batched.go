package restic

import (
	"bufio"
	"net"
	"sync"
	"time"
)

// maxWriteBatchDelay is the longest time for which a batchedConn buffers a write before sending it.
const maxWriteBatchDelay = time.Millisecond

// batchedConn is a connection that combines small writes into larger ones. HTTP/2 flushes every 16 KiB frame, and each
// flush would wake the five processes between requeen and restic.
type batchedConn struct {
	net.Conn
	mu               sync.Mutex
	buffer           *bufio.Writer
	isFlushScheduled bool
}

func newBatchedConn(conn net.Conn) net.Conn {
	return &batchedConn{Conn: conn, buffer: bufio.NewWriterSize(conn, copyBufferBytes)}
}

func (c *batchedConn) Write(p []byte) (int, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.isFlushScheduled {
		c.isFlushScheduled = true
		time.AfterFunc(maxWriteBatchDelay, c.flush)
	}
	return c.buffer.Write(p)
}

func (c *batchedConn) flush() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.isFlushScheduled = false
	_ = c.buffer.Flush() // the next Write returns the error
}
