package plantest

import (
	"time"

	"github.com/requeen/requeen/internal/state"
)

// Ungiven is a backup of which the storage did not give the manifest: its ID is all that
// is known.
func Ungiven(age time.Duration, why string) state.Backup {
	b := Aged(age)
	return state.Backup{ID: b.ID, Cluster: b.Cluster, TakenAt: b.TakenAt, Problem: &state.Problem{Code: "RQ171", Text: "its manifest can't be read now: " + why, Remedy: "run it again later"}}
}

// storageCases are about what a storage does not say, and what it can't do.
func storageCases() []Golden {
	busy := "the server is too busy (503 SlowDown)"
	return []Golden{
		Of("unread-newest", "The server is too busy for the manifest of the newest backup: no manager is stopped for that.", func(st *state.State) {
			Keep(st, Ungiven(time.Hour, busy), Aged(26*time.Hour))
		}).want("", "RQ272", "RQ171"),
		Of("unread-and-asked", "A backup is asked for while the newest can't be read: it is made.", func(st *state.State) {
			Keep(st, Ungiven(time.Hour, busy), Aged(26*time.Hour))
		}).asked().want(BackupM2, "RQ171", "RQ103"),
		Of("unread-and-due", "What can't be read is itself too old: a backup is due whatever is in it.", func(st *state.State) {
			Keep(st, Ungiven(25*time.Hour, busy))
		}).want(BackupM2, "RQ171", "RQ103"),
		Of("unread-old", "Older backups were moved to cold storage: the newest is fresh, and nothing is due.", func(st *state.State) {
			Keep(st, Aged(time.Hour), Ungiven(100*time.Hour, "the object was moved to cold storage (403 InvalidObjectState)"))
		}).want("", "RQ171"),
		Of("unread-and-lost", "The swarm is lost, and a backup that is newer than the newest readable one can't be read now: nothing goes back further than it has to.", func(st *state.State) {
			Lost(st)
			for _, m := range []string{"m1", "m2", "m3"} {
				Wiped(st, m)
			}
			b := Aged(29 * time.Hour)
			b.Raft = *Log("m2", 7, 940)
			Keep(st, Ungiven(5*time.Hour, busy), b)
		}).With(Ruled(3, AllRungs, "")).want("", "RQ223", "RQ272", "RQ171"),
		Of("first-use-on-root", "Nothing was ever stored in the repository, and a disk may be missing.", func(st *state.State) {
			st.Repositories[0].FirstUse = &state.FirstUse{Directory: "/mnt/usb/swarm-backups", Root: true, Disk: "/mnt/usb"}
		}).want(BackupM2, "RQ172", "RQ103"),
		Of("no-conditional-writes", "The storage can't hold the lock, and holds backups.", func(st *state.State) {
			st.Repositories[0].NoConditionalWrites = true
		}).want(BackupM2, "RQ173", "RQ103"),
		pruning("retained", "A retention policy keeps two of the three that no rule keeps.", "last = 2", func(st *state.State) {
			list := Dailies(time.Hour, 5)
			for i := range list[:4] {
				list[i].KeptUntil = list[i].TakenAt.Add(30 * 24 * time.Hour)
			}
			Keep(st, list...)
		}).want("prune local", "RQ174", "RQ150"),
		pruning("retained-untold", "A retention policy that does not tell until when kept two of them two days ago: nothing is tried again yet.", "last = 3", func(st *state.State) {
			list := Dailies(time.Hour, 5)
			for i := range list[3:] {
				list[3+i].RemovalRefusedAt = st.ObservedAt.AddDate(0, 0, -2)
			}
			Keep(st, list...)
		}).want("", "RQ174"),
	}
}
