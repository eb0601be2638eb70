package file

import (
	"path/filepath"
	"testing"
)

func TestRoomOfANewDirectory(t *testing.T) {
	s := &fileStore{root: filepath.Join(t.TempDir(), "not", "yet")}
	if room := s.DiskSpace(t.Context()); room == nil || room.FreeBytes <= 0 || room.FreeBytes > room.TotalBytes {
		t.Errorf("room: %+v", room)
	}
}
