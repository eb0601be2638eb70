package plantest

import (
	"strings"
	"time"

	"github.com/requeen/requeen/internal/state"
)

// LockedBy is a lock whose holder last showed that it lives so long ago.
func LockedBy(silent time.Duration) *state.Lock {
	return &state.Lock{Number: 7, Owner: "root@m3 811", Run: "sha256:cd", CreatedAt: ObservedAt.Add(-10 * time.Minute), AliveAt: ObservedAt.Add(-silent)}
}

// atWorkCases are swarms on which another run is at work, or seems to be.
func atWorkCases() []Golden {
	fresh := Aged(5 * time.Hour)
	fresh.Data = []state.BackupData{{Kind: "volume", Name: "pgdata", Node: "w1", Object: "volume-pgdata.tar.zst"}}
	atRest := func(silent time.Duration) func(*state.State) {
		return func(st *state.State) {
			Keep(st, fresh)
			st.Swarm.Services[1].Replicas, st.Swarm.Services[1].Scale = 0, "3"
			st.Swarm.Lock = LockedBy(silent)
		}
	}
	return []Golden{
		Holding("at-work-data", "Another run reads the data of a service, which it has scaled to 0: that is its own business.", Pgdata, atRest(8*time.Second)).
			want("", "RQ216", "RQ402"),
		Holding("at-work-dead", "The run that scaled a service to 0 has given no sign of life for minutes.", Pgdata, atRest(5*time.Minute)).
			want("resume m1", "RQ164"),
		left("at-work-copy", "Another run stores the copy that it has made on m2: it is no leftover.", CutRun(10*time.Minute), func(st *state.State) {
			st.Swarm.Lock = LockedBy(8 * time.Second)
		}).want("", "RQ216", "RQ402"),
		Of("at-work-due", "A backup is due, and another run, which holds the repository's lock too, is at work: it is named once.", func(st *state.State) {
			st.Swarm.Lock = LockedBy(8 * time.Second)
			st.Repositories[0].Lock = &state.Lock{Number: 7, Owner: "root@m3 811", Run: "sha256:cd", CreatedAt: ObservedAt.Add(-10 * time.Minute)}
		}).want(BackupM2, "RQ402", "RQ103"),
		Holding("at-work-away", "A service is at rest, and the only repository can't be used: the cluster's lock is enough.", Pgdata, func(st *state.State) {
			atRest(5 * time.Minute)(st)
			unusable(&st.Repositories[0])
		}).want("resume m1", "RQ210", "RQ164"),
		inTwo("at-work-storing", "A service is at rest, and a run copies a backup into a repository, for hours perhaps: it needs no service any more.",
			func(local, nas *state.Repository, st *state.State) {
				Applications(st)
				local.Backups = []state.Backup{fresh}
				st.Swarm.Services[1].Replicas, st.Swarm.Services[1].Scale = 0, "3"
				local.Lock = &state.Lock{Number: 7, Owner: "root@m3 811", Run: "sha256:cd", CreatedAt: ObservedAt.Add(-10 * time.Minute), Cluster: true}
			}).With(Config(3, LocalRepository, nasRepository, dataBackup(Pgdata))).
			want("resume m1", "RQ402", "RQ164"),
		inTwo("at-work-before", "A service is at rest, and a run of a release that knows no lock but the repositories' may be the reason: that lock is to be had first.",
			func(local, nas *state.Repository, st *state.State) {
				Applications(st)
				local.Backups = []state.Backup{fresh}
				st.Swarm.Services[1].Replicas, st.Swarm.Services[1].Scale = 0, "3"
				nas.Lock = &state.Lock{Number: 7, Owner: "root@m3 811", Run: "sha256:cd", CreatedAt: ObservedAt.Add(-10 * time.Minute)}
			}).With(Config(3, LocalRepository, nasRepository, dataBackup(Pgdata),
			strings.NewReplacer(`"state"`, `"weekly"`, `"local"`, `"nas"`, `"24h"`, `"8760h"`).Replace(StateBackup))).
			want("resume m1, "+BackupM2, "RQ402", "RQ164", "RQ103"),
	}
}
