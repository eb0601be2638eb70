package process

import (
	"io/fs"
	"os"
	"path"
	"strconv"
	"strings"
)

// MachineAvailableBytes returns the number of bytes that the machine can still provide without swapping. isKnown is false on
// systems other than Linux.
func MachineAvailableBytes() (bytes int64, isKnown bool) {
	kilo, isKnown := readNumberAfterPrefix(os.DirFS("/"), "proc/meminfo", "MemAvailable:")
	return kilo << 10, isKnown
}

// assumedFreeMemoryBytes is the number of free bytes that is assumed for a system which does not report its free memory.
const assumedFreeMemoryBytes = 2 << 30

// AllocatableBytes returns the number of bytes that this process and its children can still allocate: the machine's available
// memory, capped by the limits of the process's cgroups.
func AllocatableBytes() int64 { return readAllocatableBytes(os.DirFS("/")) }

// readAllocatableBytes implements AllocatableBytes, and reads /proc and /sys from root.
func readAllocatableBytes(root fs.FS) int64 {
	free := int64(assumedFreeMemoryBytes)
	if kilo, isKnown := readNumberAfterPrefix(root, "proc/meminfo", "MemAvailable:"); isKnown {
		free = kilo << 10
	}
	groups, _ := fs.ReadFile(root, "proc/self/cgroup")
	for line := range strings.Lines(string(groups)) {
		_, line, _ = strings.Cut(strings.TrimSpace(line), ":")
		controller, group, _ := strings.Cut(line, ":")
		files, limitsMemory := cgroupMemoryFilesByController[controller]
		for isTop := false; limitsMemory && !isTop; group = path.Dir(group) {
			dir := path.Join("sys/fs/cgroup", controller, group)
			if limit, isLimited := readNumberAfterPrefix(root, path.Join(dir, files.limit), ""); isLimited {
				used, _ := readNumberAfterPrefix(root, path.Join(dir, "memory.stat"), files.used)
				free = min(free, limit-used)
			}
			isTop = group == path.Dir(group)
		}
	}
	return max(free, 0)
}

// cgroupMemoryFilesByController maps a controller's name in /proc/self/cgroup to the file with the memory limit, and to
// the line of memory.stat that counts the usage without the page cache. The name is "memory" in cgroup v1, and empty in
// v2.
var cgroupMemoryFilesByController = map[string]struct{ limit, used string }{
	"":       {"memory.max", "anon "},
	"memory": {"memory.limit_in_bytes", "total_rss "},
}

// readNumberAfterPrefix returns the number that follows prefix in the first line of a file that starts with prefix. The
// second result is false if the file can't be read, has no such line, or has no number there.
func readNumberAfterPrefix(root fs.FS, file, prefix string) (number int64, ok bool) {
	text, _ := fs.ReadFile(root, file)
	for line := range strings.Lines(string(text)) {
		if rest, has := strings.CutPrefix(line, prefix); has {
			word, _, _ := strings.Cut(strings.TrimSpace(rest), " ")
			number, err := strconv.ParseInt(word, 10, 64)
			return number, err == nil
		}
	}
	return 0, false
}
