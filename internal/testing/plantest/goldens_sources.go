package plantest

import (
	"strings"
	"time"

	"github.com/requeen/requeen/internal/state"
)

// MadeWithout is a backup that was made without the volume pgdata; skipped where nobody tried
// to read it.
func MadeWithout(age time.Duration, skipped bool) state.Backup {
	b := Aged(age)
	b.Data = []state.BackupData{{Kind: "volume", Name: "pgdata", Node: "w1", Missing: true, Skipped: skipped}}
	return b
}

// MadeWith is a backup that holds it.
func MadeWith(age time.Duration) state.Backup {
	b := Aged(age)
	b.Data = []state.BackupData{{Kind: "volume", Name: "pgdata", Node: "w1", Object: "volume-pgdata.tar.zst.age", Files: 1204, Bytes: 2_100_000_000}}
	return b
}

// Nights are backups of a week whose volume was read on the first night alone.
func Nights(skipped bool) []state.Backup {
	var list []state.Backup
	for i := range 7 {
		list = append(list, MadeWithout(5*time.Hour+time.Duration(i)*24*time.Hour, skipped))
	}
	return append(list, MadeWith(5*time.Hour+7*24*time.Hour))
}

func sourcesCases() []Golden {
	continues := strings.Replace(Pgdata, "  quiesce", "  on_error = \"continue\"\n  quiesce", 1)
	steps := "quiesce w1, archive-data w1, resume w1, " + BackupM2
	kept := func(rules string) string {
		return "keep {\n  " + strings.ReplaceAll(rules, "\n", "\n  ") + "\n}\n"
	}
	week := func(skipped, gone bool) func(*state.State) {
		return func(st *state.State) {
			Keep(st, Nights(skipped)...)
			if gone {
				Lose(st, "w1")
			}
		}
	}
	older := HeldCase("data-restore-older", "A volume of the latest backup is asked for, and the newest one was made without it.", []string{"volume.pgdata"}, nil)
	newer := HeldData(2 * time.Hour)
	newer.Data[0] = state.BackupData{Kind: "volume", Name: "pgdata", Node: "w1", Missing: true}
	older.State.Repositories[0].Backups = append([]state.Backup{newer}, older.State.Repositories[0].Backups...)
	return []Golden{
		Holding("data-away", "The node of a volume is gone for a week. The swarm's backups go on without it, and none is made for its sake.", continues, week(true, true)).want("", "RQ285", "RQ301"),
		Holding("data-back", "The node is back: a backup is due for the volume, though that of the swarm is young.", continues, week(true, false)).want(steps, "RQ160", "RQ103"),
		Holding("data-in-vain", "The volume could not be read last night: the next backup tries again, and none is made for its sake.", continues, week(false, false)).want("", "RQ285"),
		Holding("prune-data", "The newest backup that holds a volume stays, whatever the rules say.", continues+kept("last = 2"), week(true, true)).want("prune local", "RQ285", "RQ185", "RQ301", "RQ150"),
		Holding("prune-data-forgotten", "The volume was given up on purpose.", kept("last   = 2\nforget = [\"volume.pgdata\"]"), week(true, true)).want("prune local", "RQ150"),
		inTwo("copies-data", "The newest backup that holds a volume is in one repository alone: it is copied, however old it is.", func(local, nas *state.Repository, st *state.State) {
			Applications(st)
			local.Backups, nas.Backups = Nights(true), Nights(true)[:2]
			for _, r := range []*state.Repository{local, nas} {
				for i := range r.Backups {
					r.Backups[i].Recipients = []string{OneRecipient}
				}
			}
			Lose(st, "w1")
		}).With(Config(3, LocalRepository, nasRepository, strings.TrimSuffix(copiesBackup, "}\n")+"  "+strings.ReplaceAll(strings.TrimSpace(continues), "\n", "\n  ")+"\n}\n")).want("copy nas", "RQ285", "RQ301"),
		older.want(RestoreWithUndo, "RQ186", "RQ135"),
	}
}
