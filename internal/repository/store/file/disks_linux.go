package file

import (
	"math"
	"os"
	"strings"
	"syscall"

	"github.com/requeen/requeen/internal/state"
)

// autofsMagic is the type of a mount point at which something is mounted once it is
// needed, and is not mounted yet: statfs(2).
const autofsMagic = 0x0187

func automounting(dir string) bool {
	var fs syscall.Statfs_t
	return syscall.Statfs(dir, &fs) == nil && fs.Type == autofsMagic
}

// mounts are the directories at which something is mounted: proc_pid_mountinfo(5). nil
// where that can't be read.
func mounts() []string {
	text, err := os.ReadFile("/proc/self/mountinfo")
	if err != nil {
		return nil
	}
	list := []string{}
	for _, line := range strings.Split(string(text), "\n") {
		if f := strings.Fields(line); len(f) > 4 {
			list = append(list, unescaped(f[4]))
		}
	}
	return list
}

// diskRoom returns how many bytes a user may still write. A file system without a limit reports no blocks.
func diskRoom(dir string) (int64, error) {
	var fs syscall.Statfs_t
	if err := syscall.Statfs(dir, &fs); err != nil || fs.Blocks == 0 {
		return math.MaxInt64, err
	}
	return int64(fs.Bavail) * int64(fs.Bsize), nil //nolint:unconvert // widths differ between architectures
}

// roomAt returns the Room of the file system of a directory, or nil if that is unknown.
func roomAt(dir string) *state.Room {
	var fs syscall.Statfs_t
	if syscall.Statfs(dir, &fs) != nil {
		return nil
	}
	return state.DiskSpaceFromBlocks(fs.Bavail, fs.Blocks, uint64(fs.Frsize))
}
