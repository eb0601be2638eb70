package backup

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/application/applications"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/plan/internal/data"
	"github.com/requeen/requeen/schema"
)

// WarnOfInterruptedBackupLeftovers adds a hazard for each interrupted backup run that left state on a host.
func (p *Planner) WarnOfInterruptedBackupLeftovers() {
	for _, n := range p.Cluster.Membership.Nodes {
		for _, r := range cluster.InterruptedRuns(p.Cluster.Declared, p.Cluster.Observed, n) {
			p.AddHazard(diag.UnfinishedRun, 0, n.Declared.Name, "Run %s for backup %q was interrupted on %s in phase %s",
				r.ID, r.Backup, n.Declared.Name, r.Phase)
		}
	}
}

// addManagerStopHazard adds a hazard about stopping a manager in step s. Its remedy is to copy the manager while it
// runs.
func (p *Planner) addManagerStopHazard(code string, s document.Step, format string, args ...any) {
	p.AddHazard(code, s.ID, s.Node, format, args...)
	hazard := &p.Plan.Hazards[len(p.Plan.Hazards)-1]
	hazard.Remedy = `To back up without stopping a manager, write in the backup's swarm block: consistency = "live"`
}

// AddManagerStopHazards adds the hazards of step s, which stops Docker on a manager for a backup.
func (p *Planner) AddManagerStopHazards(s document.Step) {
	n := p.Cluster.Membership.Node(s.Node)
	v := p.Cluster.Quorum.VoterOf(n)
	if v == nil || v.Entry == nil {
		v = &cluster.Voter{Node: n, Entry: &state.SwarmNode{}} // The node joins earlier in the plan.
	}
	switch {
	case s.Margin.Managers == 1:
		p.addManagerStopHazard(diag.SingleManager, s,
			"%s is the only manager. While it is down, nothing can be deployed and failed containers are not replaced",
			s.Node)
	case s.Margin.Spare == 0:
		p.addManagerStopHazard(diag.NoSpareManager, s, "While %s is down, %d of %d managers are up, "+
			"which is just enough. If one more fails, nothing can be deployed until it is back",
			s.Node, s.Margin.Up, s.Margin.Managers)
	}
	if count := v.Entry.RunningTasks; count > 0 {
		p.addManagerStopHazard(diag.TasksOnManager, s, "%s on %s and %s when its engine stops",
			words.Capital(words.Count(count, "task runs", "tasks run")), s.Node, words.Plural(count, "ends", "end"))
	}
	if p.Cluster.Observed.Swarm == nil { // The manager's tasks are unknown without a running swarm.
		p.hosts.WarnOfStoppingSurvivorContainers(s.ID, n)
	} else {
		p.hosts.WarnOfStandaloneContainers(s.ID, n, v.Entry.RunningTasks)
	}
	if cluster.NeedsUnlockKey(p.Cluster.Observed, n) {
		p.AddHazard(diag.RebootWhileLocked, s.ID, s.Node, "The swarm is auto-locked. "+
			"If %s reboots before this plan has unlocked it, it stays locked until someone unlocks it", s.Node)
	}
}

// AddEncryptionAndKeyHazards adds the hazards of step s, which stores a backup: that the backup needs an unlock key which
// it does not contain, or is unencrypted.
func (p *Planner) AddEncryptionAndKeyHazards(s document.Step) {
	if cluster.NeedsUnlockKey(p.Cluster.Observed, p.Cluster.Membership.Node(s.Node)) && !p.storesUnlockKey(s) {
		p.AddHazard(diag.UnlockKeyElsewhere, s.ID, s.Node,
			"The swarm is auto-locked. Backup %q can be restored only with %s, which is not in the backup", s.Backup,
			p.describeRequiredUnlockKey())
	}
	p.CopyAndPrune.PlaintextHazard(s)
}

// WarnOfNewerSuspectBackups adds a hazard for each of the block's backups that is suspect or dated in the future, and is
// newer than the newest usable backup.
func (p *Planner) WarnOfNewerSuspectBackups(n *cluster.Need) {
	if n.Repo == nil {
		return
	}
	for _, r := range n.Places {
		p.warnOfSuspectBackupsIn(n, r)
	}
}

func (p *Planner) warnOfSuspectBackupsIn(n *cluster.Need, r *state.Repository) {
	m := p.Cluster.DueBackups.MeasureFor(n.Block.Name, p.In.Now)
	for i := range r.Backups {
		b := &r.Backups[i]
		if _, concerns := m.Fault(b); !concerns || b.Problem != nil {
			continue
		}
		if n.Newest != nil && !b.TakenAt.After(n.Newest.TakenAt) {
			continue
		}
		if len(b.Suspect) > 0 {
			p.AddHazard(diag.SuspectBackup, 0, "", "Backup %s in repository %q is suspect: %s", b.ID, r.Name,
				strings.Join(trimmed(b.Suspect), "; "))
		}
		if ahead := b.TakenAt.Sub(p.In.Now); ahead > cluster.MaxSkew {
			p.AddHazard(diag.BackupFromFuture, 0, "", "Backup %s in repository %q is dated %s, which is %s in the future",
				b.ID, r.Name, words.Time(b.TakenAt), words.Span(ahead))
		}
	}
}

// describeRequiredUnlockKey returns a phrase for the unlock key that the plan's backups need: the current key, or the
// new one if the plan rotates it.
func (p *Planner) describeRequiredUnlockKey() string {
	for _, s := range p.Plan.Steps {
		if s.Kind == document.RotateUnlockKey {
			return "the unlock key that this plan makes"
		}
	}
	return "the current unlock key"
}

// storesUnlockKey reports whether the backup that step s stores also contains the swarm's unlock key.
func (p *Planner) storesUnlockKey(s document.Step) bool {
	b, r := p.Cluster.Declared.Backup(s.Backup), p.Cluster.Declared.Repository(s.Repository)
	return b != nil && b.KeyEscrow && r != nil && !r.Plaintext
}

// WarnOfDataNotBackedUp adds hazards for the application data that no backup block covers, and for the nodes whose data
// could not be checked. It also lists both in the plan.
func (p *DataBackupPlanner) WarnOfDataNotBackedUp() {
	wasAsked := slices.ContainsFunc(p.Cluster.Membership.Nodes, func(n *cluster.Node) bool { return n.Host.Storage != nil })
	hasEndedEarly := len(p.BackupNeeds) < len(p.Cluster.Declared.Backups) // It is then unknown what the blocks cover.
	if !wasAsked || hasEndedEarly {
		return
	}
	if p.In.Restore != "" || p.In.Prune || !p.In.Config.Capabilities().StoresBackups {
		return
	}
	var names []string
	for _, s := range p.Cluster.Sources.Protections(p.BackupNeeds) {
		if s.IsUnprotected() && s.UnreadableReason == "" {
			p.Plan.Unprotected = append(p.Plan.Unprotected, document.UnprotectedSource{
				Source:     s.ID(),
				Node:       s.ReadFromNodeName,
				Bytes:      s.Bytes,
				Services:   s.Services,
				Containers: s.Containers,
			})
			names = append(names, s.Describe())
		}
	}
	if len(names) > 0 {
		p.AddHazard(diag.DataUnprotected, 0, "", "No backup holds %s", words.Few(names, 8))
	}
	if ids := p.Cluster.Sources.UncoveredAnonymousVolumeIDs(); len(ids) > 0 {
		text, remedy := applications.PerTaskVolumesWarning(ids)
		p.Plan.Hazards = append(p.Plan.Hazards, document.Hazard{Code: diag.DataUnprotected, Text: text, Remedy: remedy})
	}
	p.warnOfDatabasesWithoutVolume()
	p.warnOfUnresolvedComposeFiles()
	isFirst := len(applications.NewestValidBackupByBlock(p.Cluster.Declared.Cluster.Name, p.Cluster.Observed.Repositories)) == 0
	if isFirst {
		for _, w := range p.Cluster.Sources.StartFirstWarnings() {
			p.Plan.Hazards = append(p.Plan.Hazards, document.Hazard{Code: w.Code, Text: w.Text, Remedy: w.Remedy})
		}
	}
	if nodes := p.Cluster.Sources.Inventory().UnobservedNodes; len(nodes) > 0 {
		p.Plan.NotChecked = slices.Clone(nodes)
		if started := lists.Filter(nodes, p.startsDockerOnUncheckedNode); len(started) > 0 {
			p.Plan.Hazards = append(p.Plan.Hazards, document.Hazard{
				Code:   diag.NodeNotChecked,
				Text:   "The data of " + words.Few(started, 8) + " can't be listed until this plan has started Docker.",
				Remedy: backUpAfterwardsRemedy,
			})
		}
		others := slices.DeleteFunc(slices.Clone(nodes), p.startsDockerOnUncheckedNode)
		for _, group := range p.Cluster.Membership.GroupUncheckedNodesByRemedy(others) {
			p.Plan.Hazards = append(p.Plan.Hazards, document.Hazard{
				Code: diag.NodeNotChecked, Node: group.OnlyUnreachableNodeName, Remedy: group.Remedy,
				Text: "The volumes, files and images of " + words.Few(group.Names, 8) + " were not checked.",
			})
		}
	}
}

const backUpAfterwardsRemedy = "To back up that data afterwards: requeen apply -backup"

// startsDockerOnUncheckedNode reports whether the named node's data could not be listed only because Docker is stopped
// there, and the plan starts it.
func (p *DataBackupPlanner) startsDockerOnUncheckedNode(name string) bool {
	n := p.Cluster.Membership.Node(name)
	return n != nil && n.Back && n.Host.Storage == nil && n.Host.Service.Stopped()
}

// describeSourceCounts returns a phrase that counts the sources by kind, such as "2 volumes and 1 image".
func describeSourceCounts(list []document.DataSource) string {
	counts := map[string]int{}
	for _, s := range list {
		if s.File {
			counts["file"]++
		} else {
			counts[s.Kind]++
		}
	}
	var parts []string
	for _, kind := range []string{state.DataVolume, state.DataDirectory, "file", state.DataImage} {
		if n := counts[kind]; n > 0 {
			parts = append(parts, words.Count(n, kind, strings.Replace(kind, "directory", "directorie", 1)+"s"))
		}
	}
	return words.List(parts)
}

func databasesOf(sources []document.DataSource) (list []state.Database) {
	for _, s := range sources {
		if s.LeftOut == "" {
			list = append(list, s.Databases...)
		}
	}
	return list
}

// describeDatabaseCopyMethods returns one sentence for each method by which the databases in sources are copied.
func describeDatabaseCopyMethods(sources []document.DataSource) (text string) {
	for _, group := range words.GroupBy(databasesOf(sources), func(db state.Database) string { return db.Method }) {
		text += ". Copies " + data.DescribeDatabaseList(group) + " " + group[0].MethodWords()
	}
	return text
}

// defaultDatabasePauseLimit is the longest time for which a database is paused if its source sets no pause_max.
const defaultDatabasePauseLimit = 30 * time.Second

// warnOfPausedDatabases adds a hazard for the database servers that step s pauses while it copies their files.
func (p *DataBackupPlanner) warnOfPausedDatabases(s document.Step) {
	paused := slices.DeleteFunc(databasesOf(s.Data.Sources), func(db state.Database) bool {
		return db.Method != state.ByPause || db.Kind == state.SQLite
	})
	if len(paused) == 0 {
		return
	}
	limit := defaultDatabasePauseLimit
	for _, d := range s.Data.Sources {
		if d.PauseSeconds > 0 { // One pause_max applies to all sources of a step.
			limit = time.Duration(d.PauseSeconds) * time.Second
		}
	}
	p.AddHazard(diag.DatabasePaused, s.ID, "", "Clients of %s wait for up to %s, while the files are copied on the host",
		data.DescribeDatabaseList(paused), words.Span(limit))
}

// markUnsafeStoreCopies records in step s each data store whose files it reads while the store is running, although the
// store's manual forbids that. It adds a hazard unless the configuration declares that the copy is not needed.
func (p *DataBackupPlanner) markUnsafeStoreCopies(s document.Step) {
	sources := p.Cluster.Sources
	for _, n := range lists.Filter(p.BackupNeeds, func(n *cluster.Need) bool { return n.Block.Name == s.Backup }) {
		for _, u := range sources.RunningUnsafeStores(n) {
			read := lists.FindPointer(s.Data.Sources, func(d *document.DataSource) bool {
				return d.ID() == u.CopiedSource.ID() && d.LeftOut == ""
			})
			if read == nil || u.IsSafeFromNowOn() {
				continue
			}
			read.UnsafeStores = lists.AppendIfAbsent(read.UnsafeStores, u.UnsafeStore)
			if !sources.IsStoreCoveredElsewhere(n, u) {
				p.Plan.Hazards = append(p.Plan.Hazards, document.Hazard{
					Code: diag.StoreUnsupported, Step: s.ID, Node: read.Node,
					Text: u.Reason() + ".", Remedy: sources.UnsafeStoreRemedy(u),
				})
			}
		}
	}
}

// warnOfDatabasesWithoutVolume adds a hazard for the databases that can't be backed up because their files are in no
// named volume or bind mount.
func (p *DataBackupPlanner) warnOfDatabasesWithoutVolume() {
	if list := p.Cluster.Sources.UnprotectedDatabases(); len(list) > 0 {
		p.AddHazard(diag.DatabaseHomeless, 0, "", "The files of %s are not in a named volume or a bind mount",
			data.DescribeDatabaseList(list))
	}
}

// describeDumps returns one sentence for each dump in sources, which states how the dump is made.
func describeDumps(sources []document.DataSource) (text string) {
	for _, s := range sources {
		switch {
		case s.Dump == nil || s.LeftOut != "":
		case s.Dump.Kind != "":
			text += ". " + s.ID() + " is " + s.Dump.Words()
		default:
			text += fmt.Sprintf(". %s is the output of %q in the container of %s", s.ID(),
				strings.Join(s.Dump.Command, " "), s.Dump.Service)
		}
	}
	return text
}

// describeIncrementalStep returns the description of a step that stores sources incrementally with restic.
func (p *DataBackupPlanner) describeIncrementalStep(n *cluster.Need, sources []document.DataSource) string {
	text := fmt.Sprintf("Reads %s, and stores what has changed since the last backup in repository %q, with restic",
		sourceNames(sources), n.Block.Repository)
	if n.Block.Direct {
		text += ". The hosts write to the storage themselves"
	}
	return text
}

// containerHasHealthCheck reports whether the named standalone container on the given node has a health check.
func (p *DataBackupPlanner) containerHasHealthCheck(node, name string) bool {
	n := p.Cluster.Membership.Node(node)
	if n == nil || n.Host.Storage == nil {
		return false
	}
	return slices.ContainsFunc(n.Host.Storage.Containers, func(c state.LocalContainer) bool {
		return c.Name == name && c.HealthCheck
	})
}

// warnOfPausedContainers adds hazards for the services and containers that step s may pause to get a consistent copy of
// their files.
func (p *DataBackupPlanner) warnOfPausedContainers(s document.Step) {
	var users, routed []string
	limit := 0
	for _, d := range s.Data.Sources {
		if d.LeftOut != "" {
			continue
		}
		checked := lists.Filter(d.Containers, func(name string) bool { return p.containerHasHealthCheck(d.Node, name) })
		if slices.ContainsFunc(d.Databases, func(db state.Database) bool { return db.Method == state.ByPause }) {
			routed = lists.AppendIfAbsent(routed, checked...)
		}
		if d.PauseSeconds > 0 {
			others := lists.Filter(d.Containers, func(name string) bool { return !slices.Contains(checked, name) })
			users = slices.Concat(users, d.Services, others)
			limit = d.PauseSeconds
		}
	}
	if len(routed) > 0 {
		p.AddHazard(diag.DatabasePaused, s.ID, "", "%s may be paused for a database, "+
			"and is then unhealthy until its next health check. A proxy such as Traefik drops its route for that time",
			words.Few(routed, 8))
	}
	slices.Sort(users)
	if users = slices.Compact(users); len(users) > 0 {
		p.AddHazard(diag.ContainersPaused, s.ID, "",
			"%s may be paused for up to %s, if %s files change while they are read", words.Few(users, 8),
			words.Span(time.Duration(limit)*time.Second), words.Plural(len(users), "its", "their"))
	}
}

// warnOfOmittedIncrementalSources adds hazards for the incremental sources that step s leaves out. It adds one per
// cause, because a missing restic affects many sources.
func (p *DataBackupPlanner) warnOfOmittedIncrementalSources(s document.Step) {
	left := lists.Filter(s.Data.Sources, func(d document.DataSource) bool { return d.Incremental && d.LeftOut != "" })
	for _, group := range words.GroupBy(left, func(d document.DataSource) string { return d.LeftOut }) {
		node := group[0].Node
		if slices.ContainsFunc(group, func(d document.DataSource) bool { return d.Node != node }) {
			node = ""
		}
		p.AddHazard(diag.DataLeftOut, s.ID, node, "%s %s not in the backup: %s",
			words.Few(lists.Map(group, document.DataSource.ID), 8),
			words.Plural(len(group), "is", "are"), words.Clause(group[0].LeftOut))
		if p.startsDockerOnUncheckedNode(node) {
			p.Plan.Hazards[len(p.Plan.Hazards)-1].Remedy = backUpAfterwardsRemedy
		}
	}
}

// warnOfUnresolvedComposeFiles adds a hazard for each node with Compose projects that refer to files whose paths can't
// be determined. Projects whose directory is backed up are skipped.
func (p *DataBackupPlanner) warnOfUnresolvedComposeFiles() {
	for _, n := range p.Cluster.Membership.Nodes {
		if n.Host.Storage == nil {
			continue
		}
		var gaps []string
		for _, c := range n.Host.Storage.Containers {
			if len(c.ProjectGaps) > 0 && p.isContainerBackedUp(n, c) && !p.isDirectoryBackedUp(n, c.ProjectDirectory) {
				gaps = lists.AppendIfAbsent(gaps, c.ProjectGaps...)
			}
		}
		if len(gaps) > 0 {
			p.Plan.Hazards = append(p.Plan.Hazards, document.Hazard{
				Code: diag.DataUnprotected,
				Node: n.Declared.Name,
				Text: "Compose on " + n.Declared.Name + " may need files that no backup holds: " +
					strings.Join(gaps, "; ") + ".",
				Remedy: "The containers would be restored without these files. " +
					"Write each path without a variable or ~, or add a directory block for the project's directory.",
			})
		}
	}
}

func (p *DataBackupPlanner) isContainerBackedUp(n *cluster.Node, c state.LocalContainer) bool {
	if !c.IsStandalone() || c.Excluded {
		return false
	}
	return slices.ContainsFunc(p.Cluster.Declared.Backups, func(b schema.Backup) bool {
		return b.Applications != nil && state.IncludesApplication(b.Included(), c.Application()) &&
			applications.IncludesContainer(b.Applications, c.Name, n.Declared.Name)
	})
}

func (p *DataBackupPlanner) isDirectoryBackedUp(n *cluster.Node, dir string) bool {
	return slices.ContainsFunc(p.Cluster.Sources.All, func(s *cluster.Source) bool {
		return s.Kind == state.DataDirectory && s.Node == n.Declared.Name && state.IsPathWithin(dir, s.Path)
	})
}
