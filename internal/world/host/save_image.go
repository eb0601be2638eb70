package host

import (
	"context"
	"io"

	"github.com/requeen/requeen/internal/world/host/scripts"
	"github.com/requeen/requeen/internal/world/host/ssh"
)

const saveImageScript = `need docker
packed docker -H "unix://$1" save "$2"`

// SaveImage returns the output of "docker save", which is compressed on its way; Docker's API can't do that. If the
// command fails, so does the last Read.
func (h *Host) SaveImage(ctx context.Context, socket, id string) (io.ReadCloser, error) {
	return h.openDecompressedCommandOutput(ctx, ssh.Command{
		Script: scripts.GuardPrelude + saveImageScript, Args: []string{socket, id}, Root: true,
	})
}
