package host

import "testing"

func TestWhoHasMountedAPlace(t *testing.T) {
	const onHost = `==> host <==
1 0 8:1 /@ / rw - btrfs /dev/sda1 rw
2 1 8:1 /@/srv/site/busy /var/lib/docker/volumes/busy/_data rw - btrfs /dev/sda1 rw
3 1 8:2 / /mnt/disk rw - ext4 /dev/sdb1 rw
4 1 0:9 / /mnt/nas rw - nfs4 nas:/export rw
==> 7/comm <==
sh

==> 7/mountinfo <==
10 9 0:50 / / rw - overlay overlay rw
`
	const volumes = "11 10 8:1 /@/var/lib/docker/volumes /volumes rw - btrfs /dev/sda1 rw\n"
	for name, c := range map[string]struct {
		place, mounts string
		isUser        bool
	}{
		"the place":             {"/srv/my site", `11 10 8:1 /@/srv/my\040site /data rw - btrfs /dev/sda1 rw`, true},
		"a bound volume":        {"/srv/site", "11 10 8:1 /@/srv/site/busy /data rw - btrfs /dev/sda1 rw", true},
		"a target named _data":  {"/srv/site", "11 10 8:1 /@/srv/site/busy /app/_data rw - btrfs /dev/sda1 rw", true},
		"a like name":           {"/srv/site", "11 10 8:1 /@/srv/site2 /data rw - btrfs /dev/sda1 rw", false},
		"another disk":          {"/srv/site", "11 10 8:2 /@/srv/site /data rw - ext4 /dev/sdb1 rw", false},
		"a whole disk":          {"/mnt/disk", "11 10 8:2 / /mnt/disk rw - ext4 /dev/sdb1 rw", true},
		"a copy of a disk":      {"/mnt/disk", "11 10 8:1 /@/mnt /host ro - btrfs /dev/sda1 rw\n12 11 8:2 / /host/disk rw - ext4 /dev/sdb1 rw", false},
		"a copy of a volume":    {"/srv/site", volumes + "12 11 8:1 /@/srv/site/old /volumes/old/_data rw - btrfs /dev/sda1 rw", false},
		"a directory on itself": {"/srv/site", "11 10 8:1 /@ / ro - btrfs /dev/sda1 rw\n12 11 8:1 /@/srv/site /srv/site rw - btrfs /dev/sda1 rw", false},
		"a part of a share":     {"/mnt/nas/a", "11 10 0:9 / /data rw - nfs4 nas:/export/a/b rw", true},
		"its neighbour":         {"/mnt/nas/a", "11 10 0:9 / /data rw - nfs4 nas:/export/b rw", false},
	} {
		got := parseMountingProcesses("Welcome\n==> places <==\n" + c.place + "\n" + onHost + c.mounts + "\n")[0]
		if (len(got) == 1 && got[0].PID == "7" && got[0].Command == "sh") != c.isUser {
			t.Errorf("%s: got %+v", name, got)
		}
	}
}
