package sftp

import (
	"io/fs"
	"sync"

	"github.com/pkg/sftp"
)

// handle is an open file that outlives its connection: it is opened again on the next one.
type handle struct {
	open func(*connection) (*sftp.File, error) // called by one at a time

	mu       sync.Mutex
	conn     *connection
	file     *sftp.File
	isClosed bool
}

// on returns the file as it is open on c.
func (h *handle) on(c *connection) (*sftp.File, error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.isClosed {
		return nil, fs.ErrClosed
	}
	if h.conn != c {
		file, err := h.open(c)
		if err != nil {
			return nil, err
		}
		h.conn, h.file = c, file
	}
	return h.file, nil
}

// release closes the file, and does not wait for the server.
func (h *handle) release() {
	go func() {
		h.mu.Lock()
		defer h.mu.Unlock()
		if h.isClosed = true; h.file != nil {
			_ = h.file.Close()
		}
	}()
}
