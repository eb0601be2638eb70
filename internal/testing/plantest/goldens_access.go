package plantest

import (
	"strings"

	"github.com/requeen/requeen/internal/state"
)

// authorized gives the schedule on the host on its key, and logins on nodes.
func authorized(st *state.State, on string, nodes ...string) {
	key := state.ScheduleKey{Cluster: "prod", Backup: "state", Public: "ssh-ed25519 AAAA" + on}
	for _, name := range nodes {
		h := st.Host(name)
		h.Access.Grants = []state.Grant{{Cluster: "prod", Backup: "state", User: "root", Line: state.AuthorizedKeysLine("prod", "state", st.Host(on).Address, key.Public)}}
		key.Routes = append(key.Routes, state.Route{Node: name, Address: h.Address, User: "root", Port: 22, HostKeys: h.HostKeys})
	}
	st.Host(on).Access.Keys, st.Host(on).Schedules = []state.ScheduleKey{key}, []state.HostSchedule{Placed("state")}
}

func accessCases() []Golden {
	with := scheduled(`at        = "03:10"`, `on        = "m1"`, `authorize = true`)
	world := func(name, about, backup string, edit func(*state.State)) Golden {
		return Of(name, about, func(st *state.State) {
			Keep(st, Aged(5*3600e9))
			for i := range st.Hosts {
				h := &st.Hosts[i]
				h.Access, h.HostKeys = state.Access{User: "root", Port: 22}, []string{h.HostKey}
			}
			edit(st)
		}).With(Config(3, LocalRepository, backup))
	}
	all := func(st *state.State) { authorized(st, "m1", "m2", "m3") }
	return []Golden{
		world("authorize-new", "The schedule gets a key, and the other managers accept it.", with, func(*state.State) {}).
			want("authorize m1, authorize m2, authorize m3, schedule m1"),
		world("authorize-changed", "m2 has a new host key, m3 is as it should be, and w1 is not needed any more.", with, func(st *state.State) {
			authorized(st, "m1", "m2", "m3", "w1")
			st.Host("m2").HostKeys = append([]string{"SHA256:new"}, st.Host("m2").HostKeys...)
		}).want("revoke w1, authorize m2, schedule m1"),
		world("authorize-moved", "The schedule moves to m2, where it has another key.", strings.Replace(with, `"m1"`, `"m2"`, 1), all).
			want("unschedule m1, revoke m2, authorize m2, authorize m1, authorize m3, schedule m2"),
		world("authorize-off", "The schedule stays, without authorize.", scheduled(`at = "03:10"`, `on = "m1"`), all).
			want("revoke m1, revoke m2, revoke m3, schedule m1"),
		world("authorize-unreachable", "A manager can't be reached; the other gets the key.", with, func(st *state.State) { Lose(st, "m3") }).
			want("authorize m1, authorize m2, schedule m1", "RQ270", "RQ301"),
	}
}
