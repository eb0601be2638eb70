package plantest

import (
	"time"

	"github.com/requeen/requeen/internal/state"
)

// unplaced is an engine that is down, and whose data root the host does not tell.
func unplaced(st *state.State, name string) {
	Down(st, name)
	st.Host(name).SwarmDir = state.SwarmDir{FreeBytes: 20_000_000_000, FreeInode: 1_000_000, Problem: &state.Problem{Code: "RQ306",
		Text:   "the data root of its engine is not known: docker.service starts /usr/local/bin/start-docker, which calls the engine with words of its own; it was /data/docker when backup 20250309T010000Z-5f0c9a was made",
		Remedy: `Write engine { data_root = "/data/docker" } in this node's block. If nothing was lost on that host, start its engine instead: it tells the path itself.`}}
}

// dataRootCases are engines that keep their data where they were told to.
func dataRootCases() []Golden {
	backedUp := func(st *state.State) {
		Lost(st)
		b := Aged(5 * time.Hour)
		b.Raft, b.OpenedAt = *Log("m2", 7, 940), ObservedAt.Add(-time.Hour)
		b.Stored = []state.StoredObject{{Name: "swarm.tar.zst.age", Size: 400_000}}
		Keep(st, b)
	}
	asked := Of("unknown-root-restore-asked", "A restore is asked for, and where m3's stopped engine keeps its data is not known.", func(st *state.State) {
		backedUp(st)
		Wiped(st, "m1")
		Wiped(st, "m2")
		unplaced(st, "m3")
	}).With(Ruled(3, AllRungs, "")).want("", "RQ241", "RQ209")
	asked.Restore = "latest"
	return []Golden{
		Of("stopped-environment-file", "Every engine was stopped, and has its data root from /etc/default/docker: nothing is lost, and they are started.", func(st *state.State) {
			backedUp(st)
			for _, m := range []string{"m1", "m2", "m3"} {
				Down(st, m)
				st.Host(m).SwarmDir.Path = "/data/docker/swarm"
			}
		}).With(Ruled(3, AllRungs, "")).want("start m1+m2+m3"),
		Of("unknown-root", "Every engine was stopped, and where they keep their data is not known: nothing is restored.", func(st *state.State) {
			backedUp(st)
			for _, m := range []string{"m1", "m2", "m3"} {
				unplaced(st, m)
			}
		}).With(Ruled(3, AllRungs, "")).want("", "RQ241", "RQ241", "RQ241"),
		Edited(Alone("unknown-root-of-one", "m1 has lost its quorum and m2's disk is empty; m3's log may reach furthest, and where it is is not known.", Wiped).With(Ruled(3, ForceAlone, "")),
			func(st *state.State) { unplaced(st, "m3") }).want("", "RQ241", "RQ209"),
		away("unknown-root", "A manager's engine is stopped, and where it keeps its data is not known: the swarm lives, and the plan says what to write.", true,
			func(st *state.State) { unplaced(st, "m3") }).want("", "RQ306"),
		asked,
	}
}
