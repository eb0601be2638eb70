package plantest

import (
	"time"

	"github.com/requeen/requeen/internal/state"
)

// Expire has a manager's engine refuse its node certificate, which expired an hour
// ago.
func Expire(st *state.State, name string) {
	h := st.Host(name)
	h.Engine.LocalNodeState, h.Engine.ControlAvailable, h.Engine.ClusterID, h.Engine.NodeID = "error", false, "", ""
	h.Engine.SwarmError = "error while loading TLS certificate in /var/lib/docker/swarm/certificates/swarm-node.crt: certificate not valid after"
	h.SwarmDir.CertificateExpiry = ObservedAt.Add(-time.Hour)
}

// everywhere is a swarm without an account, in which something happened to every
// manager just now.
func everywhere(name, about string, edit func(*state.State, string)) Golden {
	return Of(name, about, func(st *state.State) {
		Lost(st)
		st.FirstLookedAt = st.ObservedAt
		for _, m := range []string{"m1", "m2", "m3"} {
			edit(st, m)
		}
	}).With(Ruled(3, AllRungs, AKey))
}

// lossCases are losses that are certain at once, and what they leave nothing of.
func lossCases() []Golden {
	const force = "hold m1, save m1, prepare m1, fence m2, fence m3, restore m1, start m1, init m1, join m2, update-node m2, remove-node m2, join m3, update-node m3, remove-node m3, await w1"
	return []Golden{
		everywhere("force-expired", "Every manager was off for longer than its certificate lasts: no start helps, and the others join anew.", Expire).
			want(force, "RQ120"),
		everywhere("force-expired-locked", "The same of an auto-locked swarm, whose engines wait for a key that serves nothing.", func(st *state.State, name string) {
			Locked(st, name)
			st.Host(name).SwarmDir.CertificateExpiry = ObservedAt.Add(-time.Hour)
		}).want(force, "RQ120"),
		everywhere("force-expired-stopped", "The same, and the engines are down: starting them would serve nothing.", func(st *state.State, name string) {
			Down(st, name)
			st.Host(name).SwarmDir.CertificateExpiry = ObservedAt.Add(-time.Hour)
		}).want(force, "RQ120"),
		everywhere("expired-by-clock", "The hosts' clocks are a year ahead, so that their engines take good certificates for expired: that is no loss.", func(st *state.State, name string) {
			Expire(st, name)
			h := st.Host(name)
			h.SwarmDir.CertificateExpiry, h.ClockSkew = ObservedAt.Add(1000*time.Hour), 365*24*time.Hour
		}).want("", "RQ209", "RQ209"),
		Of("force-one-of-two", "Of two managers one comes back with a new disk: the other alone is no quorum, now as in two minutes.", func(st *state.State) {
			Lost(st)
			st.FirstLookedAt = st.ObservedAt
			st.Host("m1").Engine.SwarmError = NoLeader
			st.Host("m1").SwarmDir.Raft.Members = st.Host("m1").SwarmDir.Raft.Members[:2]
			Wiped(st, "m2")
			st.Hosts = append(st.Hosts[:2], st.Hosts[3:]...)
		}).With(Ruled(2, AllRungs, "")).want("hold m1, save m1, prepare m1, fence m2, restore m1, start m1, init m1, join m2, update-node m2, remove-node m2, await w1", "RQ120"),
		Edited(everywhere("restore-clock-behind", "No disk holds state, and the clock of the machine that plans is a day behind: its backups seem to be of the future.", Wiped), func(st *state.State) {
			for i := range st.Hosts {
				st.Hosts[i].ClockSkew = 24 * time.Hour
			}
			Keep(st, Aged(-23*time.Hour))
		}).want("", "RQ204", "RQ209", "RQ109"),
		Edited(everywhere("restore-none-whole", "No disk holds state, and of the two backups one is cut and one was never verified.", Wiped), func(st *state.State) {
			cut, unverified := Aged(time.Hour), Aged(2*time.Hour)
			cut.Problem = &state.Problem{Code: "RQ112", Text: "swarm.tar.zst.age has 92094 bytes, and was stored with 184188", Remedy: "Don't rely on this backup."}
			unverified.Verified = ""
			Keep(st, cut, unverified)
		}).want("", "RQ223", "RQ209", "RQ112"),
	}
}
