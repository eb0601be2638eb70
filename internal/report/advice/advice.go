// Package advice checks the restore commands that messages recommend, before the messages are shown. The package has no
// rules of its own: it asks the planner, and replaces a refused command with the planner's reason and remedy.
//
// A command whose sentence contains "then", "once" or "afterwards" is meant to follow other work, and is not checked.
package advice

import (
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/schema"
)

// maxPlannedCommands limits how many distinct commands one RestoreCommandChecker plans, because planning a large swarm
// takes time.
const maxPlannedCommands = 50

// RestoreCommandChecker verifies that the planner would accept the restore commands in messages, given one configuration and one
// observation.
type RestoreCommandChecker struct {
	in plan.Input
	// ignoresOutages is set if the swarm may change before the user types a command. Only refusals that the backups or
	// the configuration cause count then.
	ignoresOutages bool
	// deployedApplications returns the names of the swarm's applications.
	deployedApplications func() []string

	mu sync.Mutex
	// caches the planner's refusal of each request; nil means that the request is accepted
	refusalByRequest map[string]*cluster.Unmet
}

// NewCheckerForNow returns a RestoreCommandChecker for commands that the user would type right away. The observation
// must include the hosts' storage. Only the input's Config, State and Now are used.
func NewCheckerForNow(in plan.Input) *RestoreCommandChecker {
	return &RestoreCommandChecker{
		in: plan.Input{Config: in.Config, State: in.State, Now: in.Now},
		deployedApplications: sync.OnceValue(func() []string {
			return cluster.Join(in.Config, in.State).Sources.ApplicationNames()
		}),
		refusalByRequest: map[string]*cluster.Unmet{},
	}
}

// NewCheckerForAfterRun returns a RestoreCommandChecker for commands that the user would type after a run. That
// RestoreCommandChecker replaces only the commands that the backups or the configuration rule out, whatever happens to
// the swarm.
func NewCheckerForAfterRun(in plan.Input) *RestoreCommandChecker {
	c := NewCheckerForNow(in)
	c.ignoresOutages = true
	return c
}

// ReplaceRefusedCommands returns the message with each restore command that the planner refuses replaced by the reason
// for the refusal.
func (c *RestoreCommandChecker) ReplaceRefusedCommands(text string) string {
	for _, command := range slices.Backward(findRestoreCommands(text)) {
		if command.needsOtherWorkFirst {
			continue
		}
		if u := c.planOrReuseRefusal(command.restoreRequest); u != nil {
			cause := c.textForRefusedCommand(command.restoreRequest, text[command.startOffset:command.endOffset], u)
			rest := text[command.endOffset:]
			if strings.HasPrefix(rest, ".") {
				cause = strings.TrimSuffix(cause, ".")
			}
			text = text[:command.startOffset] + cause + rest
		}
	}
	return text
}

// ReplaceRefusedInHazard returns the hazard with the refused restore commands in its text and remedy replaced. If the
// remedy changes, the hazard's task keeps only an instruction and loses its commands.
func (c *RestoreCommandChecker) ReplaceRefusedInHazard(h document.Hazard) document.Hazard {
	remedy := c.ReplaceRefusedCommands(h.Remedy)
	if remedy != h.Remedy && h.Task.Kind != "" {
		h.Task.Instruction, h.Task.Commands = remedy, ""
	}
	h.Text, h.Remedy = c.ReplaceRefusedCommands(h.Text), remedy
	return h
}

// ReplaceRefusedCommandsInPlan replaces the refused restore commands in all messages of p, in place. p must have been
// built from in.
func ReplaceRefusedCommandsInPlan(in plan.Input, p *document.Plan) {
	c := NewCheckerForNow(in)
	c.ignoresOutages = len(p.Steps) > 0
	for i, u := range p.Unmet {
		p.Unmet[i].Reason, p.Unmet[i].Remedy = c.ReplaceRefusedCommands(u.Reason), c.ReplaceRefusedCommands(u.Remedy)
	}
	for i, t := range p.Troubles {
		p.Troubles[i].Text, p.Troubles[i].Remedy = c.ReplaceRefusedCommands(t.Text), c.ReplaceRefusedCommands(t.Remedy)
	}
	for i, f := range p.Applications {
		p.Applications[i].Text, p.Applications[i].Remedy = c.ReplaceRefusedCommands(f.Text), c.ReplaceRefusedCommands(f.Remedy)
	}
	for i, h := range p.Hazards {
		p.Hazards[i] = c.ReplaceRefusedInHazard(h)
	}
}

// planOrReuseRefusal returns why the planner refuses a request, and caches the answer. The result is nil if the request is
// accepted, and also if maxPlannedCommands requests have already been planned.
func (c *RestoreCommandChecker) planOrReuseRefusal(r restoreRequest) *cluster.Unmet {
	c.mu.Lock()
	defer c.mu.Unlock()
	key := fmt.Sprintf("%q", r)
	u, isKnown := c.refusalByRequest[key]
	if !isKnown && len(c.refusalByRequest) < maxPlannedCommands {
		u = c.plannerRefusal(r)
		c.refusalByRequest[key] = u
	}
	return u
}

// plannerRefusal returns why the planner refuses a request, or nil if the planner accepts it. Outages are ignored for a
// request that restores the swarm, because the outcome depends on host checks that only the real plan performs.
func (c *RestoreCommandChecker) plannerRefusal(r restoreRequest) *cluster.Unmet {
	data, hasData := c.dataOnlyRequest(r)
	if c.ignoresOutages || r.restoresSwarm() {
		if !hasData || !c.isRefusedWithoutSwarm(data) {
			return nil
		}
		if r.restoresSwarm() {
			data = r
		}
		return lists.FindPointer(c.refusalsOf(data, c.in.State), isBackupOrDataUnfit)
	}
	refusals := c.refusalsOf(r, c.in.State)
	if len(refusals) == 0 && hasData && slices.ContainsFunc(r.only, plan.IsObject) {
		// Data alone can't finish an interrupted rollback, but the request itself can.
		refusals = lists.Filter(c.refusalsOf(data, c.in.State), func(u cluster.Unmet) bool {
			return u.Code != diag.RollbackUnfinished
		})
	}
	return lists.FindPointer(refusals, func(*cluster.Unmet) bool { return true })
}

// isBackupOrDataUnfit reports whether the planner refused because the backup or its data is unusable for the request.
func isBackupOrDataUnfit(u *cluster.Unmet) bool {
	return u.Code == diag.DataUnfit || u.Code == diag.BackupUnfit
}

// isRefusedWithoutSwarm reports whether the planner refuses a restore of data regardless of the state of the swarm.
func (c *RestoreCommandChecker) isRefusedWithoutSwarm(data restoreRequest) bool {
	withoutSwarm := *c.in.State
	withoutSwarm.Swarm = nil
	return slices.ContainsFunc(c.refusalsOf(data, &withoutSwarm), func(u cluster.Unmet) bool { return isBackupOrDataUnfit(&u) })
}

// dataOnlyRequest returns a request for only the data that r would restore, and whether r restores any data. The
// planner must decrypt a backup to check services and other objects, but can locate their data from the manifest alone.
func (c *RestoreCommandChecker) dataOnlyRequest(r restoreRequest) (data restoreRequest, hasData bool) {
	data = restoreRequest{
		backup:  r.backup,
		exclude: append(lists.Filter(r.exclude, isNeitherSwarmNorObject), plan.PartSwarm),
		only:    lists.Filter(r.only, isNeitherSwarmNorObject),
	}
	for _, held := range c.namedBackup(r.backup).Data {
		isNamed := state.AnyPatternMatchesID(r.only, "application."+held.Application)
		isMissing := slices.Contains(r.only, plan.PartMissing) && !c.mayBeDeployed(held.Application)
		isCurrent := !held.Missing && !held.IsLeftBehind && !held.Unused
		isNeeded := held.Kind != state.DataImage && isCurrent && !held.Durability.IsDisposable()
		if held.Found && isNeeded && (isNamed || isMissing) {
			data.only = append(data.only, held.ID())
		}
	}
	return data, len(r.only) == 0 || len(data.only) > 0
}

func isNeitherSwarmNorObject(part string) bool { return part != plan.PartSwarm && !plan.IsObject(part) }

// namedBackup returns the readable backup that a value of -restore names by its ID, or the newest one before a time. It
// returns the zero Backup if no repository lists one.
func (c *RestoreCommandChecker) namedBackup(argument string) (named state.Backup) {
	before, isTime := state.ParseBackupCutoffTime(argument, c.in.Now)
	for _, r := range c.in.State.Repositories {
		for _, b := range r.Backups {
			isNamed := b.ID == argument || isTime && b.TakenAt.Before(before)
			if isNamed && b.Problem == nil && b.ID > named.ID {
				named = b
			}
		}
	}
	return named
}

// mayBeDeployed reports whether an application may be deployed. The result is false only if the swarm was observed and
// does not have the application.
func (c *RestoreCommandChecker) mayBeDeployed(application string) bool {
	return c.in.State.Swarm == nil || slices.Contains(c.deployedApplications(), application)
}

// refusalsOf plans a request against st, and returns the planner's reasons for refusing the restore. The result is nil
// if the planner does not refuse.
func (c *RestoreCommandChecker) refusalsOf(r restoreRequest, st *state.State) []cluster.Unmet {
	p, err := plan.Build(plan.Input{Config: withPlaceholderIdentities(c.in.Config), State: st, Now: c.in.Now,
		Restore: r.backup, Onto: r.onto, Only: r.only, Exclude: r.exclude, Files: r.files})
	if err != nil || len(p.Steps) > 0 || p.Opens != nil {
		return nil
	}
	return lists.Filter(p.Unmet, func(u cluster.Unmet) bool {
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
