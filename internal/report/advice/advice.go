// Package advice checks the restores that messages recommend, before their commands are written. It asks the planner,
// and gives the planner's reason and remedy in place of a refused restore. The planner checks services only in a
// decrypted backup, so objects.go derives two of those refusals from the manifest.
package advice

import (
	"slices"
	"sync"

	"github.com/requeen/requeen/internal/base/cmdline"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/cluster/restorepoint"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/schema"
)

// maxPlannedCommands limits how many distinct commands one Checker plans, because planning a large swarm
// takes time.
const maxPlannedCommands = 50

// Checker finds out whether the planner would accept a restore, given one configuration and one observation.
type Checker struct {
	in plan.Input
	// ignoresOutages is set if the swarm may change before the user types a command. Only refusals that the backups, the
	// configuration or an unreachable host cause count then.
	ignoresOutages bool
	// cluster returns the configuration joined with the observation.
	cluster func() *cluster.Cluster
	// deployedApplications returns the names of the swarm's applications.
	deployedApplications func() []string

	mu sync.Mutex
	// caches the planner's refusal of each request; nil means that the request is accepted
	refusalByRequest map[string]*cluster.Unmet
	// explanationByCommand caches the results of Refusal.
	explanationByCommand map[string]string
}

// NewCheckerForNow returns a Checker for commands that the user would type right away. The observation
// must include the hosts' storage. Only the input's Config, State and Now are used.
func NewCheckerForNow(in plan.Input) *Checker {
	joined := sync.OnceValue(func() *cluster.Cluster { return cluster.Join(in.Config, in.State) })
	return &Checker{
		in:                   plan.Input{Config: in.Config, State: in.State, Now: in.Now},
		cluster:              joined,
		deployedApplications: sync.OnceValue(func() []string { return joined().Sources.ApplicationNames() }),
		refusalByRequest:     map[string]*cluster.Unmet{},
		explanationByCommand: map[string]string{},
	}
}

// NewCheckerForAfterRun returns a Checker for commands that the user would type after a run. It refuses only those
// that the backups, the configuration or an unreachable host rule out, whatever happens to the swarm.
func NewCheckerForAfterRun(in plan.Input) *Checker {
	c := NewCheckerForNow(in)
	c.ignoresOutages = true
	return c
}

// Refusal is the checker's cmdline.Advisor.
func (c *Checker) Refusal(r cmdline.Restore) string {
	u := c.planOrReuseRefusal(r)
	if u == nil {
		return ""
	}
	c.mu.Lock()
	text, isKnown := c.explanationByCommand[r.String()]
	c.mu.Unlock()
	if !isKnown {
		text = c.explainRefusal(r, u) // without the lock, since it plans other requests
		c.mu.Lock()
		c.explanationByCommand[r.String()] = text
		c.mu.Unlock()
	}
	return text
}

func (c *Checker) isRefused(r cmdline.Restore) bool { return c.planOrReuseRefusal(r) != nil }

// planOrReuseRefusal returns why the planner refuses a request, and caches the answer. The result is nil if the request is
// accepted, if it has a placeholder, and if maxPlannedCommands requests have already been planned.
func (c *Checker) planOrReuseRefusal(r cmdline.Restore) *cluster.Unmet {
	if r.HasPlaceholder() {
		return nil
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	r.Applies = false // plan and apply get the same answer
	u, isKnown := c.refusalByRequest[r.String()]
	if !isKnown && len(c.refusalByRequest) < maxPlannedCommands {
		u = c.plannerRefusal(r, nil)
		c.refusalByRequest[r.String()] = u
	}
	return u
}

// plannerRefusal returns why the planner refuses a request, or nil if the planner accepts it. Outages are ignored for a
// request that restores the swarm, because the outcome depends on host checks that only the real plan performs.
// alternatives checks the restores in the refusal's remedy.
func (c *Checker) plannerRefusal(r cmdline.Restore, alternatives cmdline.Advisor) *cluster.Unmet {
	if u := c.unreadSourceRefusal(r); u != nil {
		return u
	}
	data, hasData := c.dataOnlyRequest(r)
	hasData = hasData && c.in.Config.Capabilities().RestoresParts
	if c.ignoresOutages || restoresSwarm(r) {
		if !hasData || !c.isRefusedWithoutSwarm(data) {
			return c.unreachableHostRefusal(r, alternatives)
		}
		if restoresSwarm(r) {
			data = r
		}
		return lists.FindPointer(c.refusalsOf(data, c.in.State, alternatives), isBackupOrDataUnfit)
	}
	refusals := c.refusalsOf(r, c.in.State, alternatives)
	if len(refusals) == 0 && hasData && slices.ContainsFunc(r.Only, plan.IsObject) {
		// Data alone can't finish an interrupted rollback or change a database's image, but the request itself can.
		refusals = lists.Filter(c.refusalsOf(data, c.in.State, alternatives), func(u cluster.Unmet) bool {
			return u.Code != diag.RollbackUnfinished && u.Code != diag.OtherMajorVersion
		})
	}
	if len(refusals) > 0 {
		return &refusals[0]
	}
	return c.inactiveNodeRefusal(r, data)
}

// isBackupOrDataUnfit reports whether the planner refused because the backup or its data is unusable for the request.
func isBackupOrDataUnfit(u *cluster.Unmet) bool {
	return u.Code == diag.DataUnfit || u.Code == diag.BackupUnfit
}

// isRefusedWithoutSwarm reports whether the planner refuses a restore of data regardless of the state of the swarm.
func (c *Checker) isRefusedWithoutSwarm(data cmdline.Restore) bool {
	withoutSwarm := *c.in.State
	withoutSwarm.Swarm = nil
	return lists.FindPointer(c.refusalsOf(data, &withoutSwarm, nil), isBackupOrDataUnfit) != nil
}

// dataOnlyRequest returns a request for only the data that r would restore, and whether r restores any data. The
// planner must decrypt a backup to check services and other objects, but can locate their data from the manifest alone.
func (c *Checker) dataOnlyRequest(r cmdline.Restore) (data cmdline.Restore, hasData bool) {
	data = cmdline.Restore{
		Backup:  r.Backup,
		Exclude: append(lists.Filter(r.Exclude, isNeitherSwarmNorObject), plan.PartSwarm),
		Only:    lists.Filter(r.Only, isNeitherSwarmNorObject),
	}
	for _, held := range c.namedBackup(r.Backup, r.Only...).Data {
		isNamed := state.AnyPatternMatchesID(r.Only, "application."+held.Application)
		isMissing := slices.Contains(r.Only, plan.PartMissing) && !c.mayBeDeployed(held.Application)
		if isApplicationData(held) && !held.Missing && (isNamed || isMissing) {
			data.Only = append(data.Only, held.ID())
		}
	}
	return data, len(r.Only) == 0 || len(data.Only) > 0
}

func isNeitherSwarmNorObject(part string) bool { return part != plan.PartSwarm && !plan.IsObject(part) }

// namedBackup returns the readable backup that a value of -restore names by its ID, or that latest or a time means for
// some parts. It returns the zero Backup if there is none.
func (c *Checker) namedBackup(argument string, parts ...string) state.Backup {
	argument, _ = cmdline.CutWAL(argument)
	before, isTime := state.ParseBackupCutoffTime(argument, c.in.Now)
	if !isTime && argument != cmdline.Latest {
		for _, r := range c.in.State.Repositories {
			if b := lists.Find(r.Backups, func(b state.Backup) bool { return b.ID == argument && b.Problem == nil }); b.ID != "" {
				return b
			}
		}
		return state.Backup{}
	}
	chooser := c.cluster().History.ChooserAt(c.in.Now)
	chooser.Backups.TakenBefore = before
	q := restorepoint.Query{}.In(func(b *state.Backup) bool { return len(parts) == 0 || !b.IsPartial() || b.HoldsParts(parts) })
	if b := chooser.Choose(q).Backup; b != nil {
		return *b
	}
	return state.Backup{}
}

// mayBeDeployed reports whether an application may be deployed. The result is false only if the swarm was observed and
// does not have the application.
func (c *Checker) mayBeDeployed(application string) bool {
	return c.in.State.Swarm == nil || slices.Contains(c.deployedApplications(), application)
}

// refusalsOf plans a request against st, and returns the planner's reasons for refusing the restore. The result is nil
// if the planner does not refuse.
func (c *Checker) refusalsOf(r cmdline.Restore, st *state.State, alternatives cmdline.Advisor) []cluster.Unmet {
	refusals := plan.Refusals(plan.Input{Config: withPlaceholderIdentities(c.in.Config), State: st, Now: c.in.Now,
		Restore: r.Backup, Onto: r.Onto, Only: r.Only, Exclude: r.Exclude, Files: r.Files, Advisor: alternatives})
	return lists.Filter(refusals, func(u cluster.Unmet) bool {
		isOfRestore := u.About.Aspect == cluster.Anything || u.OfRestore()
		// A missing program or another active run may not apply where and when the user types the command.
		isIncidental := slices.Contains([]string{diag.ResticMissing, diag.RunInProgress, diag.RecordUnusable}, u.Code)
		return isOfRestore && !isIncidental
	})
}

// withPlaceholderIdentities returns a copy of the configuration in which every encrypted repository has an identity, as
// on a machine that can decrypt the backups. The configuration that a schedule runs with has no identities.
func withPlaceholderIdentities(cfg *schema.Config) *schema.Config {
	copied := *cfg
	copied.Repositories = lists.Map(cfg.Repositories, func(r schema.Repository) schema.Repository {
		if r.Identity == "" && !r.Plaintext {
			r.Identity = "elsewhere"
		}
		return r
	})
	return &copied
}
