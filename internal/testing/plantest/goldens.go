package plantest

import (
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/plancase"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/document"
)

// Golden is a case under testdata: its configuration and observation stand
// there as files, which the functions here made, beside the plan.
type Golden struct {
	Name    string
	About   string
	Config  string
	State   *state.State
	Backup  bool                     // plan -backup
	NoLock  bool                     // plan -lock=false
	Prune   bool                     // backup prune
	helpers []string                 // Input.HelperSystems
	Restore string                   // plan -restore
	onto    string                   // plan -onto
	Only    []string                 // plan -only
	Exclude []string                 // plan -exclude
	Later   []document.LaterSchedule // Input.Schedules
	Codes   []string                 // that the plan must show, as hazards or unmet goals
	Steps   string                   // the kinds and nodes in order
}

// Input reads the case's files.
func (g Golden) Input(t testing.TB) plan.Input {
	t.Helper()
	cfg, st := plancase.Load(t, g.Name)
	return plan.Input{Config: cfg, State: st, Now: st.ObservedAt, ToolVersion: "0.1.0", Backup: g.Backup, HelperSystems: g.helpers, Restore: g.Restore, Onto: g.onto, NoLock: g.NoLock, Prune: g.Prune,
		Only: g.Only, Exclude: g.Exclude, Schedules: g.Later}
}

// StepsOf is a plan's steps as "stop m2, archive m2, …".
func StepsOf(p *document.Plan) string {
	text := ""
	for i, s := range p.Steps {
		if i > 0 {
			text += ", "
		}
		text += string(s.Kind) + " " + strings.Join(append([]string{s.Where()}, s.With...), "+")
	}
	return text
}

// CodesOf are the codes that a plan shows: unmet goals, then hazards.
func CodesOf(p *document.Plan) []string {
	var codes []string
	for _, u := range p.Unmet {
		codes = append(codes, u.Code)
	}
	for _, h := range p.Hazards {
		codes = append(codes, h.Code)
	}
	return codes
}

const (
	BackupM2 = "stop m2, archive m2, start m2, verify m2"
	backupM3 = "stop m3, archive m3, start m3, verify m3"
)

func Goldens() []Golden {
	var list []Golden
	for _, part := range [][]Golden{dueCases(), lockCases(), quorumCases(), choiceCases(), hostCases(), identityCases(), conditionCases(), leftoverCases(), moreLeftovers(), shapeCases(),
		ladderCases(), forceCases(), cutCases(), heldCases(), restoreCases(), runningCases(), growCases(), lossCases(), finishCases(), strayCases(), noLockCases(), elsewhereCases(), reshapeCases(), retentionCases(), awayCases(), copiesCases(), scheduleCases(), accessCases(), laterScheduleCases(), dataCases(), atWorkCases(), DataRestoreCases(), sourcesCases(), partsCases(), storageCases(), dataRootCases(), damageCases(), begunCases(), newManagerCases(), liveCases(), incrementalCases()} {
		list = append(list, part...)
	}
	return list
}

// Of makes a case of three managers and the usual blocks, changed by edit.
func Of(name, about string, edit func(*state.State)) Golden {
	st := Observed(3)
	if edit != nil {
		edit(st)
	}
	return Golden{Name: name, About: about, Config: Config(3), State: st}
}

func (g Golden) want(steps string, codes ...string) Golden {
	g.Steps, g.Codes = steps, codes
	return g
}

func (g Golden) With(config string) Golden {
	g.Config = config
	return g
}

func (g Golden) asked() Golden {
	g.Backup = true
	return g
}

func dueCases() []Golden {
	future := Aged(-2 * time.Hour)
	suspect, damaged := Aged(time.Hour), Aged(time.Hour)
	suspect.Suspect = []string{"it counts 3 services, the backup before 41", "its raft index 12 is below 900"}
	suspect.Raft.Objects.Services = 3
	damaged.Problem = &state.Problem{Code: "RQ112", Text: "swarm.tar.zst.age is missing"}
	other := Aged(time.Hour)
	unverified := Aged(time.Hour)
	unverified.Verified = ""
	safety := Aged(time.Hour)
	safety.Kind = state.KindSafety
	return []Golden{
		Of("fresh", "The newest backup is young enough: nothing is to be done.", func(st *state.State) { Keep(st, Aged(5*time.Hour)) }).
			want(""),
		Of("due", "The newest backup is older than max_age.", func(st *state.State) { Keep(st, Aged(26*time.Hour), Aged(50*time.Hour)) }).
			want(BackupM2, "RQ103"),
		Of("due-to-the-second", "A backup exactly as old as max_age is due.", func(st *state.State) { Keep(st, Aged(24*time.Hour)) }).
			want(BackupM2, "RQ103"),
		Of("none-ever", "The repository is empty.", nil).want(BackupM2, "RQ103"),
		Of("asked", "A backup is asked for though the newest is fresh.", func(st *state.State) { Keep(st, Aged(time.Hour)) }).
			asked().want(BackupM2, "RQ103"),
		Of("suspect-newest", "The newest backup is suspect: it satisfies nothing. The services are back since.", func(st *state.State) {
			Keep(st, suspect, Aged(26*time.Hour))
			st.Swarm.Objects.Services = 41
		}).want(BackupM2, "RQ106", "RQ103"),
		Of("suspect-waits", "The newest backup is suspect, and the next one would be too.", func(st *state.State) {
			Keep(st, suspect, Aged(26*time.Hour))
			st.Swarm.Objects.Services = 3
		}).want("", "RQ273", "RQ106"),
		Of("suspect-old", "The newest backup is suspect, and a day old.", func(st *state.State) {
			old := suspect
			old.TakenAt = ObservedAt.Add(-24 * time.Hour)
			Keep(st, old, Aged(50*time.Hour))
			st.Swarm.Objects.Services = 3
		}).want(BackupM2, "RQ106", "RQ103"),
		Of("damaged-newest", "An object of the newest backup is missing.", func(st *state.State) { Keep(st, damaged, Aged(26*time.Hour)) }).
			want(BackupM2, "RQ112", "RQ103"),
		Of("future-dated", "A backup from the future is fresh for nobody.", func(st *state.State) { Keep(st, future) }).
			want(BackupM2, "RQ109", "RQ103"),
		Of("other-epoch", "The swarm was recovered since: only backups of its epoch count.", func(st *state.State) {
			st.Swarm.Epoch = "2025-03-10-b"
			Keep(st, other)
		}).want(BackupM2, "RQ103"),
		Of("unverified", "A backup that was not verified is none.", func(st *state.State) { Keep(st, unverified) }).want(BackupM2, "RQ103"),
		Of("safety-only", "A safety copy satisfies no max_age.", func(st *state.State) { Keep(st, safety) }).want(BackupM2, "RQ103"),
		Of("repository-unusable", "Whether a backup is due can't be said.", func(st *state.State) {
			st.Repositories[0] = state.Repository{Name: "local", URL: "file:///srv/backups", Looked: state.Absent,
				Problem: &state.Problem{Code: "RQ210", Text: "open /srv/backups: permission denied", Remedy: "Run requeen as a user who may read it."}}
		}).want("", "RQ210"),
		Of("plaintext", "The repository is declared plaintext.", nil).
			With(Config(3, "repository \"local\" {\n  url       = \"file:///srv/backups\"\n  plaintext = true\n}\n", StateBackup)).
			want(BackupM2, "RQ103", "RQ105"),
		Of("lock-held", "Another run holds the repository's lock.", func(st *state.State) {
			st.Repositories[0].Lock = &state.Lock{Number: 12, Owner: "ops@laptop 4711", Run: "sha256:…", CreatedAt: ObservedAt.Add(-time.Minute)}
		}).want(BackupM2, "RQ402", "RQ103"),
		Of("no-identity", "Backups are there, and no identity to open one.", func(st *state.State) { Keep(st, Aged(time.Hour)) }).
			With(Config(3, "repository \"local\" {\n  url        = \"file:///srv/backups\"\n  recipients = [\"age1ql3z7hjy54pw3hyww5ayyfg7zqgvc7w3j2elw8zmrj2kg5sfn9aqmcac8p\"]\n}\n", StateBackup)).
			want("", "RQ110"),
		twoBlocks(),
	}
}

// twoBlocks has a repository that fails beside one that works.
func twoBlocks() Golden {
	st := Observed(3)
	st.Repositories = append(st.Repositories, state.Repository{Name: "offsite", URL: "file:///mnt/backups", Looked: state.Absent,
		Problem: &state.Problem{Code: "RQ210", Text: "stat /mnt/backups: no such file or directory"}})
	return Golden{Name: "two-blocks", About: "One block's repository fails: the other's backup is taken all the same.", State: st,
		Config: Config(3, LocalRepository, "repository \"offsite\" {\n  url       = \"file:///mnt/backups\"\n  plaintext = true\n}\n",
			"backup \"archive\" {\n  repository = \"offsite\"\n  max_age    = \"7d\"\n  swarm {\n  }\n}\n", StateBackup)}.
		want(BackupM2, "RQ210", "RQ103")
}

func lockCases() []Golden {
	return []Golden{
		Of("autolocked", "The swarm is auto-locked, and a live manager tells the key.", Autolock).
			want("stop m2, archive m2, start m2, unlock m2, verify m2", "RQ103", "RQ108", "RQ107"),
		Of("autolocked-key-unknown", "The swarm is auto-locked, and nobody here knows the key.", func(st *state.State) {
			Autolock(st)
			st.Swarm.UnlockKeyKnown = false
		}).want("", "RQ205"),
		func() Golden {
			g := Of("autolocked-no-helper", "An auto-locked manager of another architecture needs a helper that is not there.", func(st *state.State) {
				Autolock(st)
				for i := range st.Hosts {
					st.Hosts[i].System = "linux/arm64"
				}
			}).want("", "RQ211")
			g.helpers = []string{"linux/amd64"}
			return g
		}(),
	}
}

func quorumCases() []Golden {
	managers := func(n int, name, about string, edit func(*state.State)) Golden {
		st := Observed(n)
		if edit != nil {
			edit(st)
		}
		return Golden{Name: name, About: about, Config: Config(n), State: st}
	}
	undeclared := managers(2, "undeclared-manager", "A third manager is in the swarm, but not declared: it counts for the quorum.", nil)
	undeclared.State.Swarm = Observed(3).Swarm
	return []Golden{
		managers(1, "single-manager", "The only manager is stopped: allowed, and said.", nil).
			want("stop m1, archive m1, start m1, verify m1", "RQ101"),
		managers(1, "single-manager-named", "The configuration names the only manager.", nil).
			With(Config(1, LocalRepository, strings.Replace(StateBackup, "follower", "m1", 1))).
			want("stop m1, archive m1, start m1, verify m1", "RQ101"),
		managers(2, "two-managers", "Of two managers none can be spared.", nil).want("", "RQ201"),
		managers(3, "three-one-down", "Of three managers one is down: no other can be spared.", func(st *state.State) { Lose(st, "m3") }).
			want("", "RQ201", "RQ301"),
		managers(5, "five-one-down", "Of five managers one is down: one more can be stopped.", func(st *state.State) { Lose(st, "m4") }).
			want(BackupM2, "RQ301", "RQ103"),
		managers(5, "cut-off", "m2's engine runs, but the leader does not reach it.", func(st *state.State) { Drop(st, "m2") }).
			want(backupM3, "RQ103"),
		managers(5, "five", "Of five managers one can be stopped and one may fail.", nil).want(BackupM2),
		undeclared.want(BackupM2, "RQ111", "RQ103"),
		managers(1, "after-a-recovery", "A forced cluster still lists old managers, which are no voters any more.", func(st *state.State) {
			for _, name := range []string{"m8", "m9"} {
				st.Swarm.Nodes = append(st.Swarm.Nodes, state.SwarmNode{ID: IDOf(name), Hostname: name, Role: "manager", Availability: "active", Status: "down", Addr: "10.0.0.99"})
			}
		}).want("stop m1, archive m1, start m1, verify m1", "RQ113", "RQ101"),
	}
}
