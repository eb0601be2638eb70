package file

import (
	"context"

	"github.com/requeen/requeen/internal/repository/wait"
	"github.com/requeen/requeen/internal/state"
)

// DiskSpace returns the size and the free space of the file system that holds, or would hold, the repository's directory. It
// returns nil if they are unknown.
func (s *fileStore) DiskSpace(ctx context.Context) *state.Room {
	room, _ := wait.UnlessHung(ctx, func() (*state.Room, error) { return roomAt(existing(resolved(s.root))), nil }, nil)
	return room
}
