package restore

import (
	"testing"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/effects/reach"
	"github.com/requeen/requeen/internal/world/host"
)

// A host refuses to continue a restore under another digest, and only some runs of one restore start timelines early.
func TestOnlyChangedRowsChangeTheDigest(t *testing.T) {
	e := &Effects{Reach: reach.New(reach.Options{})}
	for name, c := range map[string]struct {
		request ports.DataRestore
		want    string
	}{
		"timeline": {ports.DataRestore{RestoreID: "id", Timelines: []ports.EarlyTimeline{{}}}, "digest"},
		"replay":   {ports.DataRestore{RestoreID: "id", Replays: []ports.Replay{{}}}, "digest+id"},
		"script":   {ports.DataRestore{RestoreID: "id", Scripts: []ports.Script{{}}}, "digest+id"},
	} {
		r := e.withReplaysAndScripts(host.DataRestore{SHA256: "digest"}, c.request, state.BackupData{}, nil)
		if r.SHA256 != c.want || r.Prepare == nil {
			t.Errorf("%s: the digest is %q, want %q; it is prepared: %t", name, r.SHA256, c.want, r.Prepare != nil)
		}
	}
}
