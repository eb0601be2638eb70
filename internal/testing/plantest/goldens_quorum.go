package plantest

import (
	"strings"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/state"
)

// snapshotOf gives the leader a snapshot and an engine.
func snapshotOf(bytes int64, version string) func(*state.State) {
	return func(st *state.State) {
		st.Host("m1").SwarmDir.SnapshotBytes, Member(st, "m1").EngineVersion = bytes, version
	}
}

// promotedBehindFirewall is w1 after docker node promote, while the leader can't connect to it.
func promotedBehindFirewall(st *state.State) {
	m, h := Member(st, "w1"), st.Host("w1")
	m.Role, m.Status, h.SwarmDir.Role = "manager", "down", "manager"
	h.Engine.LocalNodeState = "error"
	h.Engine.SwarmError = "manager stopped: can't initialize raft node: rpc error: code = Unknown desc = could not connect to prospective new cluster member using its advertised address"
}

// stalledFor is a swarm whose leader's log has not got to some followers for a while. m3 is one of them, or lost.
func stalledFor(d time.Duration, behind ...string) func(*state.State) {
	return func(st *state.State) {
		Lost(st)
		st.FirstLookedAt = st.ObservedAt.Add(-d)
		st.Stall = &state.Stall{Leader: "m1", Behind: behind}
		if len(behind) == 1 {
			Lose(st, "m3")
		}
		st.SwarmProblem = &state.Problem{Code: diag.Stalled, Text: "m1 leads, but the swarm commits no writes: its log does not get to " + strings.Join(behind, " and ") + ", and the quorum depends on that"}
		for _, name := range st.Stall.Behind {
			st.Host(name).SwarmDir.Raft = Log(name, 7, 959)
		}
	}
}

func newManagerCases() []Golden {
	return []Golden{
		reshaped(1, "snapshot-large", "The quorum depends on a manager that may not get the snapshot in time.", snapshotOf(60_000_000, "20.10.24")).
			declare("m2", "10.0.0.12", "manager", "").declare("m3", "10.0.0.13", "manager", "").want("join m2, join m3", "RQ148", "RQ103", "RQ147"),
		reshaped(1, "snapshot-newer-engine", "A newer engine has more time for the same snapshot.", snapshotOf(60_000_000, "28.5.2")).
			as("w1", "manager").want("promote w1", "RQ103"),
		reshaped(3, "snapshot-spare", "The quorum does not depend on a fourth manager.", snapshotOf(900_000_000, "20.10.24")).
			as("w1", "manager").want("promote w1"),
		reshaped(3, "closed-port", "w1 was promoted by hand behind a closed port.", promotedBehindFirewall).as("w1", "manager").want("", "RQ228"),
		Of("stalled-early", "The swarm has committed nothing for a moment, and may go on.", stalledFor(time.Minute, "m2")).With(Ruled(3, ForceAlone, "")).want("", "RQ221", "RQ209", "RQ301"),
		Of("stalled-leader", "The followers that the leader does not reach are a quorum.", stalledFor(3*time.Minute, "m2", "m3")).With(Ruled(3, ForceAlone, "")).want("", "RQ229", "RQ209"),
		Of("stalled", "The swarm has committed nothing for minutes: it goes back to one manager.", stalledFor(3*time.Minute, "m2")).With(Ruled(3, ForceAlone, "")).
			want("hold m1, save m1, prepare m1, fence m2, restore m1, start m1, init m1, start m2, await w1", "RQ224", "RQ224", "RQ301", "RQ120", "RQ121", "RQ134"),
	}
}
