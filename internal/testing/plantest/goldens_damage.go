package plantest

import (
	"time"

	"github.com/requeen/requeen/internal/state"
)

const (
	badRecord  = "manager stopped: can't initialize raft node: irreparable WAL error: walpb: crc mismatch"
	RolledBack = "tocommit(134) is out of range [lastIndex(93)]. Was the raft log corrupted, truncated, or lost?"
)

// Failing is an engine that answers, and whose manager gave up.
func Failing(st *state.State, name string) {
	e := &st.Host(name).Engine
	e.LocalNodeState, e.ControlAvailable, e.SwarmError = "error", false, badRecord
	Drop(st, name)
}

// crashed is an engine that ended at each of its starts, until systemd gave up.
func crashed(st *state.State, name string) {
	Down(st, name)
	s := &st.Host(name).Service
	s.ActiveState, s.LastWords = "failed", RolledBack
}

// NoCertificate is what an engine says that starts with an empty node certificate.
const NoCertificate = "error while loading TLS certificate in /var/lib/docker/swarm/certificates/swarm-node.crt: tls: failed to find any PEM data in certificate input"

// Uncertified leaves a manager's node certificate empty, as a power cut can.
func Uncertified(st *state.State, name string) {
	d := &st.Host(name).SwarmDir
	d.NodeID, d.ClusterID, d.Role, d.CertificateExpiry = "", "", "", time.Time{}
}

// DamagedAlone is a swarm whose only manager has a log that can be read to entry 930.
func DamagedAlone(name, about, recovery string, edit func(*state.State)) Golden {
	st := Observed(1)
	Failing(st, "m1")
	Lost(st)
	m1 := st.Host("m1")
	m1.SwarmDir.Raft = Log("m1", 7, 930)
	m1.SwarmDir.Raft.Members = m1.SwarmDir.Raft.Members[:1]
	m1.SwarmDir.Raft.Damage = &state.LogDamage{Problem: "raft/wal-v3-encrypted: a record does not have its checksum", Committed: 960}
	if edit != nil {
		edit(st)
	}
	return Golden{Name: name, About: about, Config: Ruled(1, recovery, ""), State: st}
}

func damageCases() []Golden {
	with := func(name, about string, edit func(*state.State, string)) Golden {
		return Of(name, about, func(st *state.State) {
			Keep(st, Aged(time.Minute))
			edit(st, "m2")
		})
	}
	reaches := func(index uint64) func(*state.State) {
		return func(st *state.State) {
			b := Aged(time.Hour)
			b.Node, b.NodeID, b.Address = "m1", IDOf("m1"), "10.0.0.11"
			b.Raft, b.OpenedAt = *Log("m1", 7, index), ObservedAt.Add(-time.Hour)
			b.Raft.Members = b.Raft.Members[:1]
			Keep(st, b)
		}
	}
	return []Golden{
		with("manager-away", "Nothing is due, and m2's host is gone: the plan does not say that all is there.", Lose).want("", "RQ301"),
		with("damaged-member", "m2's log has a bad record since a power cut: the others have all of it, and m2 gets it from them.", Failing).want("fence m2, join m2"),
		with("rolled-back-member", "m2's machine was put back to an older snapshot, and its engine ends at each start.", crashed).want("fence m2, join m2"),
		DamagedAlone("damaged-alone", "The only manager's log is damaged, and the backup is older than what can be read of it.", AllRungs, reaches(900)).
			want("hold m1, save m1, prepare m1, restore m1, start m1, init m1, await w1", "RQ120", "RQ122"),
		DamagedAlone("damaged-alone-backup", "The only manager's log is damaged, and the backup reaches further than what can be read of it.", AllRungs, reaches(950)).
			want("prepare m1, hold m1, restore m1, start m1, init m1, rotate-join-tokens m1, await w1, await-services m1", "RQ125", "RQ134"),
		DamagedAlone("damaged-alone-stopped", "The only manager's log is damaged and its engine was stopped: no start is tried.", AllRungs, func(st *state.State) {
			reaches(900)(st)
			Down(st, "m1")
		}).want("hold m1, save m1, prepare m1, restore m1, start m1, init m1, await w1", "RQ120", "RQ122"),
		DamagedAlone("uncertified-alone", "A power cut left the only manager's node certificate empty. Its log is whole, and newer than the backup: nothing else is lost.", AllRungs, func(st *state.State) {
			reaches(900)(st)
			Uncertified(st, "m1")
			st.Host("m1").Engine.SwarmError = NoCertificate
			st.Host("m1").SwarmDir.Raft.Damage = nil
		}).want("hold m1, save m1, prepare m1, restore m1, start m1, init m1, await w1", "RQ120"),
		DamagedAlone("uncertified-alone-external", "The same, where the swarm's CA is outside of the swarm: the plan says what can be done.", AllRungs, func(st *state.State) {
			reaches(900)(st)
			Uncertified(st, "m1")
			st.Host("m1").Engine.SwarmError = NoCertificate
			st.Host("m1").SwarmDir.Raft.Damage, st.Host("m1").SwarmDir.Raft.ExternalCA = nil, true
		}).want("", "RQ209"),
		DamagedAlone("damaged-alone-not-allowed", "The only manager's log is damaged, and the configuration allows neither way back.", "", reaches(900)).want("", "RQ222"),
	}
}
