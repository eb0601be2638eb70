package data

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/application/applications"
	"github.com/requeen/requeen/internal/application/database"
	"github.com/requeen/requeen/internal/base/cmdline"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/plan/internal/selection"
	"github.com/requeen/requeen/schema"
)

// A dump is loaded into a running server. So it is restored after that server's volumes, and while the server's
// clients are still stopped.

// DumpSettingsFromConfig converts the dump settings of a database block to the form in which steps and manifests store them.
func DumpSettingsFromConfig(d *schema.Dump) *state.Dump {
	return &state.Dump{
		Service:    d.Service,
		Kind:       d.Kind,
		Command:    slices.Clone(d.Command),
		Restore:    slices.Clone(d.Restore),
		SkipsAside: !d.SetAside,
	}
}

// IsDump reports whether the source is a database dump, and not a volume or directory.
func (d RestoredSource) IsDump() bool { return d.Destination.Dump != nil }

// nodeNameForDumpRecord returns the name of the node that stores the record of a dump's restore, and the safety dump of
// the replaced data. It prefers the node on which an interrupted restore began, then the node of the database service,
// then any reachable manager.
func (p *DestinationResolver) nodeNameForDumpRecord(held state.BackupData, cfg *cluster.Source) string {
	candidates := slices.Concat([]*cluster.Node{p.Cluster.Membership.Node(cfg.Node),
		p.Cluster.Membership.Successor(held.Node, held.NodeID)}, p.Cluster.Membership.Managers())
	for _, r := range cluster.PendingRestores(p.Cluster.Observed) {
		hasBegun := func(n *cluster.Node) bool { return n.Host.Restore(r.ID, held.ID()) != nil }
		if at := slices.IndexFunc(p.Cluster.Membership.Nodes, hasBegun); at >= 0 {
			return p.Cluster.Membership.Nodes[at].Declared.Name
		}
	}
	for _, n := range candidates {
		if n != nil && n.Doubt == nil && n.Host.Looked == state.Present {
			return n.Declared.Name
		}
	}
	return held.Node
}

// SkipsSourceAlthoughWanted reports whether a restore skips the source held although it is wanted. That applies to a dump whose
// server's files are restored too or postponed, a system directory of the host, an outdated copy, and a local copy whose
// path is now on a network share. Naming the source in -only generally overrides this.
func (p *DestinationResolver) SkipsSourceAlthoughWanted(
	b *state.Backup, held state.BackupData, wanted func(id string) bool,
) bool {
	if p.waitsWithExcludedFiles(b, held) {
		return true
	}
	if held.Dump == nil || slices.Contains(p.In.Only, held.ID()) ||
		cluster.IsRestorePending(p.Cluster.Observed, held.ID()) {
		isUnwanted := isSystemDirWithoutAppData(b, held) || p.wouldRestoreLocalCopyOntoShare(b, held)
		return !p.IsSourceSelectable(b, held) || isUnwanted && !slices.Contains(p.In.Only, held.ID())
	}
	return slices.ContainsFunc(b.Data, func(d state.BackupData) bool {
		served := cmp.Or(b.Source(d.ID()+"@"+d.AwayOn), &d) // Only the copy on which a server ran lists its database.
		hasDatabase := !d.Missing && hasConsistentCopyOfServer(held.Dump, served.Databases)
		return hasDatabase && wanted(d.ID()) && !p.dumpSupersedesFiles(b, held, d)
	})
}

// dumpSupersedesFiles reports whether dump is a good dump from a newer backup than the server's files, and that newer
// backup has no intact copy of the files.
func (p *DestinationResolver) dumpSupersedesFiles(b *state.Backup, dump, files state.BackupData) bool {
	if !IsFromNewerBackup(b, dump, files) || dump.IsDoubtful() {
		return false
	}
	return slices.ContainsFunc(p.Cluster.History.ReadableManifestsOfSwarm(), func(o state.Backup) bool {
		isBroken := o.Grade(files.ID()) == state.GradeInconsistent || o.Grade(files.ID()) == state.GradeDamaged
		return o.ID == dump.Earlier && o.CopyOf(files) == nil || o.ID == backupActuallyStoringSource(b, dump).ID && isBroken
	})
}

// IsFromNewerBackup reports whether the source held comes from a newer backup than the source other. Both are listed in b, which
// may borrow sources from other backups.
func IsFromNewerBackup(b *state.Backup, held, other state.BackupData) bool {
	return backupActuallyStoringSource(b, held).TakenAt.After(backupActuallyStoringSource(b, other).TakenAt)
}

// hasConsistentCopyOfServer reports whether copies includes a consistent file copy of the database server that the dump
// was taken from.
func hasConsistentCopyOfServer(dump *state.Dump, copies []state.Database) bool {
	return slices.ContainsFunc(copies, func(db state.Database) bool {
		return database.KindByName(db.Kind).MatchesDumpKind(dump.Kind) && db.Name == dump.Service && !db.IsFlawed()
	})
}

// servicesStoppedForDumpLoad returns the names of the services that stay stopped while the dump d is loaded.
func servicesStoppedForDumpLoad(d *schema.Dump, services []state.Application) (names []string) {
	at := slices.IndexFunc(services, func(a state.Application) bool { return a.Name == d.Service })
	for _, a := range services {
		isOfStack := at >= 0 && a.Stack != "" && a.Stack == services[at].Stack
		isClient := d.StackClients && isOfStack || slices.Contains(d.Clients, a.Name)
		if isClient && a.Name != d.Service && !a.IsJob() {
			names = append(names, a.Name)
		}
	}
	return names
}

// whyDumpCannotBeLoaded returns why the dump d can't be loaded into its database service, and the remedy. Both are "" if it can.
func (p *DestinationResolver) whyDumpCannotBeLoaded(b *state.Backup, d *schema.Dump) (reason, remedy string) {
	a := p.Cluster.Workloads.ServiceByName(d.Service)
	comesBack := p.In.Restore != "" && p.FlagsSelectPart(selection.PartSwarm) ||
		slices.ContainsFunc(p.In.Only, selection.SelectsSwarmObjects)
	unknown := slices.DeleteFunc(slices.Clone(d.Clients), func(name string) bool {
		return p.Cluster.Workloads.ServiceByName(name) != nil
	})
	switch {
	case comesBack || !p.Cluster.Quorum.IsSwarmUsable():
	case a == nil:
		return "The swarm has no service " + d.Service + " to load the dump into",
			fmt.Sprintf("Deploy it, or restore it too: %s.", p.Offer(cmdline.PlanRestore(b.ID, "service."+d.Service)))
	case len(unknown) > 0:
		return "The swarm has no service " + words.List(unknown) + ", which is listed in clients",
			"Correct clients in the database block. To list the names: docker service ls."
	case len(a.Tasks) > 1 || len(a.Tasks) == 0 && len(cluster.PendingRestores(p.Cluster.Observed)) == 0:
		return fmt.Sprintf("%s has %d tasks, but a dump can only be loaded into exactly one", d.Service, len(a.Tasks)),
			"Scale it to 1 first: docker service scale " + d.Service + "=1."
	}
	return "", ""
}

func (p *Planner) addRestoreDumpStep(r Restore, d RestoredSource) {
	b := backupActuallyStoringSource(r.From.Backup, d.BackupRecord)
	dump := DumpSettingsFromConfig(d.Destination.Dump)
	isLost := r.Purpose == PurposeRecovery && p.Cluster.Locator.DumpedFilesPresence(d.BackupRecord) == state.Absent
	isNew := !r.ReplacesExistingData || d.OnlyIfMissing || isLost
	risk, current := document.Destructive, "The current data is dumped to a file on "+d.Destination.Node+" first"
	remedy := "To keep the current data, plan with " + cmdline.Exclude(d.BackupRecord.ID()) + "."
	switch was := cluster.HostRestoreOf(p.Cluster.Membership.Nodes, r.ID, d.BackupRecord.ID()); {
	case was != nil && was.Phase == state.RestoreDone:
		isNew, risk, current = true, document.Safe, "This was done before the interruption, and is not done again"
	case isNew:
		risk, current = document.Safe, "No host had data for that service before this restore"
	case was != nil && was.Phase == state.RestoreSwapping:
		current, remedy = "The interrupted run may have loaded a part of the dump already",
			"Approve this. requeen status -all names the dump of the earlier data, if it was set aside."
	case dump.SkipsAside:
		current = "The current data is not kept (set_aside = false)"
	}
	how := state.Database{Kind: dump.Kind, Name: dump.Service}.Words()
	if dump.Kind == "" {
		how = fmt.Sprintf("%q in the container of %s", strings.Join(dump.Restore, " "), dump.Service)
	}
	age := words.Span(p.In.Now.Sub(b.TakenAt))
	payload := document.DataRestore{
		ID:           r.ID,
		Backup:       b.ID,
		Services:     d.Destination.Quiesce,
		Kind:         d.Destination.Kind,
		Name:         d.Destination.Name,
		Dump:         dump,
		ObjectSHA256: d.archive.SHA256,
		Bytes:        d.BackupRecord.Bytes,
		Files:        d.BackupRecord.Files,
		Replace:      r.ReplacesExistingData && !d.OnlyIfMissing,
		Gone:         isNew,
	}
	id := p.AddRestoreStep(d.Node, document.RestoreVolume, risk, restoreDataTimeout, payload,
		"Loads %s from backup %s (%s old, %s) into %s. %s", d.BackupRecord.ID(),
		b.ID, age, words.DecimalSize(d.BackupRecord.Bytes), how,
		current)
	p.Plan.Steps[id-1].Repository = p.Places.LendingBackupByID(r.From, d.BackupRecord.Earlier).Repository
	p.warnOfFlawedCopy(id, r, d.BackupRecord)
	if !isNew {
		p.Plan.Hazards = append(p.Plan.Hazards, document.Hazard{
			Code:   diag.DataReplaced,
			Step:   id,
			Node:   d.Destination.Node,
			Remedy: remedy,
			Text: fmt.Sprintf("The current data of %s is replaced by the dump from %s ago (%s). %s.", dump.Service, age,
				words.Time(b.TakenAt), current),
		})
	}
}

// WarnOfSkippedDump adds a hazard for a dump that is not restored because its database service still has its files.
func (p *Planner) WarnOfSkippedDump(b *state.Backup, held state.BackupData) {
	p.AddHazard(diag.DataKept, 0, "", "%s is not restored, since %s still has the files of %s. "+
		"To restore it afterwards: %s",
		held.ID(), held.Node, held.Dump.Service, cmdline.PlanRestore(b.ID, held.ID()))
}

// FaultsForUnloadedDumps returns a fault for each dump that a recovery does not load although its server may start without data.
// For a skipped dump whose server still has its files, it adds a hazard instead.
func (p *Planner) FaultsForUnloadedDumps(r Restore) (faults []state.Fault) {
	b := r.From.Backup
	isBrought := func(id string) bool { return includesSource(r.Sources, id) }
	for _, held := range b.Data {
		switch isUnfed := held.Dump != nil && !isBrought(held.ID()); {
		case !isUnfed || !p.FlagsSelectPart(held.ID()) || p.Places.SkipsSourceAlthoughWanted(b, held, isBrought):
		case p.Cluster.Locator.DumpedFilesPresence(held) == state.Present:
			p.WarnOfSkippedDump(b, held)
		default:
			text := fmt.Sprintf("%s is not restored, and %s may start without its data. "+
				"If it does: %s", held.ID(), held.Dump.Service, p.Offer(cmdline.PlanRestore(cmdline.Latest, held.ID())))
			faults = append(faults, state.NewNotRestoredFault(text, held.ID()))
		}
	}
	return faults
}

// ServerVolumesOfUnloadedDumps returns the existing volumes of the database services whose dumps r does not load. Each
// service must run on these volumes again.
func (p *Planner) ServerVolumesOfUnloadedDumps(r Restore) (list []document.VolumeAt) {
	for _, held := range r.From.Backup.Data {
		if held.Dump == nil || includesSource(r.Sources, held.ID()) ||
			p.Cluster.Locator.DumpedFilesPresence(held) != state.Present {
			continue
		}
		for _, m := range held.Dump.Mounts {
			if m.Type == state.MountVolume && !m.Shared && !state.IsTemplate(m.Source) {
				list = append(list, document.VolumeAt{
					Volume: m.Source,
					Node:   p.Cluster.Membership.Successor(held.Node, held.NodeID).Declared.Name,
				})
			}
		}
	}
	return list
}

// isSystemDirWithoutAppData reports whether a source is a system directory of the host that is not known to hold a
// service's data. Such a source includes the directories that services mounted from below it, unless the backup has
// those separately.
func isSystemDirWithoutAppData(b *state.Backup, held state.BackupData) bool {
	if !applications.IsSystemDirectory(held) {
		return false
	}
	isHeldData := func(m state.DataMount) bool {
		dir := m.Directory()
		if dir == "" || !state.IsPathWithin(dir, state.UnescapeSourceNameWithoutNode(held.Name)) {
			return false
		}
		return applications.MayHoldApplicationData(dir, "") && !b.Holds(state.DataDirectory+"."+dir)
	}
	store := b.Opening.Content()
	return store == nil ||
		!slices.ContainsFunc(store.Applications, func(a state.Application) bool {
			return slices.ContainsFunc(a.Mounts, isHeldData)
		})
}
