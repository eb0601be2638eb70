package initialize_test

import (
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/command/initialize"
	"github.com/requeen/requeen/internal/state"
)

func TestIncrementalWhereResticRuns(t *testing.T) {
	here := state.Restic{Version: "0.14.0", System: "linux/amd64"}
	for name, c := range map[string]struct {
		here    state.Restic
		worker  state.Host
		lacking string
	}{
		"hosts get a copy":      {here, state.Host{Looked: state.Present, System: "linux/amd64"}, ""},
		"a host has its own":    {here, state.Host{Looked: state.Present, System: "linux/arm64", Restic: state.Restic{Version: "0.18.1"}}, ""},
		"a host can have none":  {here, state.Host{Looked: state.Present, System: "linux/arm64"}, "or later on w1. "},
		"this machine's is old": {state.Restic{Version: "0.9.6"}, state.Host{}, "only restic 0.9.6"},
	} {
		in := observed()
		for id, h := range in.Hosts {
			h.System = "linux/amd64"
			in.Hosts[id] = h
		}
		in.Restic, in.Hosts["w1id"] = c.here, c.worker
		made := initialize.Config(in)
		b, comment := made.Config.Backups[0], made.Comments["backup state"]
		if b.Incremental != (c.lacking == "") || b.Applications.PauseMax == 0 || !strings.Contains(comment, c.lacking) {
			t.Errorf("%s: incremental is %v, pause_max %s, and the comment:\n%s", name, b.Incremental, b.Applications.PauseMax, comment)
		}
	}
}
