// Package advice checks the restore commands in messages before they are shown. It has no rules of its own: it asks the
// planner, and replaces a refused command by the planner's reason and remedy.
//
// A command whose sentence has "then", "once" or "afterwards" is for a time after some other work, and stays as it is.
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
	"github.com/requeen/requeen/schema"
)

// mostChecked limits the different commands that one Checker plans, since each plan of a large swarm takes time.
const mostChecked = 50

// Checker checks messages against one configuration and one observation.
type Checker struct {
	in plan.Input
	// ignoresOutages is set if the swarm may change before a command is typed.
	ignoresOutages bool
	// deployed returns the names of the swarm's applications.
	deployed func() []string

	mu       sync.Mutex
	refusals map[string]*plan.Unmet // by request; nil for an accepted one
}

// ForNow returns a Checker for commands that are to be typed at once. The observation must include the hosts' storage.
// Only Config, State and Now of the input are used.
func ForNow(in plan.Input) *Checker {
	return &Checker{
		in:       plan.Input{Config: in.Config, State: in.State, Now: in.Now},
		deployed: sync.OnceValue(func() []string { return cluster.Join(in.Config, in.State).Sources.ApplicationNames() }),
		refusals: map[string]*plan.Unmet{},
	}
}

// ForLater returns a Checker for commands that follow a run. It replaces only those that the backups or the
// configuration rule out, whatever becomes of the swarm.
func ForLater(in plan.Input) *Checker {
	c := ForNow(in)
	c.ignoresOutages = true
	return c
}

// Text returns a message in which each refused restore is replaced by the cause of its refusal.
func (c *Checker) Text(text string) string {
	for _, command := range slices.Backward(findCommands(text)) {
		if command.isConditional {
			continue
		}
		if u := c.refusal(command.request); u != nil {
			cause := c.replacement(command.request, text[command.start:command.end], u)
			rest := text[command.end:]
			if strings.HasPrefix(rest, ".") {
				cause = strings.TrimSuffix(cause, ".")
			}
			text = text[:command.start] + cause + rest
		}
	}
	return text
}

// Hazard is Text for a hazard. A task with a refused command keeps only its instruction.
func (c *Checker) Hazard(h plan.Hazard) plan.Hazard {
	remedy := c.Text(h.Remedy)
	if remedy != h.Remedy && h.Task.Kind != "" {
		h.Task.Instruction, h.Task.Commands = remedy, ""
	}
	h.Text, h.Remedy = c.Text(h.Text), remedy
	return h
}

// CheckPlan checks the messages of a plan that was built from in.
func CheckPlan(in plan.Input, p *plan.Plan) {
	c := ForNow(in)
	c.ignoresOutages = len(p.Steps) > 0
	for i, u := range p.Unmet {
		p.Unmet[i].Reason, p.Unmet[i].Remedy = c.Text(u.Reason), c.Text(u.Remedy)
	}
	for i, t := range p.Troubles {
		p.Troubles[i].Text, p.Troubles[i].Remedy = c.Text(t.Text), c.Text(t.Remedy)
	}
	for i, f := range p.Applications {
		p.Applications[i].Text, p.Applications[i].Remedy = c.Text(f.Text), c.Text(f.Remedy)
	}
	for i, h := range p.Hazards {
		p.Hazards[i] = c.Hazard(h)
	}
}

func (c *Checker) refusal(r request) *plan.Unmet {
	c.mu.Lock()
	defer c.mu.Unlock()
	key := fmt.Sprintf("%q", r)
	u, isKnown := c.refusals[key]
	if !isKnown && len(c.refusals) < mostChecked {
		u = c.ask(r)
		c.refusals[key] = u
	}
	return u
}

// ask returns why the planner refuses a request, or nil. Whether the swarm itself can be restored depends on tests of
// the hosts that only its own plan makes, so an outage does not count for that request.
func (c *Checker) ask(r request) *plan.Unmet {
	data, hasData := c.dataOf(r)
	if c.ignoresOutages || r.restoresSwarm() {
		if !hasData || !c.isRuledOut(data) {
			return nil
		}
		if r.restoresSwarm() {
			data = r
		}
		return lists.Pointer(c.refusalsOf(data, c.in.State), isUnfit)
	}
	refusals := c.refusalsOf(r, c.in.State)
	if len(refusals) == 0 && hasData && slices.ContainsFunc(r.only, plan.IsObject) {
		refusals = c.refusalsOf(data, c.in.State)
	}
	return lists.Pointer(refusals, func(*plan.Unmet) bool { return true })
}

func isUnfit(u *plan.Unmet) bool { return u.Code == diag.DataUnfit || u.Code == diag.BackupUnfit }

// isRuledOut reports whether the planner refuses a restore of data before it looks at the swarm.
func (c *Checker) isRuledOut(data request) bool {
	withoutSwarm := *c.in.State
	withoutSwarm.Swarm = nil
	return slices.ContainsFunc(c.refusalsOf(data, &withoutSwarm), func(u plan.Unmet) bool { return isUnfit(&u) })
}

// dataOf returns a request for only the data that another one restores. The planner can judge objects only after it
// has decrypted their backup, but it finds the places of their data from the manifest.
func (c *Checker) dataOf(r request) (data request, hasData bool) {
	data = request{backup: r.backup, exclude: append(lists.Filter(r.exclude, isData), plan.PartSwarm), only: lists.Filter(r.only, isData)}
	for _, held := range c.manifest(r.backup).Data {
		isNamed := state.NamedBy(r.only, "application."+held.Application)
		isMissing := slices.Contains(r.only, plan.PartMissing) && !c.isDeployed(held.Application)
		isNeeded := held.Kind != state.DataImage && !held.Missing && !held.IsLeftBehind && !held.Unused && !held.Durability.IsDisposable()
		if held.Found && isNeeded && (isNamed || isMissing) {
			data.only = append(data.only, held.ID())
		}
	}
	return data, len(r.only) == 0 || len(data.only) > 0
}

func isData(part string) bool { return part != plan.PartSwarm && !plan.IsObject(part) }

// manifest returns a backup, or an empty one if no repository lists that ID.
func (c *Checker) manifest(id string) state.Backup {
	for _, r := range c.in.State.Repositories {
		if b := lists.Find(r.Backups, func(b state.Backup) bool { return b.ID == id && b.Problem == nil }); b.ID != "" {
			return b
		}
	}
	return state.Backup{}
}

// isDeployed is false only if the swarm answers and lacks an application.
func (c *Checker) isDeployed(application string) bool {
	return c.in.State.Swarm == nil || slices.Contains(c.deployed(), application)
}

// refusalsOf plans a request, and returns the goals of the restore that the plan does not reach.
func (c *Checker) refusalsOf(r request, st *state.State) []plan.Unmet {
	p, err := plan.Build(plan.Input{Config: withIdentities(c.in.Config), State: st, Now: c.in.Now,
		Restore: r.backup, Onto: r.onto, Only: r.only, Exclude: r.exclude, Files: r.files})
	if err != nil || len(p.Steps) > 0 || p.Opens != nil {
		return nil
	}
	return lists.Filter(p.Unmet, func(u plan.Unmet) bool {
		isOfRestore := u.About.Aspect == cluster.Anything || u.OfRestore()
		// This machine's programs and another run say nothing about the time and place at which the command is typed.
		isIncidental := slices.Contains([]string{diag.ResticMissing, diag.RunInProgress, diag.RecordUnusable}, u.Code)
		return isOfRestore && !isIncidental
	})
}

// withIdentities returns the configuration of a machine that can decrypt the backups. A schedule's copy can't.
func withIdentities(cfg *schema.Config) *schema.Config {
	copied := *cfg
	copied.Repositories = lists.Map(cfg.Repositories, func(r schema.Repository) schema.Repository {
		if r.Identity == "" && !r.Plaintext {
			r.Identity = "elsewhere"
		}
		return r
	})
	return &copied
}
