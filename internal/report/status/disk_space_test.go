package status_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/report/status"
)

func TestAdviceForAFullDataRootMeasuresTheDisk(t *testing.T) {
	for command, free := range map[string]struct{ bytes, inodes int64 }{
		"du -ahx -d 3 '/srv/my docker' |":        {0, 1 << 19},
		"du --inodes -x -d 2 '/srv/my docker' |": {1 << 35, 0},
	} {
		r := judged(t, "fresh", func(in *status.Input) {
			h := host(in, "w1")
			h.Engine.DataRoot = "/srv/my docker"
			h.SwarmDir.RootFreeBytes, h.SwarmDir.RootTotalBytes = free.bytes, 1<<40
			h.SwarmDir.RootFreeInodes, h.SwarmDir.RootTotalInodes = free.inodes, 1<<20
		})
		if !slices.ContainsFunc(r.Findings, func(f status.Finding) bool { return strings.Contains(f.Remedy, command) }) {
			t.Errorf("no remedy has %q: %+v", command, r.Findings)
		}
	}
}
