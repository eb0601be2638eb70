package cluster

import (
	"testing"

	"github.com/requeen/requeen/internal/state"
)

func TestACauseThatHasPassedKeepsNoEngineDown(t *testing.T) {
	const full = "failed to start cluster component: write state.json: no space left on device"
	stopped := func(words string, free int64) state.Host {
		return state.Host{Looked: state.Present, Service: state.Service{ActiveState: "failed", LastWords: words}, SwarmDir: state.SwarmDir{RootTotalBytes: 1 << 34, RootFreeBytes: free}}
	}
	locked := func(words string, stack ...string) state.Host {
		return state.Host{Looked: state.Present, Service: state.Service{ActiveState: "active", LastWords: words, Stack: stack}, Engine: state.Engine{LocalNodeState: "locked"}}
	}
	for name, c := range map[string]struct {
		host state.Host
		want EngineRepair
	}{
		"a disk that is still full":     {stopped(full, 0), FixByHand},
		"a disk that was freed":         {stopped(full, 1<<33), StartAgain},
		"locked after one failed start": {locked("failed to start daemon: failed to dial containerd"), NoRepair},
		"locked after a panic":          {locked("panic: nil map", "github.com/docker/docker/daemon.(*Daemon).start"), FixByHand},
	} {
		if d := DiagnoseEngine(&c.host); d.Repair != c.want || d.Origin != CausedByHost {
			t.Errorf("%s: %+v, want repair %d of the host", name, d, c.want)
		}
	}
}
