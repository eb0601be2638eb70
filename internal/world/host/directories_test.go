package host

import (
	"testing"
	"time"
)

func TestMountedLate(t *testing.T) {
	const (
		root     = "1 0 8:1 / / rw - ext4 /dev/sda1 rw"
		hostname = "c 2 1 8:1 /docker/hostname /etc/hostname rw - ext4 /dev/sda1 rw"
		share    = "host 3 1 0:50 / /mnt/my\\040share rw - fuse.sshfs nas:/share rw"
		bare     = "c 4 1 8:1 /mnt/my\\040share /data rw - ext4 /dev/sda1 rw"
	)
	for name, c := range map[string]struct {
		lines  []string
		isLate bool
	}{
		"the task has the share":        {[]string{share, hostname, "c 4 1 0:50 /app /data rw - fuse.sshfs nas:/share rw"}, false},
		"the host has mounted it again": {[]string{share, hostname, "c 4 1 0:49 /app /data rw - fuse.sshfs nas:/share rw"}, false},
		"the task has the mount point":  {[]string{share, hostname, bare}, true},
		"a late disk":                   {[]string{"host 3 1 8:17 / /mnt rw - xfs /dev/sdb1 rw", hostname, bare}, true},
		"the container has ended":       {[]string{share}, false},
	} {
		lines, mounts := append([]string{"host " + root}, c.lines...), []ContainerMountSource{{"c", "/mnt/my share/app"}}
		if partial := parseDirectories(lines, mounts); partial.HasAllMountTables || len(partial.StaleMounts) > 0 {
			t.Errorf("%s: truncated output gives %+v", name, partial)
		}
		report := parseDirectories(append(lines, "complete"), mounts)
		if isLate := len(report.StaleMounts) > 0; isLate != c.isLate {
			t.Errorf("%s: mounted late = %t", name, isLate)
		}
	}
}

func TestBirthTime(t *testing.T) {
	for text, want := range map[string]time.Time{"1700000000.000000005": time.Unix(1700000000, 5), "0.000000000": {}, "?": {}} {
		if got := parseBirthTime(text); !got.Equal(want) {
			t.Errorf("%q is %v", text, got)
		}
	}
}

func TestADirectoryOnOverlayfsKeepsItsIdentityWhenItIsRenumbered(t *testing.T) {
	for kind, isSame := range map[string]bool{overlayFileSystem: true, "ef53": false} {
		boot := func(inode string) DirectoryIdentityReport {
			return parseDirectories([]string{"directory " + inode + " 1700000000.5 /srv/a b", "filesystem " + kind + " /srv/a b"}, nil)
		}
		if before, after := boot("12").IdentityByPath, boot("15").IdentityByPath; before["/srv/a b"].Equal(after["/srv/a b"]) != isSame {
			t.Errorf("on the file system type %s, the directory was %v and is %v", kind, before, after)
		}
	}
}
