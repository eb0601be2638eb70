package host

import (
	"bytes"
	"context"
	"io"

	"github.com/requeen/requeen/internal/world/host/scripts"
	"github.com/requeen/requeen/internal/world/host/ssh"
)

// ResticStream is a stream that the helper makes on a host, for the restic there.
type ResticStream struct {
	MachineID string
	Helper    string                 // as EnsureHelper returns it
	Order     []byte                 // one line, for the standard input of host-helper stream
	File      string                 // the stream's name in the snapshot
	Lines     func(line string) bool // takes the lines of the helper and of restic's JSON
}

// BackUpStream adds a snapshot of a stream to the repository behind link. It does so also where the stream fails.
func (h *Host) BackUpStream(ctx context.Context, s ResticStream, link ResticLink) error {
	program, err := h.Restic(ctx)
	if err != nil {
		return err
	}
	link.Conn = struct {
		io.Reader
		io.Writer
	}{io.MultiReader(bytes.NewReader(append(s.Order, '\n')), link.Conn), link.Conn}
	args := []string{s.MachineID, program, h.pool.stateDir(), h.Target().Name, s.Helper, s.File}
	return h.refused(h.Run(ctx, link.attach(ssh.Command{Script: scripts.DataStream, Args: args, Lines: s.Lines, Root: true})))
}

// NewOwnPool returns the pool of a helper: only the host on which it runs, whose engine listens on socket.
func NewOwnPool(node, socket string) (*Pool, error) {
	p, err := NewPool([]ssh.Target{{Name: node, Local: true}}, Options{isOwn: true})
	if err == nil {
		p.hosts[node].socket.Store(&engineSocket{path: socket})
	}
	return p, err
}
