package backup

import (
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/effects/contents"
	"github.com/requeen/requeen/schema"
)

// TestNodeOfImport: a new machine that has the name of the old one does not get its identity.
func TestNodeOfImport(t *testing.T) {
	cfg := &schema.Config{Nodes: []schema.Node{{Name: "m1", Address: "10.0.0.21"}, {Name: "first", Address: "10.0.0.11"}}}
	for _, c := range []struct{ host, address, want string }{
		{"ip-10-0-0-11", "10.0.0.11", "first"}, {"m1", "10.0.0.12", "m1 at 10.0.0.12"}, {"old", "10.0.0.13", "old"},
	} {
		if got := nodeOf(cfg, state.Backup{Node: c.host, Address: c.address}); got != c.want {
			t.Errorf("%s at %s is %q, want %q", c.host, c.address, got, c.want)
		}
	}
}

// TestCopyOfARunningEngine: who imports one is told, and also if it may lack more than its last write.
func TestCopyOfARunningEngine(t *testing.T) {
	for _, c := range []struct {
		consistency string
		torn        bool
		want        string
	}{
		{state.CopyStopped, false, ""},
		{state.CopyLive, false, "The copy was made while Docker was running. It is complete."},
		{state.CopyLive, true, "The copy ends in the middle of a write, after index 7."},
	} {
		b := state.Backup{Consistency: c.consistency, Raft: state.RaftReport{Index: 7}}
		if have := strings.Join(notes(b, contents.Proved{Torn: c.torn}), " "); !strings.HasPrefix(have, c.want) || (have == "") != (c.want == "") {
			t.Errorf("a copy that is %s, torn %t: it says %q, want %q", c.consistency, c.torn, have, c.want)
		}
	}
}
