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
// the request replaces them. The result is nil if none are installed.
func (p *Planner) credentialChanges(b schema.Backup) *document.Credentials {
	var c document.Credentials
	var installed []string
	if holder := p.credentialHolder(b); holder != nil {
		installed = p.installedCredentials(holder, b)
		if holder.Declared.Name != b.Schedule.On {
			c.From = holder.Declared.Name
		}
	}
	replacesAll := p.In.ReplaceCredentials || installed == nil && p.uncheckedFormerNode(b) != ""
	for _, name := range lists.Filter(b.Schedule.Environment, state.IsCredential) {
		isOfSameProvider := func(other string) bool {
			return state.CredentialProvider(other) == state.CredentialProvider(name)
		}
		switch {
		case replacesAll:
			c.Replaced = append(c.Replaced, name)
		case slices.Contains(installed, name):
			c.Kept = append(c.Kept, name)
		case slices.ContainsFunc(installed, isOfSameProvider): // a further variable can override the installed ones
			c.Replaced = append(c.Replaced, name)
		}
	}
	if len(c.Kept) == 0 {
		c.From = ""
	}
	if len(c.Replaced) > 0 {
		c.Checksum = p.In.Here.CredentialChecksums[b.Name]
	} else if len(c.Kept) == 0 {
		return nil
	}
	return &c
}

func (p *Planner) installedCredentials(n *cluster.Node, b schema.Backup) []string {
	return n.Host.InstalledCredentials(p.Cluster.Declared.Cluster.Name, b.Name)
}

// credentialHolder returns the node that has the storage credentials of the schedule of b: the schedule's declared
// node, or else the one that the schedule moves from. It returns nil if no node is known to have any.
func (p *Planner) credentialHolder(b schema.Backup) *cluster.Node {
	holds := func(n *cluster.Node) bool {
		return isReachableAndIdentified(n) && len(p.installedCredentials(n, b)) > 0
	}
	if n := p.Cluster.Membership.Node(b.Schedule.On); holds(n) {
		return n
	}
	return lists.Find(p.Cluster.Membership.Nodes, holds)
}

// uncheckedFormerNode returns the node that the schedule of b moves from, if that node can't be checked for credentials.
// The schedule that follows a recovery has none, because the recovery's plan has announced it.
func (p *Planner) uncheckedFormerNode(b schema.Backup) string {
	on := p.Cluster.Membership.Node(b.Schedule.On)
	if len(p.In.Schedules) > 0 || on.Host.Schedule(p.Cluster.Declared.Cluster.Name, b.Name) != nil {
		return ""
	}
	var newest state.Backup
	for _, r := range p.Cluster.Observed.Repositories {
		for _, made := range r.Backups {
			if made.Backup == b.Name && made.ScheduledOn != "" && made.TakenAt.After(newest.TakenAt) {
				newest = made
			}
		}
	}
	if former := p.Cluster.Membership.Node(newest.ScheduledOn); former != nil && !isReachableAndIdentified(former) {
		return newest.ScheduledOn
	}
	return ""
}

// outlivesMove reports whether the schedule on node n is removed only once its declared node has it, because that node
// still needs its credentials, or a test of the new ones.
func (p *Planner) outlivesMove(n *cluster.Node, backup string) bool {
	b := p.Cluster.Declared.Backup(backup)
	return b != nil && b.Schedule != nil && b.Schedule.On != n.Declared.Name && p.credentialHolder(*b) == n
}

// addCredentialHazard asks for the approval of a step that installs credentials in place of others.
func (p *Planner) addCredentialHazard(b schema.Backup, step int, replaced []string) {
	outcome := "They replace its current credentials once they have passed a test on that host"
	if former := p.uncheckedFormerNode(b); former != "" && p.credentialHolder(b) == nil {
		outcome = "Its current credentials are on " + former + ", which can't be checked"
	}
	p.AddHazard(diag.CredentialsReplaced, step, b.Schedule.On,
		"The schedule of backup %q on %s gets the values of %s from this shell. %s",
		b.Name, b.Schedule.On, words.List(replaced), outcome)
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
	case c.From != "":
		return fmt.Sprintf(" Copies the installed values of %s from %s.", words.List(c.Kept), c.From)
	}
	return fmt.Sprintf(" Keeps the installed values of %s.", words.List(c.Kept))
}
