package data

import (
	"fmt"
	"slices"
	"time"

	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/words"
	"github.com/requeen/requeen/plan/document"
)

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

// resticLack is why restic can't restore a source on a node. A stream is read by requeen's machine, and n may be
// nil for one.
func (p *Planner) resticLack(b *state.Backup, held state.BackupData, n *cluster.Node) state.ResticLack {
	here := p.cluster.Observed.Restic
	switch snapshot := b.SnapshotOf(held); {
	case snapshot.ID == "":
		return state.ResticLack{}
	case snapshot.Stream || n == nil:
		return here.LackHere()
	}
	return here.LackOn(&n.Host)
}

// resticRefusal returns a lack as the refusal of a source. Its reason names no source, so that it is said once.
func resticRefusal(id string, lack state.ResticLack) *dataRefusal {
	return &dataRefusal{id: id, code: diag.ResticMissing, node: lack.Node, reason: "The backup is incremental, but " + lack.Reason, remedy: words.Sentence(lack.Remedy)}
}
