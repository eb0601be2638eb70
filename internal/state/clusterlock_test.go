package state

import "testing"

func TestSchedulesRunOnly(t *testing.T) {
	scheduled := func(version string) Host {
		return Host{Looked: Present, Schedules: []HostSchedule{{Version: "2"}, {Version: version}}}
	}
	for name, c := range map[string]struct {
		host Host
		want bool
	}{
		"no schedule":        {Host{Looked: Present}, true},
		"the same version":   {scheduled("2"), true},
		"another version":    {scheduled("1"), false},
		"an unknown version": {scheduled(""), false},
		"no answer":          {Host{Looked: Absent}, false},
		"not asked":          {Host{}, false},
		"no connection":      {Host{Target: "none"}, true},
	} {
		st := State{Hosts: []Host{scheduled("2"), c.host}}
		if got := st.SchedulesRunOnly("2"); got != c.want {
			t.Errorf("%s: got %v", name, got)
		}
	}
}
