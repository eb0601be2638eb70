package plantest

import (
	"strings"

	"github.com/requeen/requeen/internal/state"
)

// liveBackup is the usual block, with its state copied while the engine runs on.
var liveBackup = strings.Replace(StateBackup, `from = "follower"`, `consistency = "live"`, 1)

// liveCases are backups that stop nobody.
func liveCases() []Golden {
	live := func(managers int, name, about string, edit func(*state.State)) Golden {
		st := Observed(managers)
		if edit != nil {
			edit(st)
		}
		return Golden{Name: name, About: about, Config: Config(managers, LocalRepository, liveBackup), State: st}
	}
	return []Golden{
		live(3, "live", "The engine runs on while its state is copied.", nil).want("archive m2, verify m2"),
		live(1, "live-single", "The only manager is copied, and nothing is down for it.", nil).want("archive m1, verify m1"),
		live(3, "live-none-to-spare", "Of three managers one is down. No other is stopped, so a backup is made.", func(st *state.State) { Lose(st, "m3") }).
			want("archive m2, verify m2", "RQ301"),
		live(3, "live-leader", "No follower can be used, and the leader is copied.", func(st *state.State) {
			for _, name := range []string{"m2", "m3"} {
				st.Host(name).SwarmDir.FreeBytes = 1
			}
		}).want("archive m1, verify m1"),
	}
}
