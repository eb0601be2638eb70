package plantest

import (
	"strings"
	"time"

	"github.com/requeen/requeen/internal/state"
)

// heldBlock is the usual block with a volume of w1 and a directory of m1.
const heldBlock = `backup "state" {
  repository = "local"
  max_age    = "24h"
  swarm {
    from = "follower"
  }
  volume "pgdata" {
    node    = "w1"
    volume  = "db_pgdata"
    quiesce = ["db_postgres"]
  }
  directory "traefik" {
    node = "m1"
    path = "/etc/traefik"
  }
}
`

// HeldConfig is ruled with that block.
func HeldConfig(recovery string) string {
	return strings.Replace(Ruled(3, recovery, ""), StateBackup, heldBlock, 1)
}

// HeldData is a verified backup that holds both, the volume read on m3.
func HeldData(age time.Duration) state.Backup {
	b := Aged(age)
	b.Raft, b.OpenedAt = *Log("m2", 7, 940), ObservedAt.Add(-time.Hour)
	b.Raft.Objects = state.Objects{Nodes: 4, Services: 3, Secrets: 1}
	b.Stored = []state.StoredObject{{Name: "swarm.tar.zst.age", Size: 400_000}, {Name: "data.tar.zst.age", Size: 500},
		{Name: "volume-pgdata.tar.zst.age", Size: 700_000_000, SHA256: "aa11"}, {Name: "directory-traefik.tar.zst.age", Size: 9_000, SHA256: "bb22"}}
	b.Data = []state.BackupData{
		{Kind: "volume", Name: "pgdata", Node: "m3", Object: "volume-pgdata.tar.zst.age", Consistency: "quiesced", Files: 1204, Bytes: 2_100_000_000, TakenAt: b.TakenAt},
		{Kind: "directory", Name: "traefik", Node: "m1", Object: "directory-traefik.tar.zst.age", Consistency: "live", Files: 7, Bytes: 20_480, TakenAt: b.TakenAt}}
	return b
}

// HeldCase is a restore of that backup into a swarm that is well.
func HeldCase(name, about string, only []string, edit func(*state.State, *state.Backup)) Golden {
	g := Of(name, about, func(st *state.State) {
		b := HeldData(5 * time.Hour)
		st.Host("w1").Volumes = []state.Volume{{Name: "db_pgdata", Looked: state.Present, Driver: "local", Mountpoint: "/var/lib/docker/volumes/db_pgdata/_data"}}
		st.Swarm.Services = []state.ServiceScale{{ID: "s1", Name: "db_postgres", Mode: "replicated", Replicas: 2}}
		if edit != nil {
			edit(st, &b)
		}
		Keep(st, b)
	}).With(HeldConfig(AllRungs))
	g.Restore, g.Only = "latest", only
	return g
}

// RestoreWithUndo are the steps that replace the data of a volume on w1.
const RestoreWithUndo = "archive m2, quiesce m1, archive-data w1, verify m2, restore-volume w1, resume m1, await-services m1"

func DataRestoreCases() []Golden {
	const (
		both     = "archive m2, quiesce m1, archive-data w1+m1, verify m2, restore-volume w1, restore-volume m1, resume m1, await-services m1"
		restored = "prepare m2, hold m2, fence m1, fence m3, restore m2, start m2, init m2, join m1, update-node m1, remove-node m1, join m3, update-node m3, remove-node m3, rotate-join-tokens m2, await w1"
	)
	lostAll := func(name, about string, edit func(*state.State, *state.Backup)) Golden {
		g := HeldCase(name, about, nil, func(st *state.State, b *state.Backup) {
			Lost(st)
			for _, m := range []string{"m1", "m2", "m3"} {
				Wiped(st, m)
			}
			if edit != nil {
				edit(st, b)
			}
		})
		g.Restore = ""
		return g
	}
	waiting := func(name, about, sources string, edit func(*state.State, *state.Backup)) Golden {
		g := HeldCase(name, about, nil, func(st *state.State, b *state.Backup) {
			st.Swarm.Services = []state.ServiceScale{{ID: "s1", Name: "db_postgres", Mode: "replicated", Scale: "2",
				Waits: "20250310T025500Z-c0ffee " + b.ID + " local replace " + sources}}
			if edit != nil {
				edit(st, b)
			}
		})
		g.Restore = ""
		return g
	}
	// the same as the swarm's own spec has it, while the service runs as docker stack deploy
	// leaves it: without labels
	deployed := func(name, about string, edit func(*state.State, *state.RestoreRecord)) Golden {
		return waiting(name, about, "volume.pgdata", func(st *state.State, b *state.Backup) {
			st.Swarm.Services[0] = state.ServiceScale{ID: "s1", Name: "db_postgres", Mode: "replicated", Replicas: 2}
			r := state.RestoreRecord{ID: "20250310T025500Z-c0ffee", Backup: b.ID, Repository: "local", Sources: []string{"volume.pgdata"},
				Services: map[string]string{"db_postgres": "2"}, WithheldAt: ObservedAt.Add(-20 * time.Minute)}
			if edit != nil {
				edit(st, &r)
			}
			st.Swarm.Restores = []state.RestoreRecord{r}
		})
	}
	wasEmpty := func(st *state.State, r *state.RestoreRecord) {
		st.Host("w1").DataRestores = []state.HostRestore{{ID: r.ID + ".volume.pgdata", Cluster: "prod", Place: "/var/lib/docker/volumes/db_pgdata/_data", Phase: state.RestoreBegun, WasEmpty: true}}
	}
	// both of one service, which waits for the volume while the directory is asked for
	waitingToo := func(name, about string, exclude ...string) Golden {
		g := waiting(name, about, "volume.pgdata", nil).With(strings.Replace(HeldConfig(AllRungs), `path = "/etc/traefik"`, "path    = \"/etc/traefik\"\n    quiesce = [\"db_postgres\"]", 1))
		g.Restore, g.Only, g.Exclude = "latest", []string{"directory.traefik"}, exclude
		return g
	}
	without := func(g Golden, exclude ...string) Golden { g.Exclude = exclude; return g }
	volume := []string{"volume.pgdata"}
	whole := HeldCase("data-restore-swarm", "A restore of swarm and data is asked for: what the volume holds is set aside.", nil, nil)
	return []Golden{
		HeldCase("data-restore", "A volume is restored into a swarm that is well: nothing of the swarm is touched but who uses it.", volume, nil).
			want(RestoreWithUndo, "RQ135"),
		without(HeldCase("data-restore-exclude", "All data are restored and the swarm is not.", nil, nil), "swarm").want(both, "RQ135", "RQ135"),
		HeldCase("data-restore-gone", "The volume is not on its node: it is made, and nothing is destroyed.", volume, func(st *state.State, _ *state.Backup) {
			st.Host("w1").Volumes[0] = state.Volume{Name: "db_pgdata", Looked: state.Absent}
		}).want("quiesce m1, restore-volume w1, resume m1, await-services m1"),
		waitingToo("data-restore-awaited", "A restore is asked for of a service that waits for other data, of which a restore was cut.").want("", "RQ236"),
		waitingToo("data-restore-awaited-excluded", "The same, and what it waits for is left out by name.", "volume.pgdata").
			want("archive m2, quiesce m1, archive-data m1, verify m2, restore-volume m1, resume m1, await-services m1", "RQ135"),
		HeldCase("data-restore-undeclared", "The backup holds a volume that no block declares any more, and its location is not decrypted.", volume, nil).
			With(strings.Replace(HeldConfig(AllRungs), `volume "pgdata"`, `volume "other"`, 1)).want("", "RQ236"),
		HeldCase("data-restore-not-held", "What is asked for is not in the backup.", []string{"volume.redis"}, nil).want("", "RQ236"),
		HeldCase("data-restore-missing", "The backup was made without the volume.", volume, func(_ *state.State, b *state.Backup) {
			b.Data[0].Missing, b.Data[0].Object = true, ""
		}).want("", "RQ236"),
		HeldCase("data-restore-unreachable", "The node of the volume can't be reached.", volume, func(st *state.State, _ *state.Backup) { Lose(st, "w1") }).want("", "RQ236", "RQ301"),
		HeldCase("data-restore-no-room", "The node of the volume has no room beside what is there.", volume, func(st *state.State, _ *state.Backup) {
			st.Host("w1").SwarmDir.FreeBytes = 2_000_000_000
		}).want("", "RQ203"),
		HeldCase("data-restore-no-swarm", "No manager answers: who uses the volume can't be kept from it.", volume, func(st *state.State, _ *state.Backup) { Lost(st) }).want("", "RQ209"),
		lostAll("data-restore-lost", "Every manager's disk is empty: swarm and data are restored, the data where nothing is.", nil).
			want(restored+", restore-volume m1, restore-volume w1, resume m2, await-services m2", "RQ209", "RQ125", "RQ134", "RQ136", "RQ136"),
		lostAll("data-restore-lost-missing", "Every manager's disk is empty, and the backup was made without the volume: the swarm does not stay down for it.", func(_ *state.State, b *state.Backup) {
			b.Data[0].Missing, b.Data[0].Object = true, ""
		}).want(restored+", restore-volume m1, resume m2, await-services m2", "RQ209", "RQ137", "RQ125", "RQ134", "RQ136"),
		lostAll("data-restore-lost-unreachable", "Every manager's disk is empty, and the node of the volume can't be reached: no service is to start without its data.", func(st *state.State, _ *state.Backup) { Lose(st, "w1") }).
			want("", "RQ236", "RQ301"),
		without(lostAll("data-restore-lost-without", "The same, and the volume is left out by name.", func(st *state.State, _ *state.Backup) { Lose(st, "w1") }), "volume.pgdata").
			want(restored[:len(restored)-len(", await w1")]+", restore-volume m1, resume m2, await-services m2", "RQ209", "RQ301", "RQ125", "RQ134", "RQ136"),
		whole.want("prepare m2, archive m2, quiesce m1, archive-data w1+m1, verify m2, hold m2, fence m3, hold m1, fence m1, restore m2, start m2, init m2, join m3, join m1, rotate-join-tokens m2, await w1, restore-volume m1, restore-volume w1, resume m2, await-services m2, stop m1, archive m1, start m1, verify m1",
			"RQ125", "RQ134", "RQ135", "RQ135", "RQ103"),
		waiting("data-restore-cut", "A restore of data was cut: its services wait, and it is gone on with under its own name.", "volume.pgdata", nil).
			want("quiesce m1, restore-volume w1, resume m1, await-services m1", "RQ561", "RQ135"),
		waiting("data-restore-cut-stuck", "A restore of data was cut, and its backup is gone since.", "volume.pgdata", func(_ *state.State, b *state.Backup) { b.ID = "20250309T000000Z-0a1b2c" }).want("", "RQ217"),
		deployed("data-restore-deployed", "A restore of data was cut, and docker stack deploy has let its service run since: whose data are worth more, requeen can't know.", nil).want("", "RQ293"),
		without(deployed("data-restore-deployed-kept", "The same, and what is there is to be kept.", nil), "volume.pgdata").want("resume m1"),
		deployed("data-restore-deployed-empty", "The same, and by the host's account there was nothing in place when the restore began.", wasEmpty).
			want("quiesce m1, restore-volume w1, resume m1, await-services m1", "RQ561", "RQ193", "RQ135"),
		deployed("data-restore-deployed-back", "The same, and the host had put the data back before.", func(st *state.State, r *state.RestoreRecord) {
			wasEmpty(st, r)
			st.Host("w1").DataRestores[0].Phase = state.RestoreDone
		}).want("resume m1"),
		without(waiting("data-restore-cut-declined", "A restore of data was cut, and is not wanted any more.", "volume.pgdata", nil), "volume.pgdata").want("resume m1, await-services m1"),
	}
}
