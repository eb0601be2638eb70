package plantest

import (
	"strings"
	"time"

	"github.com/requeen/requeen/internal/state"
)

func choiceCases() []Golden {
	from := func(name string) string {
		return Config(3, LocalRepository, strings.Replace(StateBackup, "follower", name, 1))
	}
	return []Golden{
		Of("leader-named", "The configuration names the manager that leads.", nil).With(from("m1")).want("", "RQ214"),
		Of("follower-named", "The configuration names a follower.", func(st *state.State) { Member(st, "m3").RunningTasks = 2 }).
			With(from("m3")).want(backupM3, "RQ102", "RQ103"),
		Of("named-unreachable", "The configuration names a manager that can't be reached by ssh.", func(st *state.State) {
			Lose(st, "m2")
			Member(st, "m2").Reachability, Member(st, "m2").Status = "reachable", "ready"
		}).With(from("m2")).want("", "RQ202", "RQ301"),
		Of("tasks-everywhere", "Every manager runs tasks: the one with fewest is taken.", func(st *state.State) {
			for name, n := range map[string]int{"m1": 9, "m2": 4, "m3": 1} {
				Member(st, name).RunningTasks = n
			}
		}).want(backupM3, "RQ102", "RQ103"),
		Of("drained-manager", "A drained manager goes first.", func(st *state.State) {
			Member(st, "m3").Availability = "drain"
		}).want(backupM3, "RQ103"),
	}
}

func hostCases() []Golden {
	return []Golden{
		Of("unreachable-host", "ssh does not reach m2, though the swarm does: m3 is taken.", func(st *state.State) {
			Lose(st, "m2")
			Member(st, "m2").Reachability, Member(st, "m2").Status = "reachable", "ready"
		}).want(backupM3, "RQ301", "RQ103"),
		Of("host-key-changed", "m2 shows another host key: it is alive, but nothing is done on it.", func(st *state.State) {
			Lose(st, "m2")
			st.Host("m2").Problem = &state.Problem{Code: "RQ303", Text: "the host key is not the one on record"}
			Member(st, "m2").Reachability, Member(st, "m2").Status = "reachable", "ready"
		}).want(backupM3, "RQ303", "RQ103"),
		Of("engines-not-asked", "Every engine runs and listens by TCP alone: whether there is a quorum is not known, and the plan says what to mend.", func(st *state.State) {
			Lost(st)
			for _, m := range []string{"m1", "m2", "m3"} {
				st.Host(m).Engine = state.Engine{Problem: &state.Problem{Code: "RQ305", Text: "it listens on tcp://0.0.0.0:2376 alone, and requeen asks an engine by a unix socket",
					Remedy: `Have it listen on unix:///run/docker.sock as well: by one more -H in its unit, or in "hosts" of its daemon.json. Then restart it there.`}}
			}
		}).want("", "RQ209", "RQ209", "RQ305", "RQ305", "RQ305"),
		Of("not-root", "requeen is not root on m2.", func(st *state.State) {
			st.Host("m2").Problem = &state.Problem{Code: "RQ304", Text: "ops may not use sudo without a password", Remedy: "Add to sudoers: ops ALL=(root) NOPASSWD: ALL"}
			st.Host("m2").SwarmDir = state.SwarmDir{}
		}).want(backupM3, "RQ304", "RQ103"),
		Of("no-room", "m2's disk is too full for the copy.", func(st *state.State) { st.Host("m2").SwarmDir.FreeBytes = 90_000_000 }).
			want(backupM3, "RQ103"),
		Of("inodes-uncounted", "The file system of m2 counts no inodes.", func(st *state.State) { st.Host("m2").SwarmDir.FreeInode = -1 }).
			want(BackupM2, "RQ103"),
		Of("clock-skew", "m2's clock is wrong.", func(st *state.State) { st.Host("m2").ClockSkew = -11 * time.Minute }).
			want(backupM3, "RQ103"),
		Of("live-restore", "m2 would not come back in swarm mode.", func(st *state.State) { st.Host("m2").Engine.LiveRestore = true }).
			want(backupM3, "RQ103"),
		Of("nobody", "Every follower has something in its way: each is named.", func(st *state.State) {
			st.Host("m2").SwarmDir.FreeInode = 12
			st.Host("m3").Service.Unit, st.Host("m3").Service.ActiveState = "", ""
		}).want("", "RQ202"),
		Of("damaged-directory", "m2 runs, but would not survive a start: its key is gone.", func(st *state.State) {
			st.Host("m2").SwarmDir.HasKey = false
		}).want(backupM3, "RQ103"),
		Of("another-data-root", "The directory that was read on m2 is not the one of its engine.", func(st *state.State) {
			st.Host("m2").SwarmDir.NodeID = "somebodyelse"
		}).want(backupM3, "RQ103"),
	}
}

func identityCases() []Golden {
	twice := Of("one-machine-twice", "The addresses of m2 and m3 lead to one machine: nothing is planned on either.", func(st *state.State) {
		m2, m3 := st.Host("m2"), st.Host("m3")
		m3.MachineID, m3.BootID, m3.HostKey = m2.MachineID, m2.BootID, m2.HostKey
	})
	clone := Of("cloned-directory", "m3 is another machine with a copy of m2's swarm directory.", func(st *state.State) {
		st.Host("m3").Engine.NodeID, st.Host("m3").SwarmDir.NodeID = IDOf("m2"), IDOf("m2")
	})
	return []Golden{
		twice.want("", "RQ208", "RQ208", "RQ208"),
		clone.want("", "RQ215", "RQ215", "RQ202"),
		Of("cloned-machine-id", "m2 and m3 were cloned from one image: they are two machines with one machine ID.", func(st *state.State) {
			st.Host("m3").MachineID = st.Host("m2").MachineID
		}).want(BackupM2, "RQ145", "RQ103"),
		Edited(everywhere("cloned-host-keys", "All disks are new, and the machines were cloned from one image with its machine ID and host keys: their hostnames tell them apart.", Wiped), func(st *state.State) {
			for _, m := range []string{"m2", "m3"} {
				st.Host(m).MachineID, st.Host(m).HostKey = st.Host("m1").MachineID, st.Host("m1").HostKey
			}
			b := Aged(time.Hour)
			b.Raft = *Log("m2", 7, 940)
			Keep(st, b)
		}).want("prepare m2, hold m2, fence m1, fence m3, restore m2, start m2, init m2, join m1, update-node m1, remove-node m1, join m3, update-node m3, remove-node m3, rotate-join-tokens m2, await w1, await-services m2", "RQ145", "RQ124", "RQ125", "RQ134"),
		Of("two-swarms", "m3 belongs to another swarm, and nothing says which one is meant.", func(st *state.State) { Abroad(st, "m3") }).
			want("", "RQ212"),
		func() Golden {
			g := Of("foreign-host", "m3 belongs to another swarm than cluster.id says: nothing is done on it.", func(st *state.State) { Abroad(st, "m3") })
			g.Config = strings.Replace(g.Config, "cluster \"prod\" {\n", "cluster \"prod\" {\n  id = \""+SwarmID+"\"\n", 1)
			return g.want(BackupM2, "RQ207", "RQ103")
		}(),
		Of("foreign-backups", "The backups under this label are of another swarm.", func(st *state.State) {
			b := Aged(time.Hour)
			b.SwarmID = "an0ther"
			Keep(st, b)
		}).want("", "RQ212"),
		Of("ambiguous-node", "m3 was installed anew and can't be asked: two entries have its address.", func(st *state.State) {
			Lose(st, "m3")
			m := *Member(st, "m3")
			m.ID, m.Reachability, m.Status = "anew00000000000000000000", "reachable", "ready"
			st.Swarm.Nodes = append(st.Swarm.Nodes, m)
		}).want("", "RQ213", "RQ201", "RQ301"),
		Of("other-clusters-state", "The observation is of another cluster than the configuration.", func(st *state.State) { st.Cluster = "staging" }).
			want("", "RQ207"),
	}
}

// Abroad puts a host into another swarm.
func Abroad(st *state.State, name string) {
	h := st.Host(name)
	h.Engine.ClusterID, h.SwarmDir.ClusterID, h.Engine.NodeID, h.SwarmDir.NodeID = "an0ther", "an0ther", "elsewhere", "elsewhere"
}

func conditionCases() []Golden {
	const none = "rpc error: code = Unknown desc = The swarm does not have a leader."
	return []Golden{
		Of("leaderless", "Two of three managers are lost: the third has no leader.", func(st *state.State) {
			Silent(st, none)
			st.Host("m1").Engine.SwarmError = none
			Down(st, "m2")
			Down(st, "m3")
		}).want("start m2+m3"),
		Of("all-stopped", "Every engine is down, and the state is on every disk.", func(st *state.State) {
			Silent(st, "no manager answers")
			for _, m := range []string{"m1", "m2", "m3"} {
				Down(st, m)
			}
		}).want("start m1+m2+m3"),
		Of("all-unknown", "No host can be reached: unknown is not absent.", func(st *state.State) {
			Silent(st, "no manager could be asked")
			for _, m := range []string{"m1", "m2", "m3"} {
				Lose(st, m)
			}
		}).want("", "RQ209", "RQ209", "RQ301", "RQ301", "RQ301"),
		Of("all-locked", "Every manager waits for the unlock key.", func(st *state.State) {
			Silent(st, "every manager is locked")
			for _, m := range []string{"m1", "m2", "m3"} {
				Locked(st, m)
			}
		}).want("", "RQ205", "RQ209"),
		Of("all-locked-recovered", "Every manager of a swarm that was once recovered waits for the unlock key.", func(st *state.State) {
			Silent(st, "every manager is locked")
			for _, m := range []string{"m1", "m2", "m3"} {
				Locked(st, m)
				oldRecovery(st, m)
			}
		}).With(Ruled(3, AllRungs, AKey)).want("unlock m1+m2+m3"),
		Of("all-stopped-recovered", "Every engine of a swarm that was once recovered is down.", func(st *state.State) {
			Silent(st, "no manager answers")
			for _, m := range []string{"m1", "m2", "m3"} {
				Down(st, m)
				oldRecovery(st, m)
			}
		}).want("start m1+m2+m3"),
		Of("all-orphaned", "The engines know no swarm, but the state is on every disk.", func(st *state.State) {
			Silent(st, "no engine is in a swarm")
			for _, m := range []string{"m1", "m2", "m3"} {
				h := st.Host(m)
				h.Engine = state.Engine{Answered: state.Present, Version: "28.5.2", LocalNodeState: "inactive"}
			}
		}).want("start m1+m2+m3"),
		Of("all-absent", "No manager's disk holds state; the repository holds a fresh backup.", func(st *state.State) {
			Silent(st, "no engine is in a swarm")
			for _, m := range []string{"m1", "m2", "m3"} {
				h := st.Host(m)
				h.Engine = state.Engine{Answered: state.Present, Version: "28.5.2", LocalNodeState: "inactive"}
				h.SwarmDir = state.SwarmDir{Presence: state.Absent}
			}
			Keep(st, Aged(time.Hour))
		}).want("", "RQ222"),
		Of("forked", "The repository holds a backup of an epoch that was opened after the one of the swarm that answers.", func(st *state.State) {
			b := Aged(time.Hour)
			b.Epoch = "2025-03-10-b"
			Keep(st, b)
		}).want("", "RQ209", "RQ209"),
		Of("split", "Two managers lead.", func(st *state.State) { Member(st, "m2").Leader = true }).want("", "RQ209", "RQ209"),
		Of("split-epochs", "A cluster was forced out of m2, and m1 and m3 live on as they were: the older side is named.", sides("20250310T020000Z-c0ffee")).want("", "RQ209", "RQ209"),
		Of("split-one-epoch", "Two managers lead in one epoch: which side is to go, nothing tells.", sides("")).want("", "RQ209", "RQ209"),
	}
}

// sides has m2 lead by itself in an epoch, which was opened after the first.
func sides(epoch string) func(*state.State) {
	return func(st *state.State) {
		Member(st, "m2").Leader = true
		for _, m := range []string{"m1", "m3"} {
			st.Host(m).Account = &state.Account{Leader: Member(st, "m1").ID}
		}
		st.Host("m2").Account = &state.Account{Leader: Member(st, "m2").ID, Epoch: epoch}
	}
}

// oldRecovery is what a recovery leaves on a host once it has ended.
func oldRecovery(st *state.State, name string) {
	st.Host(name).Recoveries = []state.HostRecovery{{ID: "20250210T025000Z-c0ffee", Cluster: "prod", Phase: state.RecoveryLifted}}
}
