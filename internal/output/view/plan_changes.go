package view

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/base/egress"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/output/layout"
	"github.com/requeen/requeen/plan/document"
)

func changeOf(action layout.DiffSymbol, subject, note string, attributes ...layout.Attribute) layout.Change {
	return layout.Change{Action: action, Subject: subject, Note: note, Attributes: attributes}
}

func attribute(name, value string) layout.Attribute { return layout.Attribute{Name: name, New: value} }

// kindWithQuotedName returns a kind with a quoted name, such as `node "w1"`.
func kindWithQuotedName(kind, name string) string { return kind + " " + strconv.Quote(name) }

// diffSections returns the plan's diff. Restored items get a section for each backup that they come from.
func (v planView) diffSections() layout.Document {
	diff := slices.Concat(protectionDiff(v.Plan, false), v.swarmChanges(), v.nodeChanges())
	for _, step := range v.Steps {
		diff = append(diff, stepChanges(step)...)
	}
	less := layout.Section{
		Title: "Less protection", Tone: layout.Danger, Blocks: []layout.Block{protectionDiff(v.Plan, true)},
	}
	return append(layout.Document{less, titled("Changes", diff, v.scheduleLoginChanges())}, v.restoreSections()...)
}

// swarmChanges returns the diff entries for the swarm as a whole: its creation, its recovery or a move.
func (v planView) swarmChanges() (diff layout.Diff) {
	swarm := kindWithQuotedName("swarm", v.Cluster)
	switch r := v.Recovery; {
	case v.Creates():
		diff = append(diff, changeOf(layout.Add, swarm, "created on "+v.Steps[0].Node))
	case r == nil:
	case r.Rung == document.RungForce:
		note := fmt.Sprintf("rebuilt from the state of %s (%s)", r.Node, r.Address)
		diff = append(diff, changeOf(layout.Update, swarm, note))
	case r.Rung == document.RungRestore:
		note := fmt.Sprintf("restored on %s (%s) from backup %s in repository %q", r.Node, r.Address, r.Backup, r.Repository)
		diff = append(diff, changeOf(layout.Update, swarm, note))
	}
	for _, name := range v.RemovedServices {
		diff = append(diff, changeOf(layout.Remove, kindWithQuotedName("service", name), "unless the restored swarm has it"))
	}
	if m := v.Move; m.IsCutOver() {
		moving := lists.Filter(v.Applications, func(f document.Forecast) bool { return f.Outcome == document.Moves })
		subject := words.Few(lists.Map(moving, func(f document.Forecast) string { return f.Name }), defaultMaxTableRows)
		diff = append(diff, changeOf(layout.Update, cmp.Or(subject, "applications"), "",
			layout.Attribute{Name: "node", Old: words.List(m.From), New: words.List(m.To)}))
		for _, c := range m.SetAside {
			diff = append(diff, changeOf(layout.Remove, c.Source+" on "+c.Node, "is set aside, not deleted"))
		}
	}
	return diff
}

// stepChanges returns the diff entries of a step, except those for nodes, SSH keys and restored items.
func stepChanges(step document.Step) (diff layout.Diff) {
	add := func(action layout.DiffSymbol, subject, note string, attributes ...layout.Attribute) {
		diff = append(diff, changeOf(action, subject, note, attributes...))
	}
	switch {
	case step.Kind == document.Verify:
		note := fmt.Sprintf("in repository %q", step.Repository)
		if step.IsForUndo() {
			note += ", of what is replaced, for the undo"
		} else if len(step.Only) > 0 {
			note += ", only of " + words.List(step.Only)
		}
		add(layout.Add, kindWithQuotedName("backup", step.Backup), note)
	case step.Copy != nil:
		add(layout.Add, "backup "+cmp.Or(step.Copy.ID, strconv.Quote(step.Backup)),
			fmt.Sprintf("in repository %q, copied from %q", step.Repository, step.Copy.From))
	case step.Prune != nil:
		return deletedBackups(step)
	case step.Kind == document.CreateSlot && step.WAL != nil:
		add(layout.Add, "replication slot of "+step.WAL.Database, "on "+step.Node)
	case step.Kind == document.DropSlot && step.WAL != nil:
		add(layout.Remove, "replication slot of "+step.WAL.Database, "on "+step.Node)
	case step.Kind == document.Seal:
		add(layout.Update, "seal of "+step.Node, "its containers may connect to "+egress.Describe(step.Allowed))
	case step.Kind == document.PruneWAL && step.WAL != nil:
		add(layout.Remove, "expired WAL of "+step.WAL.Database, fmt.Sprintf("in repository %q", step.Repository))
	case step.Settings != nil:
		old := step.OldSettings
		if old == nil { // The plan of an earlier release has no old values, so only the new ones are shown.
			old = &document.SwarmChange{}
		}
		add(layout.Update, "swarm settings", "", settingAttributes(old, step.Settings)...)
	case step.Kind == document.PutSchedule && step.Schedule != nil:
		add(layout.Add, kindWithQuotedName("schedule", step.Schedule.Backup), "installed or updated on "+step.Node,
			scheduleAttributes(step.Schedule)...)
	case step.Kind == document.TakeSchedule && step.Schedule != nil:
		add(layout.Remove, kindWithQuotedName("schedule", step.Schedule.Backup), "removed from "+step.Node)
	case step.Schedule != nil && step.Schedule.Access != nil && step.Schedule.Access.Server != "":
		login := step.Schedule.Access
		add(layout.Remove, "sftp login",
			fmt.Sprintf("for schedule %q of %s, as %s on %s", step.Schedule.Backup, step.Node, login.User, login.Server))
	case step.Adapt != nil:
		for _, name := range step.Adapt.Stopped {
			add(layout.Update, kindWithQuotedName("service", name), "stays stopped")
		}
		for _, c := range step.Adapt.Connections {
			add(layout.Update, c.Attachment.Name, "is connected to the network "+c.Attachment.Network)
		}
	}
	for _, c := range step.Containers {
		if step.Kind == document.StopContainers && !c.Start {
			add(layout.Update, kindWithQuotedName("container", c.Name), "stays stopped on "+step.Node)
		}
	}
	for _, node := range slices.Sorted(maps.Keys(step.SetAside)) {
		add(layout.Remove, step.SetAside[node]+" on "+node, "is damaged, and is set aside")
	}
	return diff
}

func scheduleAttributes(s *document.Schedule) []layout.Attribute {
	when := attribute("every", words.RoundSpan(time.Duration(s.EverySeconds)*time.Second))
	if s.At != "" {
		when = attribute("at", s.At+" ("+cmp.Or(s.TimeZone, "the host's time")+")")
	}
	attributes := []layout.Attribute{when}
	if s.WALEverySeconds > 0 {
		attributes = append(attributes, attribute("stores WAL every", words.RoundSpan(time.Duration(s.WALEverySeconds)*time.Second)))
	}
	if c := s.CredentialChanges(); len(c.Kept) > 0 {
		attributes = append(attributes, attribute("credentials that it keeps", strings.Join(c.Kept, ", ")))
		if c.FromBackup != "" {
			attributes = append(attributes, attribute("copied from the schedule", `"`+c.FromBackup+`"`))
		}
	}
	values := s.ValuesFromShell()
	if s.SignKey {
		values = append(values, "sign_key")
	}
	if len(values) == 0 {
		return attributes
	}
	return append(attributes, attribute("values copied to the host", strings.Join(values, ", ")))
}

// scheduleLoginChanges returns the diff entries for the SSH logins that schedules get or lose.
func (v planView) scheduleLoginChanges() (diff layout.Diff) {
	steps := lists.Filter(v.Steps, func(s document.Step) bool {
		return s.Schedule != nil && s.Schedule.Access != nil && s.Schedule.Access.On != s.Node &&
			s.Schedule.Access.Server == ""
	})
	for _, group := range words.GroupBy(steps, func(s document.Step) string {
		return fmt.Sprintln(s.Kind, s.Schedule.Backup, s.Schedule.Access.On, s.Schedule.Access.User)
	}) {
		s, action := group[0].Schedule, layout.Remove
		note := fmt.Sprintf("for schedule %q on %s", s.Backup, words.List(lists.Map(group, stepTargetName)))
		if group[0].Kind == document.Authorize {
			action = layout.Add
			note = fmt.Sprintf("%s, as %s, only from %s (%s)", note, s.Access.User, s.Access.On, s.Access.From)
		}
		diff = append(diff, changeOf(action, "ssh login", note))
	}
	return diff
}

func settingAttributes(old, next *document.SwarmChange) []layout.Attribute {
	return slices.Concat(
		changedSettingAttribute("autolock", old.Autolock, next.Autolock),
		changedSettingAttribute("task_history_limit", old.TaskHistoryLimit, next.TaskHistoryLimit),
		changedSettingAttribute("cert_expiry", old.CertExpiry, next.CertExpiry),
		changedSettingAttribute("snapshot_interval", old.SnapshotInterval, next.SnapshotInterval),
		changedSettingAttribute("log_entries_for_slow_followers", old.LogEntriesForSlowFollowers,
			next.LogEntriesForSlowFollowers),
		changedSettingAttribute("heartbeat_tick", old.HeartbeatTick, next.HeartbeatTick),
		changedSettingAttribute("election_tick", old.ElectionTick, next.ElectionTick),
		changedSettingAttribute("dispatcher_heartbeat", old.DispatcherHeartbeat, next.DispatcherHeartbeat))
}

// changedSettingAttribute returns the diff attribute of a swarm setting, or nil if next is nil. old is nil in the plan
// of an earlier release.
func changedSettingAttribute[T bool | int | uint64 | ~int64](name string, old, next *T) []layout.Attribute {
	if next == nil {
		return nil
	}
	format := func(value T) string { return strings.Replace(fmt.Sprint(value), "h0m0s", "h", 1) }
	a := attribute(name, format(*next))
	if old != nil {
		a.Old = format(*old)
	}
	return []layout.Attribute{a}
}
