package plantest

import (
	"time"

	"github.com/requeen/requeen/internal/state"
)

const BegunID = "begun0000000000000000000a"

// begunOver is what docker swarm leave --force and docker swarm init leave on the only
// manager, with a backup of the swarm before.
func begunOver(name, about, restore string) Golden {
	st := Observed(1)
	m1 := st.Host("m1")
	m1.Engine.ClusterID, m1.SwarmDir.ClusterID = BegunID, BegunID
	m1.Engine.NodeID, m1.SwarmDir.NodeID = "anew00000000000000000000", "anew00000000000000000000"
	st.Swarm.ID, st.Swarm.CreatedAt = BegunID, ObservedAt.Add(-40*time.Minute)
	st.Swarm.Objects = state.Objects{Nodes: 1, Secrets: 1}
	m := *Member(st, "m1")
	m.ID = m1.Engine.NodeID
	st.Swarm.Nodes = []state.SwarmNode{m}
	b := Aged(time.Hour)
	b.Node, b.NodeID, b.Address = "m1", IDOf("m1"), "10.0.0.11"
	b.Raft, b.OpenedAt = *Log("m1", 7, 940), ObservedAt.Add(-time.Hour)
	b.Raft.Members = b.Raft.Members[:1]
	b.Raft.Objects = state.Objects{Nodes: 2, Services: 3, Secrets: 4}
	safety := Aged(time.Minute)
	safety.Kind, safety.SwarmID = state.KindSafety, BegunID // of a restore before that was cut
	Keep(st, b, safety)
	return Golden{Name: name, About: about, Config: Ruled(1, AllRungs, ""), State: st, Restore: restore}
}

func begunCases() []Golden {
	return []Golden{
		begunOver("begun-over", "Somebody typed docker swarm init on the only manager: the plan says what to type, and does nothing by itself.", "").want("", "RQ212"),
		begunOver("begun-over-restore", "The swarm that was begun over the old one is replaced by a restore that is asked for.", "latest").
			want("prepare m1, hold m1, save m1, restore m1, start m1, init m1, rotate-join-tokens m1, await w1, await-services m1", "RQ125", "RQ146", "RQ134"),
	}
}
