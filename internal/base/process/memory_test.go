package process

import (
	"testing"
	"testing/fstest"
)

func TestFreeMemoryKeepsToTheTightestLimit(t *testing.T) {
	const machine = "MemTotal: 9000 kB\nMemAvailable:    4000 kB\n"
	for name, c := range map[string]struct {
		files map[string]string
		want  int64
	}{
		"another system": {nil, assumedFreeMemoryBytes},
		"no limit":       {map[string]string{"proc/meminfo": machine, "proc/self/cgroup": "0::/a/b\n", "sys/fs/cgroup/a/b/memory.max": "max\n"}, 4000 << 10},
		"a parent's limit": {map[string]string{"proc/meminfo": machine, "proc/self/cgroup": "0::/a/b\n", "sys/fs/cgroup/a/b/memory.max": "max\n",
			"sys/fs/cgroup/a/memory.max": "1000\n", "sys/fs/cgroup/a/memory.stat": "anon_thp 7\nanon 300\nfile 600\n"}, 700},
		"a container of version 1": {map[string]string{"proc/meminfo": machine, "proc/self/cgroup": "5:cpu:/x\n4:memory:/docker/x\n",
			"sys/fs/cgroup/memory/memory.limit_in_bytes": "1000\n", "sys/fs/cgroup/memory/memory.stat": "rss 1\ntotal_rss 1200\n"}, 0},
	} {
		root := fstest.MapFS{}
		for file, text := range c.files {
			root[file] = &fstest.MapFile{Data: []byte(text)}
		}
		if free := readAllocatableBytes(root); free != c.want {
			t.Errorf("%s: %d bytes are free, want %d", name, free, c.want)
		}
	}
}
