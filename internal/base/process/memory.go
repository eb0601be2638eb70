package process

import (
	"io/fs"
	"os"
	"path"
	"strconv"
	"strings"
)

// AvailableMemory returns the bytes that the machine can still provide without swapping. Only Linux reports them.
func AvailableMemory() (bytes int64, isKnown bool) {
	kilo, isKnown := numberAfter(os.DirFS("/"), "proc/meminfo", "MemAvailable:")
	return kilo << 10, isKnown
}

// assumedMemory stands for the free memory of a system that does not report it.
const assumedMemory = 2 << 30

// FreeMemory returns the bytes that this process and its children may still take: those that are available, within
// the limits of its control groups.
func FreeMemory() int64 { return freeMemory(os.DirFS("/")) }

func freeMemory(root fs.FS) int64 {
	free := int64(assumedMemory)
	if kilo, isKnown := numberAfter(root, "proc/meminfo", "MemAvailable:"); isKnown {
		free = kilo << 10
	}
	groups, _ := fs.ReadFile(root, "proc/self/cgroup")
	for line := range strings.Lines(string(groups)) {
		_, line, _ = strings.Cut(strings.TrimSpace(line), ":")
		controller, group, _ := strings.Cut(line, ":")
		files, limitsMemory := memoryFiles[controller]
		for isTop := false; limitsMemory && !isTop; group = path.Dir(group) {
			dir := path.Join("sys/fs/cgroup", controller, group)
			if limit, isLimited := numberAfter(root, path.Join(dir, files.limit), ""); isLimited {
				used, _ := numberAfter(root, path.Join(dir, "memory.stat"), files.used)
				free = min(free, limit-used)
			}
			isTop = group == path.Dir(group)
		}
	}
	return max(free, 0)
}

// memoryFiles names, for each version of control groups, the file with the limit and the line of memory.stat that
// counts all but the cache. Version 2 has no controller's name.
var memoryFiles = map[string]struct{ limit, used string }{"": {"memory.max", "anon "}, "memory": {"memory.limit_in_bytes", "total_rss "}}

// numberAfter returns the number that follows a prefix in the first line of a file that has the prefix.
func numberAfter(root fs.FS, file, prefix string) (number int64, isThere bool) {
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
