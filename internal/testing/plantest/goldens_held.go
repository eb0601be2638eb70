package plantest

import (
	"github.com/requeen/requeen/internal/state"
)

// heldCases are those of managers that somebody has joined by hand while a cut recovery held them, after all lost power.
func heldCases() []Golden {
	const id = "20250310T025000Z-c0ffee"
	joined := func(name, about string, edit func(*state.State)) Golden {
		return Of(name, about, func(st *state.State) {
			Lost(st)
			for _, m := range []string{"m1", "m2", "m3"} {
				h := st.Host(m)
				Down(st, m)
				h.SwarmDir.Raft.Epoch, h.SwarmDir.Raft.Term = id, 1007
				h.Recoveries = []state.HostRecovery{{ID: id, Cluster: "prod", Phase: state.RecoveryLifted}}
				if m != "m1" {
					h.Recoveries[0].Phase, h.Recoveries[0].Held = state.RecoveryFenced, true
					h.Service.Holds = []string{"/var/lib/requeen/recoveries/" + id + "/hold"}
				}
			}
			if edit != nil {
				edit(st)
			}
		}).With(Ruled(3, ForceAlone, ""))
	}
	return []Golden{
		joined("held-joined", "A recovery was cut once m1 was the new cluster. Somebody joined m2 and m3 by hand, which it holds, and all lost power: all are started.", nil).
			want("start m1+m2+m3"),
		joined("held-joined-one-away", "The same, and m1 can't be reached: it may be a newer cluster by now.", func(st *state.State) { Lose(st, "m1") }).
			want("", "RQ217", "RQ217", "RQ209", "RQ301"),
		joined("held-unread", "The same, and the logs of m2 and m3 can't be read: a person can see whether they were joined.", func(st *state.State) {
			for _, m := range []string{"m2", "m3"} {
				d := &st.Host(m).SwarmDir
				d.Raft, d.Store, d.RaftProblem = nil, nil, &state.Problem{Code: "RQ306", Text: "its raft log could not be read: no private directory in memory can be made"}
			}
		}).want("hold m1, save m1, prepare m1, restore m1, start m1, init m1, await w1", "RQ217", "RQ217", "RQ306", "RQ306", "RQ120", "RQ122"),
		joined("held-put-back", "Somebody has put back what the recovery had set aside on m2 and m3: they would be a second cluster, and stay down.", func(st *state.State) {
			for _, m := range []string{"m2", "m3"} {
				st.Host(m).SwarmDir.Raft = Log(m, 7, 960)
			}
			r := st.Host("m1").SwarmDir.Raft
			r.Members = r.Members[:1]
		}).want("start m1", "RQ217", "RQ217"),
	}
}
