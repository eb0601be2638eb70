package data

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/applications"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/database"
	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/words"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/schema"
)

// protectionHazards name what the applications use and no block takes, and the nodes of which that
// is not known.
func (p *Planner) ProtectionHazards(needs []*cluster.Need) {
	wasAsked := slices.ContainsFunc(p.cluster.Nodes, func(n *cluster.Node) bool { return n.Host.Storage != nil })
	if !wasAsked || p.in.Restore != "" || p.in.Prune {
		return
	}
	var names []string
	for _, s := range p.cluster.Protections(needs) {
		if s.IsUnprotected() && s.Unreadable == "" {
			p.plan.Unprotected = append(p.plan.Unprotected, document.UnprotectedSource{Source: s.ID(), Node: s.Node, Bytes: s.Bytes, Services: s.Services, Containers: s.Containers})
			names = append(names, s.Words())
		}
	}
	if len(names) > 0 {
		p.hazard(diag.DataUnprotected, 0, "", "No backup holds %s", words.Few(names, 8))
	}
	if ids := p.cluster.Inventory().Uncovered(); len(ids) > 0 {
		text, remedy := applications.UncoveredWords(ids)
		p.plan.Hazards = append(p.plan.Hazards, document.Hazard{Code: diag.DataUnprotected, Text: text, Remedy: remedy})
	}
	p.homelessHazard()
	p.projectHazards()
	if isFirst := len(applications.NewestBackups(p.cluster.Declared.Cluster.Name, p.cluster.Observed.Repositories)) == 0; isFirst {
		for _, w := range p.cluster.StartFirstWarnings() {
			p.plan.Hazards = append(p.plan.Hazards, document.Hazard{Code: w.Code, Text: w.Text, Remedy: w.Remedy})
		}
	}
	if nodes := p.cluster.Inventory().Unchecked; len(nodes) > 0 {
		p.plan.NotChecked = slices.Clone(nodes)
		p.hazard(diag.NodeNotChecked, 0, "", "The volumes, files and images of %s were not checked", words.Few(nodes, 8))
	}
}

// foundWords counts found sources by their kinds.
func foundWords(list []document.DataSource) string {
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

// databaseWords returns a sentence for each method by which the databases of sources are copied.
func databaseWords(sources []document.DataSource) (text string) {
	for _, group := range words.Alike(databasesOf(sources), func(db state.Database) string { return db.Method }) {
		text += ". Copies " + databaseNames(group) + " " + group[0].MethodWords()
	}
	return text
}

// copyPause is for how long a database is paused at most where its source has no limit of its own.
const copyPause = 30 * time.Second

// pauseHazard names the database servers whose clients have to wait.
func (p *Planner) pauseHazard(s document.Step) {
	paused := slices.DeleteFunc(databasesOf(s.Data.Sources), func(db state.Database) bool { return db.Method != state.ByPause || db.Kind == state.SQLite })
	if len(paused) == 0 {
		return
	}
	limit := copyPause
	for _, d := range s.Data.Sources {
		if d.PauseSeconds > 0 { // one pause_max holds for all sources of a step
			limit = time.Duration(d.PauseSeconds) * time.Second
		}
	}
	p.hazard(diag.DatabasePaused, s.ID, "", "Clients of %s wait for up to %s, while the files are copied on the host", databaseNames(paused), words.Span(limit))
}

// unsupportedHazards names the stores whose files are read while they run, though their manuals forbid that.
func (p *Planner) unsupportedHazards(s document.Step) {
	for _, d := range s.Data.Sources {
		isKeptAtRest := slices.ContainsFunc(p.cluster.Sources, func(o *cluster.Source) bool {
			return o.ID() == d.ID() && (len(o.Quiesce) > 0 || o.Before != nil)
		})
		if d.LeftOut != "" || d.File {
			continue
		}
		for _, c := range p.cluster.WritersOf(d.Node, d.Volume, d.Path) {
			store, found := database.UnsupportedOf(state.ImageRepository(c.Image))
			if found && !isKeptAtRest {
				p.plan.Hazards = append(p.plan.Hazards, document.Hazard{Code: diag.StoreUnsupported, Step: s.ID, Node: d.Node, Remedy: store.Remedy,
					Text: fmt.Sprintf("%s of %s may not come back from %s: %s.", store.Title, cmp.Or(c.Service, c.Name), d.ID(), store.Reason)})
				break
			}
		}
	}
}

// homelessHazard names the databases that no backup can take.
func (p *Planner) homelessHazard() {
	if list := p.cluster.Homeless(); len(list) > 0 {
		p.hazard(diag.DatabaseHomeless, 0, "", "The files of %s are in no named volume and no bind mount", databaseNames(list))
	}
}

// dumpWords returns a sentence for each dump among sources.
func dumpWords(sources []document.DataSource) (text string) {
	for _, s := range sources {
		switch {
		case s.Dump == nil || s.LeftOut != "":
		case s.Dump.Kind != "":
			text += ". " + s.ID() + " is " + s.Dump.Words()
		default:
			text += fmt.Sprintf(". %s is the output of %q in the container of %s", s.ID(), strings.Join(s.Dump.Command, " "), s.Dump.Service)
		}
	}
	return text
}

// incrementalWords says how restic stores the sources of a step.
func (p *Planner) incrementalWords(n *cluster.Need, sources []document.DataSource) string {
	text := fmt.Sprintf("Reads %s, and stores what has changed since the last backup in %q, with restic", sourceNames(sources), n.Block.Repository)
	if n.Block.Direct {
		text += ". The hosts write to the storage themselves"
	}
	if bytes := p.bytesOfFormat3(n, sources); bytes > 0 {
		text += fmt.Sprintf(". The last backup has a restic repository for each source, and this one begins one for each node: it uploads all data once more (%s)", words.Size(bytes))
	}
	return text
}

// bytesOfFormat3 returns the size of the sources that the block's newest backup has in restic repositories of their own.
func (p *Planner) bytesOfFormat3(n *cluster.Need, sources []document.DataSource) (bytes int64) {
	r := p.cluster.Observed.Repository(n.Block.Repository)
	if r == nil {
		return 0
	}
	at := slices.IndexFunc(r.Backups, func(b state.Backup) bool { return b.Backup == n.Block.Name && b.Kind == state.KindRegular })
	if at < 0 {
		return 0
	}
	for _, s := range sources {
		if d := r.Backups[at].Source(s.ID()); d != nil && d.Folder == "" && r.Backups[at].SnapshotOf(*d).ID != "" {
			bytes += d.Bytes
		}
	}
	return bytes
}

// hasHealthCheck reports whether a container outside the swarm has a health check.
func (p *Planner) hasHealthCheck(node, name string) bool {
	n := p.cluster.Node(node)
	if n == nil || n.Host.Storage == nil {
		return false
	}
	return slices.ContainsFunc(n.Host.Storage.Containers, func(c state.LocalContainer) bool { return c.Name == name && c.HealthCheck })
}

// filesPauseHazard names what may be paused so that its files are of one moment.
func (p *Planner) filesPauseHazard(s document.Step) {
	var users, routed []string
	limit := 0
	for _, d := range s.Data.Sources {
		if d.LeftOut != "" {
			continue
		}
		checked := lists.Filter(d.Containers, func(name string) bool { return p.hasHealthCheck(d.Node, name) })
		if slices.ContainsFunc(d.Databases, func(db state.Database) bool { return db.Method == state.ByPause }) {
			routed = lists.AppendNew(routed, checked...)
		}
		if d.PauseSeconds > 0 {
			others := lists.Filter(d.Containers, func(name string) bool { return !slices.Contains(checked, name) })
			users, limit = slices.Concat(users, d.Services, others), d.PauseSeconds
		}
	}
	if len(routed) > 0 {
		p.hazard(diag.DatabasePaused, s.ID, "", "%s may be paused for a database, and is then unhealthy until its next health check. A proxy such as Traefik drops its route for that time", words.Few(routed, 8))
	}
	slices.Sort(users)
	if users = slices.Compact(users); len(users) > 0 {
		p.hazard(diag.ContainersPaused, s.ID, "", "%s may be paused for up to %s, if %s files change while they are read", words.Few(users, 8),
			words.Span(time.Duration(limit)*time.Second), words.Plural(len(users), "its", "their"))
	}
}

// leftOutHazards names the incremental sources that a step leaves out, once for each cause: a missing restic is
// that of many.
func (p *Planner) leftOutHazards(s document.Step) {
	left := lists.Filter(s.Data.Sources, func(d document.DataSource) bool { return d.Incremental && d.LeftOut != "" })
	for _, group := range words.Alike(left, func(d document.DataSource) string { return d.LeftOut }) {
		node := group[0].Node
		if slices.ContainsFunc(group, func(d document.DataSource) bool { return d.Node != node }) {
			node = ""
		}
		p.hazard(diag.DataLeftOut, s.ID, node, "%s %s not in the backup: %s", words.Few(lists.Map(group, document.DataSource.ID), 8),
			words.Plural(len(group), "is", "are"), words.Clause(group[0].LeftOut))
	}
}

// projectHazards name the files of Compose projects whose paths are not known, unless a backup has the project's directory.
func (p *Planner) projectHazards() {
	for _, n := range p.cluster.Nodes {
		if n.Host.Storage == nil {
			continue
		}
		var gaps []string
		for _, c := range n.Host.Storage.Containers {
			if len(c.ProjectGaps) > 0 && p.isStored(n, c) && !p.storesDirectory(n, c.ProjectDirectory) {
				gaps = lists.AppendNew(gaps, c.ProjectGaps...)
			}
		}
		if len(gaps) > 0 {
			p.plan.Hazards = append(p.plan.Hazards, document.Hazard{Code: diag.DataUnprotected, Node: n.Declared.Name,
				Text:   "Compose on " + n.Declared.Name + " may need files that no backup holds: " + strings.Join(gaps, "; ") + ".",
				Remedy: "The containers come back without them. Write such a path without a variable or ~, or give the project's directory a directory block."})
		}
	}
}

func (p *Planner) isStored(n *cluster.Node, c state.LocalContainer) bool {
	return c.IsStandalone() && !c.Excluded && slices.ContainsFunc(p.cluster.Declared.Backups, func(b schema.Backup) bool {
		return b.Applications != nil && state.Includes(b.Included(), c.Application()) && applications.TakesContainer(b.Applications, c.Name, n.Declared.Name)
	})
}

func (p *Planner) storesDirectory(n *cluster.Node, dir string) bool {
	return slices.ContainsFunc(p.cluster.Sources, func(s *cluster.Source) bool {
		return s.Kind == state.DataDirectory && s.Node == n.Declared.Name && state.Within(dir, s.Path)
	})
}
