package sftp

import (
	"context"

	"github.com/requeen/requeen/internal/state"
)

// DiskSpace returns the size and the free space of the server's file system. It returns nil if the server lacks OpenSSH's
// statvfs extension, or if the request fails.
func (s *sftpStore) DiskSpace(ctx context.Context) *state.Room {
	room, _ := callWithReconnect(ctx, s.server, func(c *connection) (*state.Room, error) {
		if !c.hasOpenSSHExtension("statvfs") {
			return nil, nil
		}
		disk, err := c.StatVFS(s.root)
		if err != nil {
			return nil, err
		}
		return state.DiskSpaceFromBlocks(disk.Bavail, disk.Blocks, disk.Frsize), nil
	})
	return room
}
