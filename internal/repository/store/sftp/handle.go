package sftp

import (
	"io/fs"
	"sync"

	"github.com/pkg/sftp"
)

// reopenableFile is an open remote file that survives a lost connection, because it is reopened on the next connection.
type reopenableFile struct {
	open func(*connection) (*sftp.File, error) // opens the file; never called concurrently

	mu       sync.Mutex
	conn     *connection
	file     *sftp.File
	isClosed bool
}

// fileForConnection returns the open file for the connection c, and opens the file first if c is a new connection.
func (h *reopenableFile) fileForConnection(c *connection) (*sftp.File, error) {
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

// closeInBackground closes the file in the background, without waiting for the server.
func (h *reopenableFile) closeInBackground() {
	go func() {
		h.mu.Lock()
		defer h.mu.Unlock()
		if h.isClosed = true; h.file != nil {
			_ = h.file.Close()
		}
	}()
}
