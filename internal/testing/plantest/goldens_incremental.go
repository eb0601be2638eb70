package plantest

import (
	"strings"
	"time"

	"github.com/requeen/requeen/internal/state"
)

// ResticHere gives requeen's machine a restic that every host can get a copy of.
func ResticHere(st *state.State) { st.Restic = state.Restic{Version: "0.14.0", System: "linux/amd64"} }

// ArmWorker is resticHere, but w1 has another architecture and an old restic.
func ArmWorker(st *state.State) {
	ResticHere(st)
	st.Host("w1").System, st.Host("w1").Restic = "linux/arm64", state.Restic{Version: "0.12.1", System: "linux/arm64"}
}

func incrementalCases() []Golden {
	due := func(name, about, blocks string, edit func(*state.State)) Golden {
		return Holding(name, about, "incremental = true\n"+blocks, func(st *state.State) {
			Keep(st, Aged(30*time.Hour))
			edit(st)
		})
	}
	found := func(then func(*state.State)) func(*state.State) {
		return func(st *state.State) {
			then(st)
			UsesUploads(st)
		}
	}
	restore := func(name, about string, edit func(*state.State)) Golden {
		return HeldCase(name, about, []string{"volume.pgdata"}, func(st *state.State, b *state.Backup) {
			b.Stored[2].Size, b.Stored[2].Snapshot = 400, state.Snapshot{Repository: "volume-pgdata.0.0", ID: strings.Repeat("5e", 32), Added: 5_000_000}
			edit(st)
		})
	}
	const pauses = "applications {\n  pause_max = \"5s\"\n}\n"
	return []Golden{
		due("incremental", "restic stores a declared volume, which is quiesced, and a found one, whose service may be paused.", pauses+Pgdata, found(ResticHere)).
			want("quiesce w1, archive-data w1, resume w1, archive-data w1, "+BackupM2, "RQ160", "RQ165", "RQ103"),
		due("incremental-no-restic", "The host of a declared volume can have no restic: nothing is stopped.", Pgdata, ArmWorker).want("", "RQ262"),
		due("incremental-left-out", "The same of a found volume: the backup is made without it.", pauses, found(ArmWorker)).
			want("archive-data m2, "+BackupM2, "RQ262", "RQ163", "RQ103"),
		Of("incremental-schedule", "The host of the schedule can have no restic.", func(st *state.State) {
			Keep(st, Aged(5*time.Hour))
			ArmWorker(st)
		}).With(Config(3, LocalRepository, dataBackup("incremental = true\nschedule {\n  at = \"03:10\"\n  on = \"w1\"\n}"))).want("", "RQ262"),
		restore("incremental-restore", "A host without restic gets a copy, so a snapshot is restored there.", ResticHere).
			want(RestoreWithUndo, "RQ135"),
		restore("incremental-restore-host", "The host can have no restic: no service is stopped.", ArmWorker).want("", "RQ262"),
		restore("incremental-restore-here", "The machine that restores has no restic.", func(*state.State) {}).want("", "RQ262"),
	}
}

// UsesUploads adds a service with a volume on w1 that no block declares.
func UsesUploads(st *state.State) {
	for i := range st.Hosts {
		st.Hosts[i].Storage = &state.Storage{}
	}
	st.Host("w1").Storage.Volumes = []state.LocalVolume{{Name: "uploads", Driver: "local", Mountpoint: "/var/lib/docker/volumes/uploads/_data"}}
	st.Swarm.Applications = []state.Application{{Name: "web", Mode: state.ModeReplicated, Replicas: 1,
		Mounts: []state.DataMount{{Type: state.MountVolume, Source: "uploads"}}, Tasks: []state.PlannedTask{{Slot: 1, NodeID: IDOf("w1")}}}}
}
