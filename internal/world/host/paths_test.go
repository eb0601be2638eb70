package host

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/host/scripts"
)

func TestPathsScriptSaysWhatIsThere(t *testing.T) {
	dir, err := filepath.EvalSymlinks(t.TempDir())
	for _, err := range []error{err, os.MkdirAll(dir+"/new disk/lost+found", 0o700), os.Mkdir(dir+"/new disk/.requeen-r1.volume.pg", 0o700), os.WriteFile(dir+"/a*", nil, 0o600),
		os.Symlink("a*", dir+"/link"), os.Symlink("gone", dir+"/broken"), syscall.Mkfifo(dir+"/pipe", 0o600)} {
		if err != nil {
			t.Fatal(err)
		}
	}
	script := exec.Command("sh", "-c", scripts.InspectPaths)
	script.Env = append(os.Environ(), "mount_table="+dir+"/a*")
	script.Stdin = strings.NewReader(strings.ReplaceAll("D\nD/new disk\nD/link\nD/broken\nD/pipe\n", "D", dir))
	out, err := script.Output()
	for _, want := range []string{"0 directory D", "1 empty D/new disk", "2 file D/a*", "3 missing D/gone", "target 3 gone", "4 special D/pipe"} {
		if err != nil || !strings.Contains(string(out), strings.Replace(want, "D", dir, 1)+"\n") {
			t.Errorf("no line %q (%v) in:\n%s", want, err, out)
		}
	}
}

func TestAPathLiesOnItsInnermostMount(t *testing.T) {
	mounts := []mountEntry{parseMount("1 0 8:1 / / rw - ext4 /dev/sda1 rw"), parseMount(`2 1 0:2 / /my\040nas rw shared:1 - nfs4 nas:/x rw`),
		parseMount("3 1 0:3 / /mem rw - tmpfs tmpfs rw"), parseMount("damaged")}
	for _, want := range []state.LocalPath{
		{Real: "/my nas/a", Kind: state.PathDirectory, Mount: "/my nas", Server: "nfs4 nas:/x /"},
		{Real: "/mem/a", Kind: state.PathSpecial, Mount: "/mem"},
		{Real: "/memory", Kind: state.PathDirectory, Mount: "/"},
	} {
		got := state.LocalPath{Real: want.Real, Kind: state.PathDirectory}
		if addFileSystemInfo(&got, mounts); got != want {
			t.Errorf("got %+v, want %+v", got, want)
		}
	}
}

func TestWhatAHostSaysOfPaths(t *testing.T) {
	r := parsePathReport([]string{"/srv/app", "/home/u/app", "/mnt/nas/gone"}, strings.Split(`mount 1 0 8:1 / / rw - ext4 /dev/sda1 rw
mount 2 1 8:2 / /data/app/disk rw - ext4 /dev/sdb1 rw
mount 3 1 8:1 /x /data/app/same rw - ext4 /dev/sda1 rw
mount 4 1 0:4 / /data/app/memory rw - tmpfs tmpfs rw
mount 5 1 0:5 / /data/app/rootfs rw - overlay overlay rw
mount 6 1 8:3 / /data/apples rw - ext4 /dev/sdc1 rw
owner 0 70:71 750
link 0 0 /srv
target 0 /data
link 1 1000 /home/u/app
target 1 elsewhere
0 directory /data/app
1 directory /home/u/elsewhere
2 missing /mnt/nas/gone
mount 7 1 0:7 / /mnt/nas rw - nfs4 nas:/x rw`, "\n"))
	if !slices.Equal(r.NestedDataMountPoints, []string{"/srv/app/disk"}) {
		t.Errorf("nested are %q", r.NestedDataMountPoints)
	}
	if len(r.RootOwnedSymlinksByPath) != 1 || !slices.Equal(r.RootOwnedSymlinksByPath["/srv/app"], []state.Link{{Path: "/srv", Target: "/data"}}) {
		t.Errorf("the links are %+v", r.RootOwnedSymlinksByPath)
	}
	if app, gone := r.Paths[0], r.Paths[2]; app.Owner != "70:71" || app.Mode != "750" || gone.Server != "nfs4 nas:/x /" {
		t.Errorf("the paths are %+v", r.Paths)
	}
}
