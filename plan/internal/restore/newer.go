package restore

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/cmdline"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/cluster/lineage"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/plan/internal/data"
	"github.com/requeen/requeen/plan/internal/latest"
	"github.com/requeen/requeen/plan/internal/selection"
)

// A recovery restores the swarm from a backup of all applications. If a newer partial backup holds an application, that
// application's sources, images, containers and specs come from the newer backup instead.

// newerPartialBackup is a partial backup that is newer than the recovery's backup, with the applications that are
// restored from it.
type newerPartialBackup struct {
	*lineage.Candidate
	applications []string
}

// includesService reports whether a service belongs to one of the applications that are restored from this backup.
func (n newerPartialBackup) includesService(a state.Application) bool {
	return slices.Contains(n.applications, cmp.Or(a.Stack, a.Name))
}

// WithNewerPartialBackups returns base, a backup of the whole swarm, with each application replaced by its version in
// the newest good partial backup. No newer backup is used if the user has named base by its ID.
func (p *Planner) WithNewerPartialBackups(base *lineage.Candidate) *lineage.Candidate {
	var services []state.Application // They are unknown until the backup is decrypted.
	if store := base.Backup.Opening.Content(); store != nil {
		services = store.Applications
	}
	obstacle := func(n newerPartialBackup) string {
		c := p.mergeNewerBackups(base, []newerPartialBackup{n}, services)
		isFromNewer := func(id string) bool {
			return c.Backup.Source(id).Earlier == n.Backup.ID && p.places.RestoredWithSwarmFilter(c)(id)
		}
		if _, u := p.places.ResolveSourcesIgnoringSpace(c, isFromNewer); u != nil {
			return u.Reason
		}
		_, why := p.diffNewerSpecs(n, c)
		return why
	}
	p.chooseNewerPartialBackups(base, services, obstacle)
	p.keepEarlierRollbacks(base, services, obstacle)
	return p.withImagesMatchingDatabaseFiles(p.withChosenNewerBackups(base, services))
}

// withChosenNewerBackups returns base merged with p.newerBackups, with the best copy of each source that they replace.
func (p *Planner) withChosenNewerBackups(base *lineage.Candidate, services []state.Application) *lineage.Candidate {
	if len(p.newerBackups) == 0 {
		return base
	}
	return p.finder.FillGapsFromOtherBackups(p.mergeNewerBackups(base, p.newerBackups, services), true)
}

// chooseNewerPartialBackups finds the newest good partial backup of each application, and stores the result in
// p.newerBackups. obstacle returns the reason why an application can't be restored from a backup, or "" if it can.
func (p *Planner) chooseNewerPartialBackups(
	base *lineage.Candidate, services []state.Application, obstacle func(newerPartialBackup) string,
) {
	if !p.finder.ChoosesBackupAutomatically() {
		return
	}
	var searched, chosen []string
	failures := map[string]int{}
	for _, c := range p.finder.AllBackups() {
		b := c.Backup
		isNewer := b.Epoch == base.Backup.Epoch && b.TakenAt.After(base.Backup.TakenAt) && p.finder.IsBeforeTimeLimit(b)
		if !b.IsPartial() || !isNewer || slices.Contains(searched, b.ID) {
			continue
		}
		searched = append(searched, b.ID)
		n := newerPartialBackup{Candidate: p.finder.UsableCopy(&c)}
		for _, name := range p.selectedApplicationsIn(n.Backup, services) {
			if slices.Contains(chosen, name) {
				continue
			}
			why := cmp.Or(p.finder.DecryptionProblem(n.Candidate),
				p.whyApplicationBackupIsWorse(name, n.Backup, base.Backup, services))
			if why == "" {
				why = obstacle(newerPartialBackup{n.Candidate, []string{name}})
			}
			if why == "" {
				n.applications = append(n.applications, name)
				chosen = append(chosen, name)
				continue
			}
			failures[name]++
			if failures[name] == 1 {
				p.Plan.Hazards = append(p.Plan.Hazards, document.Hazard{
					Code: diag.OlderHoldsData,
					Text: fmt.Sprintf("%s is not restored from its newest backup, %s (%s old). %s", name,
						n.Backup.ID, words.Span(p.In.Now.Sub(n.Backup.TakenAt)), why),
					Remedy: fmt.Sprintf("Protect that backup from pruning: requeen backup pin %s. "+
						"To use it after this plan: %s",
						n.Backup.ID, p.Offer(cmdline.ApplyRestore(n.Backup.ID, selection.ApplicationPrefix+name))),
				})
			}
		}
		if len(n.applications) > 0 {
			p.newerBackups = append(p.newerBackups, n)
		}
	}
}

// applicationsUsingSource returns the applications in a backup that use one of its sources. A manifest names the users
// only of an automatically found source, so the users of other sources are looked up in services.
func (p *sharedPlannerState) applicationsUsingSource(
	b *state.Backup, held state.BackupData, services []state.Application,
) []string {
	names := append([]string{held.Application}, held.OtherApplications...)
	place, _ := p.Cluster.Locator.CurrentLocationOf(b, held)
	for i := range services {
		if a := &services[i]; (!held.Found || held.Image != nil) && usesSource(a, held, place) {
			names = append(names, cmp.Or(a.Stack, a.Name))
		}
	}
	return lists.Filter(names, func(name string) bool { return name != "" && state.IncludesApplication(b.Only, name) })
}

// selectedApplicationsIn returns the sorted names of the applications for which a backup lists a selected source or
// container. For a quick backup, that includes the applications without data.
func (p *Planner) selectedApplicationsIn(b *state.Backup, services []state.Application) (names []string) {
	for _, held := range b.Data {
		if p.FlagsSelectPart(held.ID()) {
			names = append(names, p.applicationsUsingSource(b, held, services)...)
		}
	}
	for _, c := range b.Containers {
		if p.FlagsSelectPart(c.ID()) {
			names = append(names, c.Application)
		}
	}
	for _, a := range services { // After a rollback, only a quick backup has the specs of an application without data.
		name := cmp.Or(a.Stack, a.Name)
		if b.Kind == state.KindQuick && state.IncludesApplication(b.Only, name) && len(p.In.Only)+len(p.In.Exclude) == 0 {
			names = append(names, name)
		}
	}
	return lists.SortedUnique(names)
}

// whyApplicationBackupIsWorse returns a sentence on why b is a worse backup of the named application than base, or "" if b is not
// worse.
func (p *Planner) whyApplicationBackupIsWorse(name string, b, base *state.Backup, services []state.Application) string {
	if fault := lineage.ReasonUnusableAsLatest(b, p.In.Now); fault != "" {
		return "That backup is not used: " + words.Sentence(fault)
	}
	isOwn := func(in *state.Backup, d state.BackupData) bool {
		return p.FlagsSelectPart(d.ID()) && slices.Contains(p.applicationsUsingSource(in, d, services), name)
	}
	for _, d := range b.Data {
		old := base.CopyOf(d)
		if old == nil {
			continue
		}
		isWorse := d.Missing || !p.finder.IsCopyAcceptable(b, d) && p.finder.IsCopyAcceptable(base, *old)
		if isWorse && isOwn(b, d) {
			return "That backup has no good copy of " + d.ID() + "."
		}
	}
	for _, d := range base.Data { // An older dump would be loaded over the newer files.
		isOlderDump := d.Dump != nil && !d.Missing && !b.Holds(d.ID())
		if isOlderDump && isOwn(base, d) && !p.places.SkipsSourceAlthoughWanted(b, d, p.FlagsSelectPart) {
			return "That backup does not have " + d.ID() + "."
		}
	}
	for _, c := range b.Containers {
		if c.Missing && c.Application == name {
			return "That backup does not have " + c.ID() + "."
		}
	}
	return ""
}

// mergeNewerBackups returns a copy of base into which the nodes, sources and containers of the newer backups in list are
// merged. list must be sorted newest first. A source that several applications share comes from the newest of their
// backups, and a source that only base has is kept.
func (p *Planner) mergeNewerBackups(
	base *lineage.Candidate, list []newerPartialBackup, services []state.Application,
) *lineage.Candidate {
	b := *base.Backup
	for _, n := range slices.Backward(list) {
		// The newer specs name the nodes as they were then, after any replacement or renaming of a host.
		b.Nodes = slices.Concat(b.Nodes, lists.Filter(n.Backup.Nodes, func(node state.BackupNode) bool {
			return !slices.ContainsFunc(b.Nodes, node.HasSameIdentity)
		}))
		isTaken := func(name string) bool { return slices.Contains(n.applications, name) }
		taken := state.Backup{Data: lists.Filter(n.Backup.Data, func(d state.BackupData) bool {
			if n.isOfRollback(base.Backup) {
				return n.isImageOfRolledBackApplication(&b, d)
			}
			owners := p.applicationsUsingSource(n.Backup, d, services)
			return !d.Missing &&
				(len(owners) == 0 && p.finder.IsCopyAcceptable(n.Backup, d) || slices.ContainsFunc(owners, isTaken))
		})}
		b.Data = lists.Filter(b.Data, func(old state.BackupData) bool { return taken.CopyOf(old) == nil })
		for _, d := range taken.Data {
			b.Data = append(b.Data, latest.BorrowSource(&b, n.Backup, d))
		}
		// A new source that could not be read is added so that it is reported as missing.
		for _, d := range n.Backup.Data {
			isUnlisted := b.Source(d.ID()) == nil && b.CopyOf(d) == nil
			if d.Missing && isUnlisted && isTaken(d.Application) && !n.isOfRollback(base.Backup) {
				b.Data = append(b.Data, latest.BorrowSource(&b, n.Backup, d))
			}
		}
		b.Excluded = slices.Concat(b.Excluded, lists.Filter(n.Backup.Excluded, func(e state.ExcludedPath) bool {
			isListed := slices.ContainsFunc(b.Excluded, func(o state.ExcludedPath) bool {
				return o.Path == e.Path && o.Node == e.Node
			})
			return !isListed && !slices.ContainsFunc(b.Data, func(d state.BackupData) bool {
				return d.RealPath() != "" && state.IsPathWithin(e.RealPath(), d.RealPath())
			})
		}))
		b.Containers = lists.Filter(b.Containers, func(c state.BackupContainer) bool {
			return !isTaken(c.Application) || !p.Data.Containers.BackupCoversContainer(n.Backup, c)
		})
		for _, c := range n.Backup.Containers {
			c.Earlier = n.Backup.ID
			if isTaken(c.Application) {
				b.Containers = append(b.Containers, c)
			}
		}
	}
	return &lineage.Candidate{Backup: &b, Repository: base.Repository}
}

// withBackupsOfInterruptedRestore returns base merged with the parts from other backups that the record of an interrupted
// restore names, and resets p.newerBackups to match the record. It returns nil and a reason if one of those backups is
// unavailable.
func (p *Planner) withBackupsOfInterruptedRestore(
	base *lineage.Candidate, r *cluster.PendingRestore,
) (*lineage.Candidate, string) {
	p.newerBackups = nil
	for _, names := range words.GroupBy(slices.Sorted(maps.Keys(r.Newer)),
		func(name string) string { return r.Newer[name] }) {
		c, why := p.finder.BackupByFullID(r.Newer[names[0]])
		if c == nil {
			return nil, why
		}
		p.newerBackups = append(p.newerBackups, newerPartialBackup{p.finder.UsableCopy(c), names})
	}
	slices.SortStableFunc(p.newerBackups, func(a, b newerPartialBackup) int {
		return b.Backup.TakenAt.Compare(a.Backup.TakenAt)
	})
	c, why := p.finder.WithRecordedCopies(p.mergeNewerBackups(base, p.newerBackups,
		p.Cluster.Observed.Swarm.Applications), r)
	if c != nil && r.ID == p.Cluster.Observed.Swarm.Epoch {
		c = p.withImagesMatchingDatabaseFiles(c)
	}
	return c, why
}

// recordNewerBackupsUsed records in r, and reports in the plan's warnings, which applications are restored from which
// newer backup.
func (p *Planner) recordNewerBackupsUsed(r *data.Restore) {
	var sentences, older []string
	for _, n := range p.newerBackups {
		for _, name := range n.applications {
			r.UseNewerBackupFor(name, n.Backup.ID)
			if !n.isOfRollback(r.From.Backup) && p.wasRolledBackSince(name, n.Backup) {
				p.Plan.Hazards = append(p.Plan.Hazards, document.Hazard{
					Code: diag.OlderHoldsData,
					Text: fmt.Sprintf("A rollback of %s began after backup %s was made. "+
						"That backup may hold the release that was rolled back.", name, n.Backup.ID),
					Remedy: "If so, roll it back again after this plan: " +
						cmdline.ApplyRestore(cmdline.AnyBackup, selection.ApplicationPrefix+name).String(),
				})
			}
		}
		if n.isOfRollback(r.From.Backup) {
			continue
		}
		if r.Objects != nil ||
			slices.ContainsFunc(r.Sources, func(d data.RestoredSource) bool { return d.BackupRecord.Earlier == n.Backup.ID }) {
			sentences = append(sentences, fmt.Sprintf("%s %s from backup %s (%s old).",
				words.Few(n.applications, selection.MaxNamesInWarning), words.Plural(len(n.applications), "comes", "come"),
				n.Backup.ID, words.Span(p.In.Now.Sub(n.Backup.TakenAt))))
		}
	}
	for _, d := range r.Sources {
		isOfNewer := slices.ContainsFunc(p.applicationsUsingSource(r.From.Backup, d.BackupRecord, r.Target.Services),
			func(name string) bool { return r.NewerBackupIDByApplication[name] > r.From.Backup.ID })
		if isOfNewer && (d.BackupRecord.Earlier == "" || r.IsFromOlderBackup(d.BackupRecord)) {
			older = append(older, d.BackupRecord.ID())
		}
	}
	for _, c := range r.From.Backup.Containers {
		if id := r.NewerBackupIDByApplication[c.Application]; id != "" && c.Earlier != id && p.FlagsSelectPart(c.ID()) {
			older = append(older, c.ID())
		}
	}
	if len(older) > 0 {
		p.AddHazard(diag.OlderHoldsData, 0, "", "Only an older backup has %s. "+
			"The rest of the application comes from a newer backup", words.Few(older, selection.MaxNamesInWarning))
	}
	if len(sentences) > 0 {
		p.AddHazard(diag.NewerBackupUsed, 0, "", "%s", strings.Join(sentences, " "))
	}
}

// wasRolledBackSince reports whether a rollback of an application began after the backup since was made, and has left no
// note of which backup it has restored. That may have been the same backup.
func (p *Planner) wasRolledBackSince(name string, since *state.Backup) bool {
	if p.finder.Chooser().RestoreSince(since, selection.ApplicationPrefix+name) != nil {
		return false
	}
	return slices.ContainsFunc(p.Cluster.History.ReadableManifestsOfSwarm(), func(b state.Backup) bool {
		return b.IsUndo() && b.TakenAt.After(since.TakenAt) && state.AnyPatternMatchesID(b.Only, selection.ApplicationPrefix+name)
	})
}

// diffNewerSpecs compares the specs of the applications in a newer backup with those of the recovered swarm. It returns
// the objects that differ, or nil and the reason why they can't be restored. all is the merged backup of the whole
// recovery.
func (p *Planner) diffNewerSpecs(n newerPartialBackup, all *lineage.Candidate) (*objectsBack, string) {
	b, why := p.diffSpecsFromBackup(n.Candidate, lists.Map(n.applications, func(name string) string {
		return selection.ApplicationPrefix + name
	}))
	if b == nil {
		return nil, why
	}
	isStored := func(s state.Spec) bool {
		return slices.ContainsFunc(all.Backup.Data, func(d state.BackupData) bool {
			return d.Image != nil && d.Image.Reference == serviceFromSpec(s).Image
		})
	}
	for _, o := range b.updated {
		if isStored(o.now) && !isStored(o.Spec) && !state.IsImmutableImageReference(serviceFromSpec(o.Spec).Image) {
			return nil, "That backup does not have the new image of " + o.Name + "."
		}
	}
	return b, ""
}

// diffSpecsFromBackup compares the parts that only names in another backup with the recovered swarm. It returns the
// objects that differ, or nil and the reason why they can't be restored.
func (p *Planner) diffSpecsFromBackup(c *lineage.Candidate, only []string) (*objectsBack, string) {
	apart := p.copyWithScratchPlan() // Refusals in this comparison must not stop the recovery.
	parts, u := apart.search.OpenBackup(cluster.Goal{}, c)
	if u != nil {
		p.Plan.Opens = cmp.Or(p.Plan.Opens, apart.Plan.Opens)
		if parts != nil {
			return nil, "That backup can't be opened: " + words.Sentence(parts.Problem.Text)
		}
		return nil, "That backup was not opened."
	}
	apart.In.Only = only
	apart.In.Exclude = []string{state.DataVolume + ".*"} // The recovery checks the volumes itself.
	for _, s := range parts.Held {
		if s.Finished || serviceFromSpec(s).IsJob() { // Restoring the service would run it again.
			apart.In.Exclude = append(apart.In.Exclude, s.Part())
		}
	}
	b := &objectsBack{sharedPlannerState: apart, parts: parts, from: c, to: &data.TargetSwarm{}, withData: true}
	b.choice().choose()
	if b.refused {
		return nil, apart.Plan.Unmet[0].Reason
	}
	return b, ""
}

// addNewerSpecSteps adds the steps that apply the specs from the newer backups to a recovery or its continuation. It
// returns the reason if that is impossible, and "" otherwise. Existing services are updated before any source is
// restored, while they are kept stopped. New services are created after the data is restored.
func (p *Planner) addNewerSpecSteps(r *data.Restore) string {
	hasBegun := slices.ContainsFunc(r.From.Backup.Data, func(d state.BackupData) bool {
		return p.places.HostRecordedSourceAsRestored(r.ID, d.ID())
	})
	for _, n := range p.newerBackups {
		b, why := p.diffNewerSpecs(n, r.From)
		if b == nil {
			return why
		}
		b.through = r.Manager
		if r.Objects == nil {
			r.Objects = &data.SwarmObjectSteps{}
		}
		removed := b.servicesAbsentFromNewerBackup(r.Target)
		if hasBegun { // A service that runs again has already been updated, and adapted since.
			b.updated = lists.Filter(b.updated, func(o objectMade) bool { return slices.Contains(r.ServicesKeptStopped, o.Name) })
			// Others may be new.
			removed = lists.Filter(removed, func(name string) bool { return slices.Contains(r.ServicesKeptStopped, name) })
		}
		b.applyPlannedServicesToTarget(r.Target, removed)
		b.keepUpdatedServicesStopped(r)
		spec := "its newer spec"
		if n.isOfRollback(r.From.Backup) {
			spec = "the spec to which it was rolled back"
		} else if r.Purpose == data.PurposeRecovery {
			p.restoreNodeLabels(n, b.parts.Held, r.Target)
		}
		if len(removed) > 0 {
			r.Objects.StepsBeforeData.Steps = append(r.Objects.StepsBeforeData.Steps,
				stopServicesStep(*r, removed, "backup "+n.Backup.ID+" no longer has"))
		}
		b.addSpecStepsBeforeData(r, spec)
		for _, o := range lists.Filter(b.made, isNewService) {
			list := &r.Objects.RemainingSteps
			if slices.ContainsFunc(r.Sources,
				func(d data.RestoredSource) bool { return d.IsDump() && d.Destination.Dump.Service == o.Name }) {
				list = &r.Objects.DatabaseServerSteps
			}
			o.home = startNodeForNewService(p.Cluster.Observed, *r, serviceFromSpec(o.Spec))
			list.Steps = append(list.Steps, b.writer().create(o.Kind, []objectMade{o}))
			list.ServicesToAdapt = append(list.ServicesToAdapt, o.Name)
		}
		p.Plan.Hazards = append(p.Plan.Hazards, b.Plan.Hazards...)
	}
	return ""
}

func isNewService(o objectMade) bool { return selection.IsService(o.Spec) && o.now.Name == "" }

// addSpecStepsBeforeData adds the steps that run before the data is restored: they update the stopped services, and
// create the objects that those services need. specDescription describes the new spec in each step's reason.
func (b *objectsBack) addSpecStepsBeforeData(r *data.Restore, specDescription string) {
	for _, d := range b.writer().objectSteps(func(o objectMade) bool { return !isNewService(o) }) {
		if o := &d.Step.Objects.Objects[0]; d.Step.Kind == document.UpdateService {
			o.Version, o.Replaces = 0, state.AnySpec
			d.Step.Risk = document.Safe
			d.ChangeNeedingApproval = ""
			d.Step.Reason = "Gives " + o.Name + " " + specDescription + "."
		}
		r.Objects.StepsBeforeData.Steps = append(r.Objects.StepsBeforeData.Steps, d)
	}
}

// specBackupOf returns the backup from which a recovery takes a service's spec.
func (p *Planner) specBackupOf(r data.Restore, a state.Application) *lineage.Candidate {
	return cmp.Or(p.specBackupByDatabaseService[a.Name],
		lists.Find(p.newerBackups, func(n newerPartialBackup) bool { return n.includesService(a) }).Candidate, r.From)
}

// planImagesOfRecoveredServices decides how the named services and the newly created ones get the images that they ran in the
// backups that their specs come from.
func (p *Planner) planImagesOfRecoveredServices(r data.Restore, names []string) {
	objects := r.RequestedObjectSteps()
	names = slices.Concat(names, objects.DatabaseServerSteps.ServicesToAdapt, objects.RemainingSteps.ServicesToAdapt)
	services := lists.Filter(r.Target.Services, func(a state.Application) bool { return slices.Contains(names, a.Name) })
	for _, group := range words.GroupBy(services,
		func(a state.Application) string { return p.specBackupOf(r, a).Backup.ID }) {
		origin := p.specBackupOf(r, group[0])
		own := *origin.Backup
		own.Data, own.Stored = r.From.Backup.Data, r.From.Backup.Stored // Another backup may hold the image.
		p.images.PlanServiceImages(&lineage.Candidate{Backup: &own, Repository: origin.Repository}, r.Target,
			lists.Map(group, func(a state.Application) string { return a.Name }), nil)
	}
	for _, d := range slices.Concat(objects.DatabaseServerSteps.Steps, objects.RemainingSteps.Steps) {
		o := &d.Step.Objects.Objects[0]
		o.Image = p.Plan.ImageOf(o.Name).Pin
	}
}

// servicesAbsentFromNewerBackup returns the names of the selected applications' services that the target has and the newer backup
// does not. Jobs are ignored.
func (b *objectsBack) servicesAbsentFromNewerBackup(to *data.TargetSwarm) (names []string) {
	for _, a := range to.Services {
		if b.FlagsSelectApplication(cmp.Or(a.Stack, a.Name)) && !a.IsJob() &&
			selection.FindObjectByPartName(b.parts.Held, "service."+a.Name) == nil {
			names = append(names, a.Name)
		}
	}
	return names
}

// applyPlannedServicesToTarget updates the target's list of services to what it will be after the steps: the created and
// updated services are added or replaced, and those in removed are dropped.
func (b *objectsBack) applyPlannedServicesToTarget(to *data.TargetSwarm, removed []string) {
	defined := b.createdOrUpdatedServices()
	to.Services = lists.Filter(to.Services, func(a state.Application) bool {
		return !slices.Contains(removed, a.Name) && !slices.ContainsFunc(defined, func(o *state.Application) bool {
			return o.Name == a.Name
		})
	})
	for _, a := range defined {
		a.Replicas = uint64(len(a.Tasks))
		to.Services = append(to.Services, *a)
	}
	slices.SortFunc(to.Services, func(x, y state.Application) int { return strings.Compare(x.Name, y.Name) })
}

// keepUpdatedServicesStopped keeps the updated services stopped until their applications' data is restored. This has to
// be explicit, because their former specs may not mount that data.
func (b *objectsBack) keepUpdatedServicesStopped(r *data.Restore) {
	for i, d := range r.Sources {
		for _, o := range b.updated {
			if slices.Contains(b.applicationsUsingSource(r.From.Backup, d.BackupRecord, r.Target.Services),
				selection.ApplicationNameOf(o.Spec)) {
				r.Sources[i].Destination.Quiesce = lists.AppendIfAbsent(r.Sources[i].Destination.Quiesce, o.Name)
			}
		}
	}
}

// startNodeForNewService returns a reference to the node on which a newly created service must start because its data
// is there, or "" if the swarm may choose. It prefers a hostname or a block's name to an ID, because the node may get a
// new ID.
func startNodeForNewService(st *state.State, r data.Restore, a *state.Application) string {
	if a.Mode != state.ModeReplicated || len(a.Tasks) != 1 || len(r.Target.EligibleNodes(a)) < 2 {
		return ""
	}
	for _, n := range r.Target.EligibleNodes(a) {
		hasData := func(d data.RestoredSource) bool {
			return d.Node == n.Declared && !d.BackupRecord.Shared && data.ServiceMountsSource(a, &d.Destination)
		}
		isNamesake := func(o data.TargetNode) bool { return o.ID != n.ID && strings.EqualFold(o.Hostname, n.Hostname) }
		switch {
		case n.ID != a.Tasks[0].NodeID && !slices.ContainsFunc(r.Sources, hasData):
		case !st.IsHostnameShared(n.Hostname) && !slices.ContainsFunc(r.Target.ActiveNodes, isNamesake):
			return string(state.HomeNamed(n.Hostname))
		case n.Declared != nil:
			return string(state.HomeOfBlock(n.Declared.Declared.Name))
		default: // No step makes this node rejoin, so its ID stays valid.
			return n.ID
		}
	}
	return ""
}
