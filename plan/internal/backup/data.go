package backup

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/base/cmdline"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/plan/internal/data"
	"github.com/requeen/requeen/plan/internal/draft"
	"github.com/requeen/requeen/schema"
)

// How long a service may take to come back to its scale. A run goes on after it: what
// was read is good, and the label is gone.
const ResumeTimeout = 300 * time.Second

// dataGroup is data that is read at one moment: sources that share a service, and the
// services that are down meanwhile.
type dataGroup struct {
	sources  []document.DataSource
	services []string
	before   []document.DataCommand
	after    []document.DataCommand
}

// NodesAtOnce is of how many nodes data are read side by side at least. Only the run knows
// for how many more its machine has the memory.
const NodesAtOnce = 2

// dataGroups joins the sources of a backup that share a service, in the order of the
// block, and those for which nothing is down and no command runs. Others stand alone:
// nobody is to be down longer than for its own data.
func (p *DataBackupPlanner) dataGroups(sources []*cluster.Source) []dataGroup {
	var groups []*dataGroup
	for _, d := range sources {
		g := &dataGroup{}
		g.take(p.dataSource(d), d)
		var rest []*dataGroup
		for _, other := range groups {
			if bothIdle := other.idle() && g.idle(); !bothIdle && !shares(other.services, g.services) {
				rest = append(rest, other)
				continue
			}
			other.join(g)
			g = other
		}
		groups = append(rest, g)
	}
	return lists.Map(groups, func(g *dataGroup) dataGroup { return *g })
}

// take adds a source; one that is left out keeps no service down and runs no command.
func (g *dataGroup) take(s document.DataSource, d *cluster.Source) {
	g.sources = append(g.sources, s)
	if s.LeftOut != "" {
		return
	}
	g.services = append(g.services, d.Quiesce...)
	if d.BeforeCommand != nil {
		g.before = append(g.before, dataCommand(d, d.BeforeCommand))
	}
	if d.AfterCommand != nil {
		g.after = append(g.after, dataCommand(d, d.AfterCommand))
	}
}

func (g *dataGroup) join(other *dataGroup) {
	g.sources = append(g.sources, other.sources...)
	g.before, g.after = append(g.before, other.before...), append(g.after, other.after...)
	g.services = lists.AppendIfAbsent(g.services, other.services...)
}

// idle tells whether nothing is at rest while the group is read.
func (g *dataGroup) idle() bool { return len(g.services)+len(g.before)+len(g.after) == 0 }

func shares(a, b []string) bool {
	return slices.ContainsFunc(a, func(s string) bool { return slices.Contains(b, s) })
}

func dataCommand(d *cluster.Source, c *schema.Command) document.DataCommand {
	return document.DataCommand{Source: d.ID(), Node: d.Node, Service: c.Service, Args: slices.Clone(c.Args), TimeoutSeconds: draft.Seconds(d.Timeout)}
}

// dataSource returns a source as a step has it.
func (p *DataBackupPlanner) dataSource(d *cluster.Source) document.DataSource {
	s := document.DataSource{Kind: d.Kind, Name: d.Name, Node: d.Node, Volume: d.Volume, Path: d.Path, Image: d.Image,
		Found: d.IsDiscovered, Anonymous: d.IsAnonymous, File: d.IsFile, Shared: d.IsShared, Bytes: d.Bytes, Layout: d.Layout,
		Consistency: d.Consistency, PauseSeconds: draft.Seconds(d.MaxPause), Quiesce: slices.Clone(d.Quiesce),
		MayShrink: d.ShrinkAllowance.MayEntireSourceShrink, MayShrinkFiles: slices.Clone(d.ShrinkAllowance.FilePatterns), Crashing: p.Cluster.Workloads.CrashingWorkloadsUsing(d), Unused: p.Cluster.Workloads.IsUnused(d),
		Incremental: d.Incremental, Direct: d.Direct, Exclude: slices.Clone(d.Exclude), TimeoutSeconds: draft.Seconds(d.Timeout), Continue: d.IsOptional}
	s.IsLeftBehind, s.IsAccepted = d.IsOldCopy(), p.Cluster.Homes.IsAcceptedSinceLastBackup(d)
	s.IsOtherDirectory, s.IsRenewed = p.Cluster.Homes.DirectoryFault(d).IsOtherDirectory(), p.Cluster.Homes.WasRedeployedWithNewData(d)
	s.Fork = p.Cluster.History.ForkOf(d, p.In.Now)
	s.RestoredFrom = p.Cluster.History.RevertedToBackupID(d, p.In.Now)
	s.Durability, s.DeclaredNode = d.Durability, d.DeclaredNode
	if away := p.Cluster.Homes.OnlyMisplacedNode(d.ID()); away != nil {
		s.AwayOn = away.Declared.Name
	}
	if len(d.Applications) > 0 {
		s.Application, s.OtherApplications = d.Applications[0], append([]string(nil), d.Applications[1:]...)
	}
	for _, o := range d.OwnedPaths {
		if d.IsDiscovered && !o.IsFolder { // a panel clones a project's folder anew for each deployment
			s.Owned = append(s.Owned, state.OwnedPath{Path: o.Path, Applications: o.Applications})
		}
	}
	if d.HasAutomaticConsistency {
		s.Services, s.Containers, s.Databases = slices.Clone(d.Services), slices.Clone(d.Containers), slices.Clone(d.Databases)
	}
	if d.Incremental {
		for i, db := range s.Databases {
			s.Databases[i] = db.Incrementally()
		}
	}
	if d.Dump != nil {
		s.Dump = data.DumpSettingsFromConfig(d.Dump)
		s.Dump.Mounts = p.Cluster.Sources.PossibleDatabaseMounts(d.Dump.Service)
		for _, home := range p.Cluster.Homes.All().OfService(d.Dump.Service) {
			if away := p.Cluster.Homes.OnlyMisplacedNode(home.ID); away != nil {
				s.AwayOn = away.Declared.Name
			}
		}
	}
	if d.IsOptional {
		if o := p.Cluster.Sources.ReadObstacle(d); o.Code != "" {
			s.LeftOut = words.Sentence(o.Text)
			if d.IsDiscovered && p.startsDockerOnUncheckedNode(d.Node) {
				s.LeftOut = "Docker was not running on " + d.Node + " when the plan was made."
			}
		}
	}
	return s
}

// BackupSteps are the steps on a backup's data. They come before the manager is stopped:
// the services are down only while their own data is read, and what is copied of the
// swarm then holds them at their scale again. fallback is a node for a step of which no
// source's host can be reached.
func (p *DataBackupPlanner) BackupSteps(n *cluster.Need, fallback *cluster.Node) {
	for _, g := range p.dataGroups(n.Sources) {
		p.dataGroupSteps(n, g, fallback)
	}
}

func (p *DataBackupPlanner) dataGroupSteps(n *cluster.Need, g dataGroup, fallback *cluster.Node) {
	at, with := p.dataNodes(g, fallback)
	waitsForHome := func(name string) bool { return cluster.WaitsForHome(p.Cluster.Observed, name) }
	g.services = slices.DeleteFunc(g.services, waitsForHome) // the end of a stop would untie them
	step := func(kind document.Kind, risk document.Risk, timeout time.Duration, work document.DataWork, reason string) {
		p.AddNodeStep(at, document.Step{Kind: kind, With: with, Backup: n.Block.Name, Repository: n.Block.Repository, Data: &work, Risk: risk,
			TimeoutSeconds: draft.Seconds(timeout), Reason: words.Sentence(reason)})
	}
	names := sourceNames(g.sources)
	stop := p.stopTime(g.services)
	if len(g.services)+len(g.before) > 0 {
		step(document.Quiesce, document.Interrupts, g.beforeTime()+stop, document.DataWork{Services: g.services, Commands: g.before, Sources: g.sources, StopSeconds: draft.Seconds(stop)},
			fmt.Sprintf("Prepares %s for backup %q%s", names, n.Block.Name, quiesceWords(g)))
	}
	step(document.ArchiveData, document.Safe, stop+g.readTime(), document.DataWork{Services: g.services, Sources: g.sources, StopSeconds: draft.Seconds(stop)}, p.archiveReason(n, g))
	if len(g.services)+len(g.after) > 0 {
		step(document.Resume, document.Safe, ResumeTimeout+g.commandTime(g.after), document.DataWork{Services: g.services, Commands: g.after, Sources: g.sources}, resumeReason(g))
	}
}

// dataNodes are the nodes of what is read.
func (p *DataBackupPlanner) dataNodes(g dataGroup, fallback *cluster.Node) (at *cluster.Node, with []string) {
	for _, s := range g.sources {
		switch {
		case s.LeftOut != "":
		case at == nil:
			at = p.Cluster.Membership.Node(s.Node)
		case s.Node != at.Declared.Name && !slices.Contains(with, s.Node):
			with = append(with, s.Node)
		}
	}
	if at == nil {
		return fallback, nil
	}
	return at, with
}

// stopTime is how long the services' tasks may take to end, 0 for no services.
func (p *DataBackupPlanner) stopTime(services []string) time.Duration {
	if len(services) == 0 {
		return 0
	}
	grace := document.StopGrace
	for _, name := range services {
		if p.Cluster.Observed.Swarm == nil {
			break
		}
		if s := p.Cluster.Observed.Swarm.Service(name); s != nil {
			grace = max(grace, time.Duration(s.StopGraceSeconds)*time.Second)
		}
	}
	return grace + document.StopPatience
}

// beforeTime is what the commands that come before may take. One that runs in a service is
// preceded by the service's return, where a cut run has left it without tasks.
func (g dataGroup) beforeTime() time.Duration {
	sum := g.commandTime(g.before)
	if slices.ContainsFunc(g.before, func(c document.DataCommand) bool { return c.Service != "" }) {
		sum += ResumeTimeout
	}
	return sum
}

func (g dataGroup) commandTime(list []document.DataCommand) time.Duration {
	sum := 0
	for _, c := range list {
		sum += c.TimeoutSeconds
	}
	return time.Duration(sum) * time.Second
}

// readTime is what the reading may take: sources of one node one after the other, and of
// no more nodes at once than NodesAtOnce, with the time to see that the services were
// down all the while.
func (g dataGroup) readTime() time.Duration {
	perNode, all, most := map[string]int{}, 0, 0
	for _, s := range g.sources {
		perNode[s.Node] += s.TimeoutSeconds
		all += s.TimeoutSeconds
		most = max(most, perNode[s.Node])
	}
	if len(perNode) > NodesAtOnce {
		most += (all - most) / NodesAtOnce
	}
	return time.Duration(most)*time.Second + time.Minute
}

func sourceNames(list []document.DataSource) string {
	var names []string
	var found []document.DataSource
	for _, s := range list {
		switch {
		case s.Found:
			found = append(found, s)
		case s.DeclaredNode != "":
			names = append(names, fmt.Sprintf("%s %q on %s (moved from %s)", s.Kind, s.Name, s.Node, s.DeclaredNode))
		default:
			names = append(names, fmt.Sprintf("%s %q on %s", s.Kind, s.Name, s.Node))
		}
	}
	if len(found) > 0 {
		names = append(names, "the applications' data ("+describeSourceCounts(found)+")")
	}
	return words.List(names)
}

func quiesceWords(g dataGroup) string {
	parts := lists.Map(g.before, func(c document.DataCommand) string { return "runs " + commandWords(c) })
	if len(g.services) > 0 {
		parts = append(parts, fmt.Sprintf("scales %s to 0, and the swarm remembers the old scale", words.List(g.services)))
	}
	return ": " + strings.Join(parts, "; ")
}

// commandWords are a command and where it runs.
func commandWords(c document.DataCommand) string {
	text := strings.Join(c.Args, " ")
	if c.Service != "" {
		return fmt.Sprintf("%q in a container of %s on %s", text, c.Service, c.Node)
	}
	return fmt.Sprintf("%q on the host %s", text, c.Node)
}

func (p *DataBackupPlanner) archiveReason(n *cluster.Need, g dataGroup) string {
	down := ""
	if len(g.services) > 0 {
		down = fmt.Sprintf(". Until that is done, %s %s down", words.List(g.services), words.Plural(len(g.services), "stays", "stay"))
	}
	rest := down + describeDatabaseCopyMethods(g.sources) + describeDumps(g.sources)
	if n.Block.Incremental {
		return p.describeIncrementalStep(n, g.sources) + rest
	}
	object := "it"
	isNamed := func(s document.DataSource) bool { return !s.Found } // Found sources share one name.
	if len(g.sources) > 1 && slices.ContainsFunc(g.sources, isNamed) {
		object = "the data"
	}
	storage := describeStorageEncryption(p.Cluster.Declared, n.Block.Repository, object)
	return fmt.Sprintf("Reads %s, %s%s", sourceNames(g.sources), storage, rest)
}

func resumeReason(g dataGroup) string {
	var parts []string
	if len(g.services) > 0 {
		parts = append(parts, fmt.Sprintf("scales %s back up", words.List(g.services)))
	}
	for _, c := range g.after {
		parts = append(parts, "runs "+commandWords(c))
	}
	return words.Capital(strings.Join(parts, "; "))
}

// BackupUnmet is the unmet goal of a backup of which data can't be read that it must have.
func (p *DataBackupPlanner) BackupUnmet(n *cluster.Need) *cluster.Unmet {
	for _, d := range n.Sources {
		if d.IsOptional {
			continue
		}
		if o := p.Cluster.Sources.ReadObstacle(d); o.Code != "" {
			return &cluster.Unmet{Code: o.Code, About: n.Goal(), Node: d.Node, Because: o.Because,
				Reason: fmt.Sprintf("%s. A new one needs %s, which can't be read: %s.", words.Capital(n.Reason), d.ID(), o.Text), Remedy: p.wayBack(d) + diag.Remedy(o.Code)}
		}
	}
	return nil
}

// wayBack is how a volume that is gone comes back out of a backup, "" where it is there, or no backup
// holds any of it.
func (p *DataBackupPlanner) wayBack(d *cluster.Source) string {
	n := p.Cluster.Membership.Node(d.Node)
	if n == nil || d.Kind != schema.DataVolume {
		return ""
	}
	if v := n.Host.Volume(d.Volume); v == nil || v.Looked != state.Absent || p.finder.CopyOfLostData(d.ID()) == nil {
		return ""
	}
	return "To restore it before a service starts with an empty one: " +
		p.Offer(cmdline.PlanRestore(cmdline.Latest, d.ID())) + ". "
}

// ResumeHazard tells of services that get back what a cut run took from them.
func (p *DataBackupPlanner) ResumeHazard(s document.Step) {
	if names := cluster.ServicesLeftStopped(p.Cluster.Observed); s.GivesScaleBack() && len(names) > 0 {
		p.AddHazard(diag.ServicesAtRest, s.ID, "", "%s %s had no tasks since a run was interrupted", words.List(names), words.Plural(len(names), "has", "have"))
	}
}

func (p *DataBackupPlanner) QuiesceHazards(s document.Step) {
	if s.Data == nil { // they are kept away from data that are restored
		return
	}
	if len(s.Data.Services) > 0 {
		// They are seen down twice: before anything is read, and once more right then.
		longest := (2*s.Data.StopTime() + dataGroup{sources: s.Data.Sources}.readTime() + time.Minute - 1).Truncate(time.Minute)
		p.AddHazard(diag.ServicesStop, s.ID, "", "%s %s down for up to %s, while %s %s read", words.List(s.Data.Services), words.Plural(len(s.Data.Services), "is", "are"),
			words.Span(longest), sourceNames(s.Data.Sources), words.Plural(len(s.Data.Sources), "is", "are"))
	}
	if p.Cluster.Observed.Swarm == nil {
		return
	}
	for _, name := range s.Data.Services {
		if v := p.Cluster.Observed.Swarm.Service(name); v != nil && v.Mode == state.ModeGlobal {
			p.AddHazard(diag.GlobalStops, s.ID, "", "%s is a global service, so it stops on every node", name)
		}
	}
}

func (p *DataBackupPlanner) ArchiveHazards(s document.Step) {
	var live []string
	p.warnOfPausedDatabases(s)
	p.markUnsafeStoreCopies(s)
	p.warnOfPausedContainers(s)
	p.warnOfOmittedIncrementalSources(s)
	for _, d := range s.Data.Sources {
		switch {
		case d.LeftOut != "" && d.Incremental: // warnOfOmittedIncrementalSources
		case d.LeftOut != "":
			p.AddHazard(diag.DataLeftOut, s.ID, d.Node, "%s is not in the backup: %s", d.ID(), words.Clause(d.LeftOut))
		case d.Kind == state.DataImage, d.Consistency == state.DataPaused, len(d.Databases) > 0:
		case d.Found:
			live = append(live, d.ID())
		case d.Consistency == state.DataLive:
			p.AddHazard(diag.DataWhileWritten, s.ID, d.Node, "%s on %s may be written to while it is read", d.ID(), d.Node)
		}
	}
	if len(live) > 0 {
		p.Plan.Hazards = append(p.Plan.Hazards, document.Hazard{Code: diag.DataWhileWritten, Step: s.ID,
			Text:   fmt.Sprintf("%s %s read while the applications run. Such a copy may lack files that are being moved, and a database of a kind that requeen does not know may not start from it.", words.Some(live), words.Plural(len(live), "is", "are")),
			Remedy: `To stop such a database while it is read, give its volume a block in the backup, with node = "NODE" and quiesce = ["SERVICE"].`})
	}
}

// reads tells whether the plan reads a source of data for a backup.
func (p *DataBackupPlanner) reads(backup, id string) bool {
	return slices.ContainsFunc(p.Plan.Steps, func(s document.Step) bool {
		return s.Kind == document.ArchiveData && s.Backup == backup && slices.ContainsFunc(s.Data.Sources, func(d document.DataSource) bool { return d.ID() == id && d.LeftOut == "" })
	})
}
