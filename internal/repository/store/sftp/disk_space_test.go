package sftp

import "testing"

func TestRoom(t *testing.T) {
	for name, subsystem := range subsystems {
		t.Run(name, func(t *testing.T) {
			server := startSSHD(t, subsystem)
			room := server.open(t, server.home).DiskSpace(t.Context())
			if isKnown := room != nil && room.FreeBytes > 0 && room.FreeBytes <= room.TotalBytes; isKnown == (name == "no extensions") {
				t.Errorf("room: %+v", room)
			}
			if room := server.open(t, server.home+"/missing").DiskSpace(t.Context()); room != nil {
				t.Errorf("a missing directory has room: %+v", room)
			}
		})
	}
}
