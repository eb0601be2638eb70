package plantest

import (
	"time"

	"github.com/requeen/requeen/internal/state"
)

// ofStaging makes every recovery on a host one of another cluster's.
func ofStaging(st *state.State, name string) {
	for i := range st.Host(name).Recoveries {
		st.Host(name).Recoveries[i].Cluster = "staging"
	}
}

// elsewhereCases are hosts that a recovery of another cluster's holds, or has let
// go: no plan of this one touches what is held.
func elsewhereCases() []Golden {
	recovered := func(st *state.State) {
		st.Swarm.Epoch = "20250310T025000Z-abcdef"
		b := Aged(time.Minute)
		b.Epoch = st.Swarm.Epoch
		Keep(st, b)
		out := Member(st, "m3")
		out.Status, out.Reachability, out.ManagerAddr = "down", "", ""
	}
	return []Golden{
		Of("elsewhere-fenced", "m3 is out of the swarm, and another cluster's recovery has fenced it: it is not let go.", func(st *state.State) {
			recovered(st)
			Cut(st, "m3", state.RecoveryFenced)
			ofStaging(st, "m3")
		}).With(Ruled(3, ForceAlone, "")).want("", "RQ217"),
		Of("elsewhere-held-member", "m2 is a member of the swarm, and another cluster's recovery holds it without having changed its state.", func(st *state.State) {
			Cut(st, "m2", state.RecoveryHeld)
			ofStaging(st, "m2")
			Drop(st, "m2")
			Keep(st, Aged(time.Minute))
		}).With(Ruled(3, ForceAlone, "")).want("", "RQ217"),
		Of("elsewhere-stopped", "Of three stopped managers another cluster's recovery holds m1: the other two are the quorum.", func(st *state.State) {
			Lost(st)
			for _, m := range []string{"m2", "m3"} {
				Down(st, m)
			}
			Cut(st, "m1", state.RecoveryHeld)
			ofStaging(st, "m1")
		}).With(Ruled(3, ForceAlone, "")).want("start m2+m3", "RQ217"),
		Edited(Alone("elsewhere-survivor", "The only log that is left lies on a host that another cluster's recovery holds: nothing is forced out of it.", Wiped).With(Ruled(3, ForceAlone, "")), func(st *state.State) {
			Cut(st, "m1", state.RecoveryHeld)
			ofStaging(st, "m1")
		}).want("", "RQ217", "RQ209", "RQ209"),
		Of("elsewhere-let-go", "Another cluster's recovery let m3 go before it was given to this one: that says nothing here.", func(st *state.State) {
			recovered(st)
			Wiped(st, "m3")
			st.Host("m3").Recoveries = []state.HostRecovery{{ID: "20250301T020000Z-c0ffee", Cluster: "staging", Phase: state.RecoveryLifted}}
		}).With(Ruled(3, ForceAlone, "")).want("fence m3, join m3, update-node m3, remove-node m3"),
	}
}
