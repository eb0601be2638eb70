package restore

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/words"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/plan/internal/data"
	"github.com/requeen/requeen/schema"
)

// rollback takes applications back to a backup. All their services and containers are stopped from before the first
// image or source is replaced until the specs are back, so that no release runs on the data of another.
type rollback struct {
	*objectsBack
	only, exclude []string // as they were typed
	names         []string // of the applications
	added         []string // the services that they have got since
	divided       []string // the IDs of the directories of which only their own paths go back
	// continued is the interrupted rollback whose place this one takes, nil for none.
	continued *state.RollbackRecord
}

// rollBack plans -only=application.NAME.
func (p *Planner) rollBack(goal cluster.Goal, through *cluster.Node) {
	parts, u := p.partsToUse(goal)
	if u != nil {
		p.unmet(*u)
		return
	}
	from := p.candidateOf(parts)
	b := &rollback{only: p.in.Only, exclude: p.in.Exclude,
		objectsBack: &objectsBack{Planner: p, parts: parts, from: from, to: p.data.LiveTarget(from.Backup), goal: goal, through: through, withData: true}}
	if u := b.unknownApplications(); u != nil {
		p.unmet(*u)
		return
	}
	b.names = b.limitToHeld()
	b.added = b.addedServices(p.wantsApplication)
	if u := b.divideDirectories(); u != nil {
		p.unmet(*u)
		return
	}
	b.expandApplications()
	b.choose()
	r, u := b.chooseData()
	if u != nil {
		p.unmet(*u)
		return
	}
	r.Why = "Rolls " + words.Some(b.names) + " back"
	b.reloadImages(&r)
	b.takeOver(&r)
	b.refuseShared(r)
	b.refuseLacking()
	b.refuseDangling()
	if b.refused {
		return
	}
	b.compareAsked(r, b.asked)
	if len(b.made)+len(b.updated)+len(b.added)+len(b.addedContainers())+len(b.connections)+len(r.InPlaceOf) == 0 && !r.Brings() {
		b.changeNothing(r)
		return
	}
	b.warnOfKept(r)
	b.warnOfDependencies(r)
	b.warnOfPanels(r)
	b.describe(r)
	b.planSteps(r)
}

// reloadImages adds the images whose tags are right already, while tasks still run others.
func (b *rollback) reloadImages(r *data.Restore) {
	for _, held := range b.from.Backup.Data {
		if held.Image == nil || !b.wantsPart(held.ID()) {
			continue
		}
		isLoaded := slices.ContainsFunc(r.Images, func(l data.ImageLoad) bool { return l.Held.Image.Reference == held.Image.Reference })
		isPinned := slices.ContainsFunc(b.plan.Images, func(o document.ServiceImage) bool { return o.Reference == held.Image.Reference && o.Pin != "" })
		if nodes := b.nodesOnOtherImage(held.Image.Reference, b.wantsApplication); len(nodes) > 0 && !isLoaded && !isPinned {
			r.Images = append(r.Images, data.ImageLoad{Held: held, Nodes: nodes})
		}
	}
}

// takeOver ends an interrupted rollback of the applications with this one. Any other restore of them has to end first.
func (b *rollback) takeOver(r *data.Restore) {
	isOwn := func(user string) bool { return b.wantsApplication(b.cluster.ApplicationOf(user)) }
	for _, pending := range b.cluster.PendingRestores() {
		users := slices.Concat(pending.Waiting, pending.Again)
		for _, id := range pending.Stopped {
			name, _ := state.SplitContainerID(id)
			users = append(users, name)
		}
		isTaken, hasOwn := slices.Contains(r.InPlaceOf, pending.ID) || r.TakesOver[pending.ID] != nil, slices.ContainsFunc(users, isOwn)
		switch isOnlyOwn := lists.Count(users, isOwn) == len(users); {
		case !isTaken && !hasOwn:
		case pending.Rollback != nil && (isOnlyOwn || slices.Equal(pending.Rollback.Parts, partFlags(b.only, b.exclude))):
			r.InPlaceOf, r.Withheld, b.continued = lists.AppendNew(r.InPlaceOf, pending.ID), lists.AppendNew(r.Withheld, pending.Waiting...), pending.Rollback
		case pending.Rollback != nil || !isTaken:
			b.refuseRollback(diag.RollbackUnfinished, "Finish that first: requeen apply", "An interrupted restore from backup %s keeps %s stopped", pending.Backup, words.Some(users))
		}
	}
}

func (b *rollback) refuseRollback(code, remedy, format string, args ...any) {
	b.refused = true
	b.unmet(cluster.Unmet{Code: code, About: b.goal, Reason: words.Sentence(fmt.Sprintf(format, args...)), Remedy: remedy})
}

// describe says in the plan what is rolled back, and which backup is made first.
func (b *rollback) describe(r data.Restore) {
	d := &document.Rollback{ID: r.ID, Backup: b.parts.Backup, Applications: b.names, Parts: partFlags(b.only, b.exclude)}
	b.plan.Rollback = d
	live := lists.Map(lists.Filter(b.parts.Live, isService), ownerOf)
	for _, c := range b.liveContainers() {
		live = append(live, c.Application())
	}
	var undone []string
	for _, name := range b.names {
		if slices.Contains(live, name) {
			undone = append(undone, ApplicationPrefix+name)
		}
	}
	if len(undone) > 0 {
		d.UndoParts = partFlags(slices.Concat(undone, slices.DeleteFunc(slices.Clone(b.only), isApplication)), b.exclude)
	}
	block := cmp.Or(b.cluster.Declared.Backup(b.from.Backup.Backup), lists.Pointer(b.cluster.Declared.Backups, func(o *schema.Backup) bool { return o.Applications != nil }))
	why := ""
	switch {
	case b.continued != nil: // its backup was made before anything was replaced
		d.ID = b.continued.ID
	case b.in.SkipBackup:
		why = "you gave -skip-backup"
	case len(undone) == 0:
		why = "no service or container of " + words.Some(b.names) + " is left"
	case block == nil:
		why = "no backup block takes the applications"
	default:
		d.BackupBlock = block.Name
		if namesData := slices.ContainsFunc(b.only, func(part string) bool { return !isApplication(part) }); block.Applications != nil && !namesData {
			d.BackupOnly = undone
		}
	}
	if replacesData := slices.ContainsFunc(r.List, func(d data.Restored) bool { return !d.Fills }); replacesData && d.BackupBlock != "" {
		b.plan.Hazards = append(b.plan.Hazards, document.Hazard{Code: diag.LeftAsItIs,
			Text:   "A backup for the undo comes first. Later writes are only in the data that are moved aside.",
			Remedy: "To avoid them, keep the clients away."})
	}
	if why != "" {
		b.plan.Hazards = append(b.plan.Hazards, document.Hazard{Code: diag.LeftAsItIs, Text: "No backup is made first, so no command undoes this rollback: " + why + ".",
			Remedy: "Data that are replaced are still moved aside. To list them afterwards: requeen status -all"})
	}
}

// planSteps completes the request, and plans it.
func (b *rollback) planSteps(r data.Restore) {
	if r.Brings() || len(r.InPlaceOf) > 0 {
		r.Withheld, r.Stopped = append(r.Withheld, b.runningServices()...), b.runningContainers()
	}
	// Else a task of the current release could pass for the old one, or the swarm could return to it.
	updated := lists.Filter(b.runningServices(), func(name string) bool {
		return slices.ContainsFunc(b.updated, func(o objectMade) bool { return o.Name == name })
	})
	r.Withheld, r.Purpose = append(r.Withheld, updated...), data.Rollback
	r.Objects = b.definitions(r, b.heldServices(func(state.Spec) bool { return true }))
	r.Objects.Rest.Steps = append(b.stopAdded(r), r.Objects.Rest.Steps...)
	r.Objects.StayStopped = lists.Map(b.addedContainers(), liveContainer.id)
	r.Wait.Services = b.heldServices(func(s state.Spec) bool { return applicationOf(s).Ran() })
	b.connect(&r)
	b.data.RestoreSteps(r)
	b.warnOfObjects()
}

// heldServices returns the names of the backup's services that are asked for, and of which something is true.
func (b *rollback) heldServices(is func(state.Spec) bool) (names []string) {
	for _, s := range b.asked {
		if isService(s) && is(s) {
			names = append(names, s.Name)
		}
	}
	return names
}

// runningServices returns the services that wait while images and data are replaced. One that had finished in the
// backup too would run again for it.
func (b *rollback) runningServices() (names []string) {
	for _, a := range b.cluster.Observed.Swarm.Applications {
		held := find(b.asked, "service."+a.Name)
		isOwn := held != nil || b.wantsApplication(cmp.Or(a.Stack, a.Name))
		staysFinished := a.Finished && (held == nil || !applicationOf(*held).Ran())
		if isOwn && !a.IsJob() && !staysFinished {
			names = append(names, a.Name)
		}
	}
	return names
}

// isUp reports whether a container runs, or an interrupted restore is to start it again.
func (b *rollback) isUp(c liveContainer) bool {
	return c.Running || c.Restarting || slices.ContainsFunc(b.cluster.PendingRestores(), func(r *cluster.PendingRestore) bool { return slices.Contains(r.Stopped, c.id()) })
}

// runningContainers returns the IDs of the applications' containers that are up.
func (b *rollback) runningContainers() (ids []string) {
	for _, c := range b.liveContainers() {
		if b.wantsApplication(c.Application()) && b.isUp(c) {
			ids = append(ids, c.id())
		}
	}
	return ids
}

// addedContainers returns the applications' containers that are up, and did not run when the backup was made.
func (b *rollback) addedContainers() []liveContainer {
	return lists.Filter(b.liveContainers(), func(c liveContainer) bool {
		ran := slices.ContainsFunc(b.from.Backup.Containers, func(held state.BackupContainer) bool {
			return held.Running && held.Name == c.Name && b.cluster.Successor(held.Node, held.NodeID) == c.node
		})
		isKept := c.Excluded || state.NamedBy(b.in.Exclude, c.id()) || !b.takesContainer(c)
		return b.wantsApplication(c.Application()) && b.isUp(c) && !ran && !isKept
	})
}

// takesContainer reports whether the backup would hold a container, had that been there.
func (b *rollback) takesContainer(c liveContainer) bool {
	block := b.cluster.Declared.Backup(b.from.Backup.Backup)
	if isStoppedByRestore := !c.Running && !c.Restarting; block == nil || isStoppedByRestore {
		return true
	}
	return slices.ContainsFunc(b.cluster.ContainersOf(*block), func(o state.BackupContainer) bool { return o.ID() == c.id() })
}

// stopAdded returns the steps that keep added services and containers stopped. Until then a rollback that is given up
// starts them again.
func (b *rollback) stopAdded(r data.Restore) (steps []data.Definition) {
	for _, list := range words.Alike(b.addedContainers(), func(c liveContainer) string { return c.node.Declared.Name }) {
		names := lists.Map(list, func(c liveContainer) string { return c.Name })
		b.plan.Hazards = append(b.plan.Hazards, document.Hazard{Code: diag.LeftAsItIs, Text: "A reboot starts " + words.List(names) + " again if the restart policy is always.",
			Remedy: "To prevent that, on " + list[0].node.Declared.Name}.AsTask(document.TaskOptional, "docker update --restart=unless-stopped "+strings.Join(names, " ")))
		steps = append(steps, data.Definition{Node: list[0].node, Step: document.Step{Kind: document.StopContainers, Risk: document.Interrupts, TimeoutSeconds: seconds(createTimeout),
			DataRestore: &document.DataRestore{ID: r.ID, Backup: b.parts.Backup}, Containers: lists.Map(names, func(name string) document.ContainerWork { return document.ContainerWork{Name: name} }),
			Reason: "Leaves " + words.List(names) + " stopped, which did not run when the backup was made. Nothing is removed."}})
	}
	if len(b.added) > 0 {
		steps = append(steps, stopServices(r, b.added, words.Plural(len(b.added), "was", "were")+" added since the backup"))
	}
	return steps
}

// stopServices returns the step after which services have no tasks for good. why follows "which".
func stopServices(r data.Restore, names []string, why string) data.Definition {
	return data.Definition{Node: r.Through, Step: document.Step{Kind: document.Adapt, Risk: document.Interrupts, TimeoutSeconds: seconds(data.ReleaseTimeout),
		DataRestore: &document.DataRestore{ID: r.ID, Backup: r.From.Backup.ID, Services: names}, Adapt: &document.Adaptation{Stopped: names},
		Reason: "Stops " + words.List(names) + ", which " + why + ". Nothing is removed."}}
}

// RollbackSummary names the applications that are rolled back.
func (p *Planner) RollbackSummary() string {
	r := p.plan.Rollback
	if r.BackupBlock == "" {
		return fmt.Sprintf("roll %s back to backup %s", words.Some(r.Applications), r.Backup)
	}
	return fmt.Sprintf("back up %s, then roll %s back to backup %s", words.Some(r.Applications), words.Plural(len(r.Applications), "it", "them"), r.Backup)
}
