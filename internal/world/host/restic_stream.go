package host

import (
	"bytes"
	"context"
	"io"

	"github.com/requeen/requeen/internal/world/host/scripts"
	"github.com/requeen/requeen/internal/world/host/ssh"
)

// ResticStreamRequest describes a stream, such as a database dump, that the helper process produces on a host and that restic
// backs up on the same host.
type ResticStreamRequest struct {
	MachineID string
	// HelperPath is the path of the helper binary on the host, as EnsureHelper returns it.
	HelperPath string
	// HelperRequest is the request for "host-helper stream": one line for its standard input.
	HelperRequest []byte
	// FileNameInSnapshot is the file name that the stream gets in the snapshot.
	FileNameInSnapshot string
	// ConsumeOutputLine is called with each line from the helper and of restic's JSON output, and reports whether it has consumed
	// the line.
	ConsumeOutputLine func(line string) bool
}

// BackUpStream adds a snapshot of a stream to the repository that link connects to. The snapshot is added even if the
// stream fails, so the caller has to check the helper's last line.
func (h *Host) BackUpStream(ctx context.Context, s ResticStreamRequest, link ResticConnection) error {
	program, err := h.EnsureRestic(ctx)
	if err != nil {
		return err
	}
	link.Conn = struct {
		io.Reader
		io.Writer
	}{io.MultiReader(bytes.NewReader(append(s.HelperRequest, '\n')), link.Conn), link.Conn}
	args := []string{s.MachineID, program, h.pool.stateDir(), h.Target().Name, s.HelperPath, s.FileNameInSnapshot}
	command := link.attachToCommand(ssh.Command{
		Script: scripts.ResticBackupStream, Args: args, Lines: s.ConsumeOutputLine, Root: true,
	})
	return h.refused(h.Run(ctx, command))
}

// NewLocalPool returns a pool for a helper process. It contains only the local host, under the name node, whose engine
// listens on socket.
func NewLocalPool(node, socket string) (*Pool, error) {
	p, err := NewPool([]ssh.Target{{Name: node, Local: true}}, Options{isLocalOnly: true})
	if err == nil {
		p.hosts[node].cachedEngineSocket.Store(&engineSocket{path: socket})
	}
	return p, err
}
