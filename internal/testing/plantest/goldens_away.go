package plantest

import (
	"time"

	"github.com/requeen/requeen/internal/state"
)

// remembersNot makes a manager's engine run without its swarm, whose state is on the disk.
func remembersNot(st *state.State, name string) {
	st.Host(name).Engine = state.Engine{Answered: state.Present, Version: "28.5.2", DataRoot: "/var/lib/docker", LocalNodeState: "inactive"}
	Drop(st, name)
}

// NotYetValid is what an engine says that starts with a clock from before its certificate.
const NotYetValid = "error while loading TLS certificate in /var/lib/docker/swarm/certificates/swarm-node.crt: certificate (1 - 2f) not valid before Sat, 01 Mar 2025 08:00:00 UTC, and it is currently Thu, 01 Jan 1970 00:00:21 UTC: x509: certificate has expired or is not yet valid: "

// GaveUp makes a manager's engine run without its swarm, which it could not start.
func GaveUp(st *state.State, name, words string) {
	remembersNot(st, name)
	e := &st.Host(name).Engine
	e.LocalNodeState, e.SwarmError = "error", words
}

// away is a case in which nodes take no part in a swarm that answers; the backup is fresh
// where fresh is set.
func away(name, about string, fresh bool, edit func(*state.State)) Golden {
	return Of("away-"+name, about, func(st *state.State) {
		if fresh {
			Keep(st, Aged(5*time.Hour))
		}
		edit(st)
	})
}

// awayCases are engines that are down, locked or without their swarm, while the rest is a
// quorum.
func awayCases() []Golden {
	stopped := func(names ...string) func(*state.State) {
		return func(st *state.State) {
			for _, name := range names {
				Down(st, name)
			}
		}
	}
	sealed := func(key bool, edit func(*state.State, string)) func(*state.State) {
		return func(st *state.State) {
			Autolock(st)
			st.Swarm.UnlockKeyKnown = key
			edit(st, "m3")
		}
	}
	list := []Golden{
		away("stopped", "A manager's and a worker's engines are stopped: they are started, the manager first.", true, stopped("m3", "w1")).
			want("start m3, start w1"),
		away("and-due", "A manager is started before one is stopped for a backup, and it is another one.", false, stopped("m3")).
			want("start m3, "+BackupM2, "RQ103"),
		away("autolocked", "An auto-locked manager is stopped: a live manager tells the key.", true, sealed(true, Down)).want("start m3, unlock m3"),
		away("locked", "A manager waits for its key, as after a reboot.", true, sealed(true, Locked)).want("unlock m3"),
		away("key-unknown", "An auto-locked manager is stopped, and nobody here knows the key: it would come up locked.", true, sealed(false, Down)).want("", "RQ205"),
		away("orphaned", "A manager's engine has forgotten its swarm: it is restarted.", true, func(st *state.State) { remembersNot(st, "m3") }).want("start m3"),
		away("gave-up", "A manager's host came up with a wrong clock, which is right by now: its engine is restarted.", true, func(st *state.State) { GaveUp(st, "m3", NotYetValid) }).want("start m3"),
		away("failed", "A manager's engine does not start with the daemon.json that it has: it is not tried again, and the plan says why.", true, func(st *state.State) {
			Down(st, "m3")
			st.Host("m3").Service.ActiveState = "failed"
			st.Host("m3").Service.LastWords = "unable to configure the Docker daemon with file /etc/docker/daemon.json: unexpected end of JSON input"
		}).want("", "RQ218"),
		away("gave-up-for-good", "A manager's engine gave up its swarm, for a reason that stays: what it says is told.", true, func(st *state.State) {
			GaveUp(st, "m3", "manager stopped: can't initialize raft node: no space left on device")
		}).want("", "RQ218"),
		away("torn", "A power cut left a manager's certificate empty: it joins anew, and a new node ID can't be avoided.", true, func(st *state.State) {
			GaveUp(st, "m3", NoCertificate)
			Uncertified(st, "m3")
			Member(st, "m3").Status = "ready" // for some seconds more
		}).want("fence m3, join m3, update-node m3, remove-node m3"),
		away("without-log", "A manager's raft log is gone, and its engine down: it joins anew with its certificates.", true, func(st *state.State) {
			Down(st, "m3")
			st.Host("m3").SwarmDir.HasRaft = false
		}).want("fence m3, join m3"),
		away("no-state-file", "A manager's engine has forgotten its swarm, and docker-state.json is gone, so that a restart would not help: it joins anew with its certificates.", true, func(st *state.State) {
			remembersNot(st, "m3")
			st.Host("m3").SwarmDir.HasStateFile = false
		}).want("fence m3, join m3"),
		away("expired", "A stopped manager's certificate has expired: a start would not help.", true, func(st *state.State) {
			Down(st, "m3")
			st.Host("m3").SwarmDir.CertificateExpiry = ObservedAt.Add(-time.Hour)
		}).want("", "RQ218"),
		away("demoted", "A manager was demoted while its engine was down: it is not started over what it holds.", true, func(st *state.State) {
			Down(st, "m3")
			m := Member(st, "m3")
			m.Role, m.Reachability, m.ManagerAddr = "worker", "", ""
		}).want("", "RQ218", "RQ218"),
		away("to-promote", "A worker that is declared a manager is stopped: it is started, then promoted.", true, func(st *state.State) {
			m := Member(st, "m3")
			m.Role, m.Reachability, m.ManagerAddr = "worker", "", ""
			h := st.Host("m3")
			h.SwarmDir.Role, h.SwarmDir.HasRaft = "worker", false
			Down(st, "m3")
		}).want("start m3, promote m3"),
		away("not-allowed", "recovery.allow does not have start.", true, stopped("m3", "w1")).
			With(Config(3, LocalRepository, StateBackup, "recovery {\n  allow = [\"unlock\"]\n}\n")).want("", "RQ222", "RQ222"),
		away("masked", "A manager's unit is masked: its engine is not started.", true, func(st *state.State) {
			Down(st, "m3")
			h := st.Host("m3")
			h.Service = state.Service{FileState: "masked"}
			h.Engine = state.Engine{Problem: &state.Problem{Code: "RQ305", Text: "the unit of its engine is masked, and is not dialled or started"}}
		}).want("", "RQ305"),
		away("held", "A file that no recovery is known for keeps a manager's engine from starting.", true, func(st *state.State) {
			Down(st, "m3")
			st.Host("m3").Service.Holds = []string{"/var/lib/requeen/recoveries/gone/hold"}
		}).want("", "RQ217"),
	}
	return append(list, unlocked(list, "away-stopped", "nolock-away", "Engines are started without the lock.").want("start m3, start w1", "RQ126"))
}
