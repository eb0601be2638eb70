package schedule

import (
	"errors"
	"testing"

	"github.com/requeen/requeen/internal/state"
)

// A copy's disk that is not mounted must not end the backups to the other repositories.
func TestRunsGoOnWithOneRepository(t *testing.T) {
	if isElsewhere([]error{nil, errElsewhere}) || isElsewhere([]error{errors.New("no answer")}) || isElsewhere(nil) {
		t.Error("runs are refused, though a repository may be the same")
	}
	if !isElsewhere([]error{errElsewhere, errors.New("no answer")}) {
		t.Error("runs go on, though no repository is known to be the same")
	}
}

func TestRehearsalIsDueWhenItsNodeIsBack(t *testing.T) {
	for looked, isDue := range map[state.Presence]bool{state.Absent: false, state.Present: true} {
		st := &state.State{Hosts: []state.Host{{Name: "m1", Schedules: []state.HostSchedule{{Untried: []string{"w1"}}}}, {Name: "w1", Looked: looked}}}
		renewRehearsals(st)
		if why := st.Hosts[0].Schedules[0].Unrehearsed(); (why != "") != isDue {
			t.Errorf("w1 is %v: %q", looked, why)
		}
	}
}
