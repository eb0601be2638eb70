package file

import (
	"context"

	"github.com/requeen/requeen/internal/repository/wait"
	"github.com/requeen/requeen/internal/state"
)

// Room returns that of the file system on which the directory is, or would be.
func (s *fileStore) Room(ctx context.Context) *state.Room {
	room, _ := wait.UnlessHung(ctx, func() (*state.Room, error) { return roomAt(existing(resolved(s.root))), nil }, nil)
	return room
}
