package schedule

import (
	"fmt"
	"slices"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/schema"
)

// scheduleWithCredentials returns the schedule that b declares, with the source of its storage credentials.
func (p *Planner) scheduleWithCredentials(b schema.Backup) *document.Schedule {
	s := p.scheduleOf(b)
	s.Credentials = p.credentialChanges(b)
	return &s
}

// credentialChanges decides where the storage credentials of the schedule of b come from. Installed ones are kept unless
// the request replaces them. The result is nil if the cluster has none that the shell's could displace.
func (p *Planner) credentialChanges(b schema.Backup) *document.Credentials {
	var c document.Credentials
	var installed []string
	holder := p.credentialHolder(b)
	if holder != nil {
		installed = holder.Credentials
	}
	var reliesOnShell bool
	replacesAll := p.In.ReplaceCredentials || holder == nil && p.uncheckedFormerNode(b) != ""
	for _, name := range credentialNames(b) {
		switch {
		case replacesAll:
			c.Replaced = append(c.Replaced, name)
		case slices.Contains(installed, name):
			c.Kept = append(c.Kept, name)
		case len(ofSameProvider(installed, name)) > 0: // a further variable can override the installed ones
			c.Replaced = append(c.Replaced, name)
		case !p.isProviderInUse(b, name):
		case p.isShellKeyInstalled(b, name):
			reliesOnShell = true
		default:
			c.Replaced = append(c.Replaced, name)
		}
	}
	if len(c.Kept) > 0 && (holder.node != b.Schedule.On || holder.Backup != b.Name) {
		c.From = holder.node
		if holder.Backup != b.Name {
			c.FromBackup = holder.Backup
		}
	}
	if len(c.Replaced) > 0 || reliesOnShell {
		c.Checksum = p.In.Here.CredentialChecksums[b.Name]
	} else if len(c.Kept) == 0 {
		return nil
	}
	return &c
}

// addCredentialHazard asks for the approval of a step that installs credentials in place of others.
func (p *Planner) addCredentialHazard(b schema.Backup, step int, replaced []string) {
	outcome := "They replace its current credentials once they have passed a test on that host"
	switch former := p.uncheckedFormerNode(b); {
	case p.credentialHolder(b) != nil:
	case former != "":
		outcome = "The credentials that were in use are on " + former + ", which can't be checked"
	default:
		outcome = "No installed schedule is known to have these values"
	}
	p.AddHazard(diag.CredentialsReplaced, step, b.Schedule.On,
		"The schedule of backup %q on %s gets the values of %s from this shell. %s",
		b.Name, b.Schedule.On, words.List(replaced), outcome)
}

// keptDifferentCredentials returns the credentials that the schedule of b keeps although this shell has other values.
func (p *Planner) keptDifferentCredentials(b schema.Backup) []string {
	holder := p.credentialHolder(b)
	if holder == nil {
		return nil
	}
	return lists.Filter(credentialNames(b), func(name string) bool { return slices.Contains(holder.OtherCredentials, name) })
}

// NoteKeptCredentials names the schedules that keep other storage credentials than this shell has. Otherwise somebody who
// rotates a key would take the apply for its installation. The plans that follow another in one apply do not repeat it.
func (p *Planner) NoteKeptCredentials() {
	if p.In.First || len(p.In.Schedules) > 0 {
		return
	}
	for _, b := range cluster.SortedBackups(p.Cluster.Declared) {
		replaces := func(s document.Step) bool {
			return s.Kind == document.PutSchedule && s.Schedule.Backup == b.Name && p.In.ReplaceCredentials
		}
		if b.Schedule == nil || slices.ContainsFunc(p.Plan.Steps, replaces) {
			continue
		}
		if names := p.keptDifferentCredentials(b); len(names) > 0 {
			p.AddHazard(diag.CredentialsKept, 0, b.Schedule.On,
				"The schedule of backup %q keeps its own %s. This shell has other values", b.Name, words.List(names))
		}
	}
}

// reportOtherStorage adds an unmet goal if a schedule keeps a variable that leads it to another storage than this shell.
func (p *Planner) reportOtherStorage(goal cluster.Goal, b schema.Backup, want document.Schedule) {
	holder := p.credentialHolder(b)
	if holder == nil || p.In.ReplaceCredentials {
		return
	}
	// If the files are unchanged, only env() can have changed the repository's URL.
	hasOtherURL := holder.Declared == want.Declared && p.foreignSchedule(holder.HostSchedule) != ""
	names := lists.Filter(p.keptDifferentCredentials(b), func(name string) bool {
		return state.SelectsStorage(name) || hasOtherURL && slices.Contains(p.Cluster.Declared.Outside.Environment, name)
	})
	if len(names) > 0 {
		p.AddUnmetGoal(cluster.Unmet{Code: diag.ScheduleUnplaced, About: goal, Node: b.Schedule.On, Fails: true,
			Reason: fmt.Sprintf("The schedule has another %s than this shell, so it stores its backups elsewhere.",
				words.List(names)),
			Remedy: "If the schedule is right, correct this shell. If the storage has changed, set the key that is " +
				"meant for the server, then run: " + state.ReplaceCredentialsCommand})
	}
}

// reportPostponedReplacement adds an unmet goal if the request replaces credentials, and the plan changes no schedule.
func (p *Planner) reportPostponedReplacement() {
	if p.In.ReplaceCredentials {
		p.AddUnmetGoal(cluster.Unmet{Code: diag.ScheduleWaits, Fails: true,
			About:  cluster.Goal{Value: "replace the storage credentials of the schedules"},
			Reason: "This plan recovers the swarm or restores data, and keeps the credentials that are installed.",
			Remedy: "Once it is applied: " + state.ReplaceCredentialsCommand})
	}
}

// reportUnsetReplacements adds an unmet goal, and returns true, if this machine lacks a credential that is to be replaced.
func (p *Planner) reportUnsetReplacements(goal cluster.Goal, n *cluster.Node, replaced []string) bool {
	unset := lists.Filter(replaced, func(name string) bool { return slices.Contains(p.In.Here.Unset, name) })
	if len(unset) > 0 {
		p.AddUnmetGoal(cluster.Unmet{Code: diag.ScheduleUnplaced, About: goal, Node: n.Declared.Name, Fails: true,
			Reason: fmt.Sprintf("%s %s not set on this machine.", words.List(unset), words.Plural(len(unset), "is", "are")),
			Remedy: fmt.Sprintf("Set %s in the environment, then plan again.", words.List(unset))})
	}
	return len(unset) > 0
}

// describeKeptCredentials returns a sentence, with a space before it, on the credentials that a step keeps, or "".
func describeKeptCredentials(c document.Credentials) string {
	switch {
	case len(c.Kept) == 0:
		return ""
	case c.FromBackup != "":
		return fmt.Sprintf(" Copies the installed values of %s from the schedule of backup %q on %s.",
			words.List(c.Kept), c.FromBackup, c.From)
	case c.From != "":
		return fmt.Sprintf(" Copies the installed values of %s from %s.", words.List(c.Kept), c.From)
	}
	return fmt.Sprintf(" Keeps the installed values of %s.", words.List(c.Kept))
}
