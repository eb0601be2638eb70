package backup

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/requeen/requeen/internal/application/applications"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/rules/keeping"
	"github.com/requeen/requeen/internal/rules/protection"
	"github.com/requeen/requeen/internal/rules/retention"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/schema"
)

// maxAgeProvingBlockInUse is the maximum age at which a backup proves, without any other record, that its block was in use.
const maxAgeProvingBlockInUse = 48 * time.Hour

// RecordSettingChanges sets Plan.Protection to the changes that the configuration makes to the backup settings, with
// those that reduce protection first. It does nothing for a plan that applies only a part of the configuration.
func (p *SettingsComparer) RecordSettingChanges() {
	in := p.In
	isLimited := p.IsLimitedByTargetFlag() || in.Prune || in.Restore != "" ||
		in.Move.Stage != "" || len(in.Schedules)+len(in.Quick) > 0
	if isLimited || !in.Config.Capabilities().StoresBackups || p.Cluster.Membership.Identity.Problem != nil {
		return
	}
	var changes []document.ProtectionChange
	for _, name := range p.removedBackupBlockNames() {
		changes = append(changes, document.ProtectionChange{
			Backup:  name,
			Setting: "backup block",
			Old:     []string{"declared"},
			Less:    true,
			Effect:  "No further backups are made for this block.",
		})
		changes = append(changes, p.changeForDroppedSources(&schema.Backup{Name: name}, false)...)
	}
	for i := range in.Config.Backups {
		b := &in.Config.Backups[i]
		changes = append(changes, p.settingChangesOfBlock(b, lists.Find(p.BackupNeeds, func(n *cluster.Need) bool {
			return n.Block.Name == b.Name
		}))...)
	}
	weaker := lists.Filter(changes, func(c document.ProtectionChange) bool { return c.Less })
	others := lists.Filter(changes, func(c document.ProtectionChange) bool { return !c.Less })
	p.Plan.Protection = slices.Concat(weaker, others)
}

// installedSchedulesByBlock returns the cluster's installed schedules and the names of their nodes, both by backup block. If a
// block has schedules on several nodes, it prefers the declared node.
func (p *SettingsComparer) installedSchedulesByBlock() (schedules map[string]state.HostSchedule, nodes map[string]string) {
	schedules, nodes = map[string]state.HostSchedule{}, map[string]string{}
	for _, n := range p.Cluster.Membership.Nodes {
		for _, s := range n.Host.Schedules {
			b := p.In.Config.Backup(s.Backup)
			isDeclaredHere := b != nil && b.Schedule != nil && b.Schedule.On == n.Declared.Name
			if s.Cluster == p.Plan.Cluster && (nodes[s.Backup] == "" || isDeclaredHere) {
				schedules[s.Backup], nodes[s.Backup] = s, n.Declared.Name
			}
		}
	}
	return schedules, nodes
}

// removedBackupBlockNames returns the names of the backup blocks that are currently applied, but no longer in the configuration.
func (p *SettingsComparer) removedBackupBlockNames() []string {
	schedules, _ := p.installedSchedulesByBlock()
	names := slices.Collect(maps.Keys(schedules))
	if applied := p.In.State.AppliedProtection(); applied != nil {
		names = append(names, lists.Map(applied.Blocks, func(b state.Protection) string { return b.Backup })...)
	} else if p.mayInferSettingsFromManifests() {
		for name, b := range p.newestBackupByBlock("") {
			if b.SwarmID == p.Plan.SwarmID && p.In.Now.Sub(b.TakenAt) < maxAgeProvingBlockInUse {
				names = append(names, name)
			}
		}
	}
	return lists.Filter(lists.SortedUnique(names), func(name string) bool { return p.In.Config.Backup(name) == nil })
}

// mayInferSettingsFromManifests reports whether the applied settings may be inferred from backup manifests if no apply
// has recorded them. It is false in a recovery, whose configuration is often improvised.
func (p *SettingsComparer) mayInferSettingsFromManifests() bool {
	return p.Plan.Recovery == nil && p.Cluster.Quorum.IsSwarmUsable()
}

// newestBackupByBlock returns the newest backup of each block in the named repository, or in all repositories if the name is
// "".
func (p *SettingsComparer) newestBackupByBlock(repository string) map[string]*state.Backup {
	isSearched := func(r state.Repository) bool { return repository == "" || r.Name == repository }
	return applications.NewestValidBackupByBlock(p.Plan.Cluster, lists.Filter(p.In.State.OwnRepositories(), isSearched))
}

// appliedSettings returns the currently applied settings of block b. It takes them from the installed schedule, else
// from the last apply, else from the manifests, in which case isOfManifests is set. For a new block, it returns only
// who can read the other blocks' backups.
func (p *SettingsComparer) appliedSettings(b *schema.Backup) (old state.Protection, isOfManifests bool) {
	schedules, nodes := p.installedSchedulesByBlock()
	var recorded []state.Protection
	for _, s := range schedules {
		if s.Protection != nil {
			recorded = append(recorded, *s.Protection)
		}
	}
	applied := p.In.State.AppliedProtection()
	if applied != nil {
		recorded = append(recorded, applied.Blocks...)
	}
	known := lists.FindPointer(recorded, func(o *state.Protection) bool { return o.Backup == b.Name })
	if known == nil && applied == nil && p.mayInferSettingsFromManifests() {
		known = protection.EncryptionFromManifests(p.In.Config, b, func(repository string) *state.Backup {
			return p.newestBackupByBlock(repository)[b.Name]
		})
		isOfManifests = known != nil
	}
	old = *cmp.Or(known, protection.EncryptionOfOtherBlocks(b, recorded), &old)
	if schedules[b.Name].Protection != nil {
		return old, false
	}
	// If a schedule's configuration can't be read, only its host is known.
	if node := nodes[b.Name]; node != "" && b.Schedule == nil {
		old.Settings = append([]state.ProtectionSetting{{Name: protection.Schedule,
			Values: []string{"installed on " + node}}}, old.Settings...)
	} else if node != "" {
		old.Settings = append([]state.ProtectionSetting{{Name: protection.ScheduleHost, Values: []string{node}}},
			old.Settings...)
	}
	return old, isOfManifests
}

// settingChangesOfBlock returns how the settings of the declared block b differ from the applied ones. n may be nil.
func (p *SettingsComparer) settingChangesOfBlock(b *schema.Backup, n *cluster.Need) []document.ProtectionChange {
	old, isOfManifests := p.appliedSettings(b)
	changes := protection.ChangedSettings(&old, p.In.Config, b)
	findsLess := func(c document.ProtectionChange) bool {
		return c.Less && slices.Contains([]string{protection.Applications, protection.Exclude, protection.Images,
			protection.Containers}, c.Setting)
	}
	if isOfManifests || slices.ContainsFunc(changes, findsLess) {
		changes = append(p.changeForDroppedSources(b, isOfManifests), changes...)
	}
	changes = append(p.changeForUndeclaredNodes(b), changes...)
	isKeep := func(c *document.ProtectionChange) bool { return c.Setting == protection.Keep }
	if c := lists.FindPointer(changes, isKeep); c != nil {
		p.recordDeletionsForKeepChange(c, n)
	}
	if !isOfManifests {
		return changes
	}
	keep := document.ProtectionChange{
		Backup:     b.Name,
		Setting:    protection.Keep,
		OldUnknown: true,
		New:        protection.Summarize(p.In.Config, b).Setting(protection.Keep).Values,
	}
	keep.Less = p.recordDeletionsForKeepChange(&keep, n) > maxDeletionsUnderUnchangedRules
	return append(changes, keep, document.ProtectionChange{
		Backup:     b.Name,
		Setting:    "other settings",
		OldUnknown: true,
		New:        []string{"as configured"},
		Effect:     "No apply has recorded them yet, and a backup shows only its sources and recipients.",
	})
}

// maxDeletionsUnderUnchangedRules is the number of backups that may be due for deletion although the keep rules are
// unchanged, because one was still in use at the last pruning.
const maxDeletionsUnderUnchangedRules = 1

// recordDeletionsForKeepChange records in c, a change of the keep rules, how many backups will be deleted once no saved
// plan refers to them. It returns the largest net loss in one repository, after subtracting the backups that the plan
// adds. n may be nil.
func (p *SettingsComparer) recordDeletionsForKeepChange(c *document.ProtectionChange, n *cluster.Need) (most int) {
	if n == nil || n.Block.Keep == nil {
		return 0
	}
	later := p.In.Now.Add(document.Expiry + cluster.MaxSkew)
	var counts []string
	for _, r := range n.Places {
		made := p.copyAndPrune.added(n, r)
		verdicts, err := keeping.Judge(p.Cluster.DueBackups.MeasureFor(n.Block.Name, later),
			keepRules(n, r.Backups, later), r.Backups, made...)
		if err != nil {
			return 0 // Loading the configuration already rejects such rules.
		}
		deleted := lists.Count(verdicts, func(v retention.Verdict) bool { return !v.Keep })
		c.Deletes += deleted
		most = max(most, deleted-len(made))
		counts = append(counts,
			fmt.Sprintf("%d of %s in repository %q", deleted, words.Count(len(verdicts)-len(made), "backup", "backups"),
				r.Name))
	}
	c.Effect = "It is not known how many backups will be deleted."
	if len(counts) > 0 {
		c.Effect = words.List(counts) + " will be deleted."
	}
	return most
}

// changeForDroppedSources returns one change that lists the sources and containers which are in the newest backup of
// block b, but which b no longer covers. It returns nil if there are none.
func (p *SettingsComparer) changeForDroppedSources(b *schema.Backup, isOfManifests bool) []document.ProtectionChange {
	newest := p.newestBackupByBlock("")[b.Name]
	if newest == nil {
		return nil
	}
	isDropped := map[string]bool{}
	for _, s := range p.Cluster.Sources.Protections([]*cluster.Need{{Block: *b,
		Sources: p.Cluster.Sources.OfBlock(b.Name)}}) {
		hasOtherCause := s.IsExcludedByLabel || s.NodeLacksConnection ||
			isOfManifests && p.Cluster.Sources.Inventory().IsExcluded(s.Source, nil)
		isDropped[s.ID()] = s.BackupBlockName == "" && !hasOtherCause
	}
	var ids []string
	for _, d := range newest.Data {
		isDeclared := slices.ContainsFunc(b.Data, func(o schema.Data) bool { return o.ID() == d.ID() })
		isTaken := slices.ContainsFunc(p.Cluster.Sources.OfBlock(b.Name), func(s *cluster.Source) bool {
			return s.ID() == d.ID()
		})
		if isDeclared || isTaken {
			continue
		}
		if !d.Found || b.Applications == nil || isDropped[d.ID()] {
			ids = append(ids, d.ID())
		}
	}
	for _, o := range newest.Containers {
		isCovered := b.Applications != nil && applications.IncludesContainer(b.Applications, o.Name, o.Node) &&
			state.IncludesApplication(b.Included(), o.Application)
		if !isCovered {
			ids = append(ids, o.ID())
		}
	}
	if len(ids) == 0 {
		return nil
	}
	return []document.ProtectionChange{{
		Backup:  b.Name,
		Setting: "sources",
		Old:     lists.SortedUnique(ids),
		New:     []string{"left out"},
		Less:    true,
	}}
}

// changeForUndeclaredNodes returns one change that lists the sources in the newest backup of block b whose nodes are
// still up, but no longer have a node block. It returns nil if there are none.
func (p *SettingsComparer) changeForUndeclaredNodes(b *schema.Backup) []document.ProtectionChange {
	var ids, nodes []string
	isUndeclared := func(nodeID string) bool {
		entry := p.Cluster.Membership.SwarmEntryByID(nodeID)
		if entry == nil || entry.Down() {
			return false
		}
		return p.Cluster.Membership.NodeByEntryID(nodeID) == nil && len(p.Cluster.Membership.UnmatchedNodes()) == 0
	}
	if newest := p.newestBackupByBlock("")[b.Name]; newest != nil {
		for _, d := range newest.Data {
			isLocalData := d.Image == nil && !d.Shared && !d.Missing
			if isLocalData && isUndeclared(d.NodeID) {
				ids = append(ids, d.ID())
				nodes = lists.AppendIfAbsent(nodes, d.Node)
			}
		}
	}
	if len(ids) == 0 {
		return nil
	}
	return []document.ProtectionChange{{
		Backup:  b.Name,
		Setting: "sources",
		Old:     lists.SortedUnique(ids),
		New:     []string{"left out"},
		Less:    true,
		Effect:  "No node block declares " + words.List(nodes) + " any more.",
	}}
}

// ReducedProtectionSummary returns the end of the plan's summary, which names the settings that reduce protection. It
// returns "" if there are none.
func (p *SettingsComparer) ReducedProtectionSummary() string {
	if !p.Plan.LessensProtection() {
		return ""
	}
	return "; less protection: " +
		words.List(ChangedSettingNames(lists.Filter(p.Plan.Protection, func(c document.ProtectionChange) bool { return c.Less })))
}

// ChangedSettingNames returns the names of the changed settings, without duplicates.
func ChangedSettingNames(changes []document.ProtectionChange) []string {
	return lists.AppendIfAbsent(nil, lists.Map(changes, func(c document.ProtectionChange) string { return c.Setting })...)
}
