package sftp

import (
	"context"

	"github.com/requeen/requeen/internal/state"
)

// Room returns that of the server's file system, if the server has OpenSSH's extension for it.
func (s *sftpStore) Room(ctx context.Context) *state.Room {
	room, _ := ask(ctx, s.server, func(c *connection) (*state.Room, error) {
		if !c.offers("statvfs") {
			return nil, nil
		}
		disk, err := c.StatVFS(s.root)
		if err != nil {
			return nil, err
		}
		return state.RoomOf(disk.Bavail, disk.Blocks, disk.Frsize), nil
	})
	return room
}
