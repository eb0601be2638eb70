package fill

import "testing"

func TestMountsInTheWay(t *testing.T) {
	m := ParseMounts(
		"20 1 8:1 / / rw - ext4 /dev/sda1 rw\n21 20 8:2 / /srv/my\\040disk rw - ext4 /dev/sdb rw\n",
		"# nas:/old /mnt/old nfs\nnas:/media /mnt/nas/ nfs defaults 0 0\n/dev/sdb /srv/my\\040disk ext4 defaults\n/dev/sdc none swap sw\n",
		"-.mount generated -\nmnt-usb\\x2d1.mount enabled enabled\n")
	for place, want := range map[string]bool{
		"/var/lib/app":     false,
		"/srv/my disk/app": false,
		"/srv/my disk":     true, // a mount point can't be renamed
		"/srv":             true,
		"/mnt/nas/photos":  true, // the share is missing
		"/mnt/nasty":       false,
		"/mnt/old/photos":  false,
		"/mnt/usb-1/app":   true,
	} {
		if got := m.preventReplacingByRename(place); got != want {
			t.Errorf("%s: got %t", place, got)
		}
	}
}
