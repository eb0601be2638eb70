package operation

import (
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/cluster/binding"
	"github.com/requeen/requeen/internal/state"
)

func TestAnAcceptedFaultIsDescribed(t *testing.T) {
	home := state.DataHome{Directories: []state.HomeDirectory{{Node: "w1", Fault: state.DirectoryNotMounted}}}
	if got := homeProblems(cluster.Home{DataHome: home, Verdict: binding.Verdict{Faulty: home.Directories}}); len(got) != 1 || !strings.Contains(got[0], "is not mounted") {
		t.Errorf("got %q", got)
	}
}
