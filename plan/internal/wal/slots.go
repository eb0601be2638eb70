// Package wal plans what the point_in_time blocks need: replication slots, the deletion of expired WAL, and the replays
// of restores.
package wal

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/application/database"
	"github.com/requeen/requeen/internal/base/cmdline"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/cluster/restorepoint"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/state/walchain"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/plan/internal/draft"
	"github.com/requeen/requeen/plan/internal/selection"
)

// Planner adds the steps on PostgreSQL's WAL to a draft plan.
type Planner struct{ *draft.Draft }

// stepTimeout limits a step, which may have to store all the WAL that a server has kept.
const stepTimeout = time.Hour

// server is a running PostgreSQL server on a declared node.
type server struct {
	state.LocalDatabase
	name string
	node *cluster.Node
}

func (p Planner) servers() (servers []server) {
	for _, n := range p.Cluster.Membership.Nodes {
		if n.Doubt != nil || n.Host.Storage == nil {
			continue
		}
		for _, d := range n.Host.Storage.Databases {
			if name := n.Host.Storage.DatabaseName(d); d.Kind == state.PostgreSQL && name != "" {
				servers = append(servers, server{d, name, n})
			}
		}
	}
	return servers
}

func (p Planner) serversOf(database string) []server {
	return lists.Filter(p.servers(), func(s server) bool { return s.name == database })
}

func (p Planner) archiveOf(database string) walchain.Archive {
	return cluster.WALArchive(p.Cluster.Declared, p.Cluster.Observed, database)
}

// mayChangeSlots reports whether the servers stay as they were observed. The backup that follows a recovery or a
// restore has a plan of its own, which finds the restored servers.
func (p Planner) mayChangeSlots() bool {
	return p.Cluster.Quorum.IsSwarmUsable() && p.Plan.Recovery == nil && !p.In.NoLock && !p.IsAnotherRunActive() &&
		!slices.ContainsFunc(p.Plan.Steps, document.Step.RestoresData)
}

// PlanSlots adds the steps that make the declared databases keep their WAL, and makes a backup due where the stored WAL
// has no base backup. It has to run before the backups are planned.
func (p Planner) PlanSlots() {
	if !p.mayChangeSlots() {
		return
	}
	for _, n := range p.TargetedBackupNeeds() {
		if n.Repo == nil || n.Unmet {
			continue
		}
		for _, database := range n.Block.WALDatabases() {
			p.planSlot(n, database)
		}
	}
}

func (p Planner) planSlot(n *cluster.Need, database string) {
	s, isFit := p.fitServer(n, database)
	archive := p.archiveOf(database)
	if !isFit || len(archive.Unlisted) == len(n.Block.Places()) {
		return
	}
	work := &document.WALWork{Database: database, Repositories: n.Block.Places()}
	switch {
	case s.WAL.KeptFrom == 0:
		notice := slotNotice(s, archive)
		reason := "Creates a replication slot in " + database + ", and stores its WAL. " + notice +
			" If that limit is removed, the schedule drops the slot."
		p.addStep(s, document.CreateSlot, work, reason, notice)
	case !archive.IsContinuedBy(s.WAL):
		p.addStep(s, document.StoreWAL, work, "Stores the WAL of "+database+", which continues none that is stored.", "")
	case !archive.HasGap():
		return
	}
	if !n.Due && !n.Met && !p.In.First {
		n.Due, n.Reason = true, "the WAL of "+database+" needs a base backup"
	}
}

// slotNotice returns what the user has to know before a server gets a replication slot.
func slotNotice(s server, archive walchain.Archive) string {
	notice := fmt.Sprintf("The server keeps its WAL until that is stored, up to %s (max_slot_wal_keep_size).",
		words.Size(s.WAL.KeepLimitBytes)) + database.OtherSlotsNotice(s.WAL.OtherSlots)
	if archive.WasSlotDropped(s.LocalDatabase) {
		notice += " " + database.SlotDroppedNotice
	}
	return notice
}

func (p Planner) addStep(s server, kind document.Kind, work *document.WALWork, reason, notice string) {
	p.AddNodeStep(s.node, document.Step{
		Kind: kind, WAL: work, Risk: document.Safe, TimeoutSeconds: draft.Seconds(stepTimeout), Reason: reason, Notice: notice,
	})
}

// remedyForAbsentServer returns what to do about a database that is not deployed.
func (p Planner) remedyForAbsentServer(database string) string {
	source := restorepoint.Source{CopyIn: func(b *state.Backup) *state.BackupData {
		return lists.FindPointer(b.Data, func(d *state.BackupData) bool { // A backup of an idle volume lacks the server.
			return !d.IsIdleVolume() && slices.Contains(p.DatabasesIn(b.ID, *d), database)
		})
	}}
	isWhole := func(b *state.Backup) bool { return !b.IsPartial() }
	point := p.Cluster.History.Choose(restorepoint.Of(source, restorepoint.Recovery).In(isWhole))
	if point.Backup == nil {
		return "Deploy it, or remove it from the point_in_time block."
	}
	return "If it was removed on purpose, remove it from the point_in_time block. Otherwise restore it, " +
		"because a new deployment may start empty: " +
		p.OfferLostData(cmdline.PlanRestore(point.Backup.ID, selection.SelectAllMissingParts), point.Copy.ID())
}

// fitServer returns the only server of a database if its WAL can be stored. Otherwise it adds an unmet goal, unless the
// database is only stopped or out of sight.
func (p Planner) fitServer(n *cluster.Need, database string) (_ server, isFit bool) {
	refuse := func(node, cause, remedy string) (server, bool) {
		if !p.In.First { // The backup before or after a restore does not fail for this.
			p.AddUnmetGoal(cluster.Unmet{
				Code: diag.WALRefused, About: cluster.WALGoal(database), Node: node,
				Reason: fmt.Sprintf("The WAL of %s can't be stored, because %s.", database, words.Clause(cause)), Remedy: remedy,
			})
		}
		return server{}, false
	}
	servers := p.serversOf(database)
	switch {
	case len(servers) == 0 && p.mayBeStopped(database):
		return server{}, false
	case len(servers) == 0:
		known := lists.Map(p.servers(), func(s server) string { return s.name })
		remedy := words.DidYouMean(database, known, p.remedyForAbsentServer(database))
		return refuse("", "no PostgreSQL server runs under that name", remedy)
	case len(servers) > 1:
		return refuse("", fmt.Sprintf("%d PostgreSQL servers run under that name", len(servers)),
			"Run the primary as a service of its own, and name that one.")
	}
	s := servers[0]
	isBackedUp := slices.ContainsFunc(n.Sources, func(source *cluster.Source) bool {
		return slices.ContainsFunc(source.Databases, func(db state.Database) bool { return db.Name == database })
	})
	switch {
	case s.WAL == nil || s.WAL.Problem != nil && s.WAL.Problem.Code == "":
		// A server that is starting or is paused does not answer. The schedule reports a lasting failure.
		return p.silentServer(s, refuse)
	case s.WAL.Problem != nil:
		return refuse(s.node.Declared.Name, s.WAL.Problem.Text, s.WAL.Problem.Remedy)
	case !s.CanBeCopiedBy(state.ByBaseBackup):
		return refuse(s.node.Declared.Name, "some of its files lie on another mount, so it gets no online copy",
			"Keep its whole data directory, with pg_wal, in one volume.")
	case !isBackedUp && len(n.Quick) == 0:
		return refuse(s.node.Declared.Name, fmt.Sprintf("backup %q makes no online copy of its data", n.Block.Name),
			"Keep its data in a volume or directory that the applications block includes, and that has no quiesce.")
	}
	return s, isBackedUp
}

// silentServer refuses a server that has not answered, unless it has its slot already.
func (p Planner) silentServer(s server, refuse func(node, cause, remedy string) (server, bool)) (server, bool) {
	if s.HasWALSlot || s.WAL == nil {
		return server{}, false
	}
	return refuse(s.node.Declared.Name, "its server does not answer: "+s.WAL.Problem.Text,
		"Once it accepts connections from its own container: requeen apply")
}

// mayBeStopped reports whether a database that has no running server may have one later.
func (p Planner) mayBeStopped(database string) bool {
	isNamed := func(c state.LocalContainer) bool { return c.Name == database }
	isUnseen := func(n *cluster.Node) bool {
		storage := n.Host.Storage
		if storage == nil {
			return !n.Declared.Connection.None
		}
		return storage.AreDatabasesUnknown || slices.ContainsFunc(storage.Containers, func(c state.LocalContainer) bool {
			return isNamed(c) && !c.Running
		})
	}
	hasOtherKind := slices.ContainsFunc(p.Cluster.Membership.Nodes, func(n *cluster.Node) bool {
		return n.Host.Storage != nil && slices.ContainsFunc(n.Host.Storage.Databases, func(d state.LocalDatabase) bool {
			return n.Host.Storage.DatabaseName(d) == database
		})
	})
	isService := p.Cluster.Workloads.ServiceByName(database) != nil
	return !hasOtherKind && (isService || slices.ContainsFunc(p.Cluster.Membership.Nodes, isUnseen))
}

// PlanSlotRemovals adds a step for each replication slot whose database no block names any more. It has to run after the
// schedules are planned, because the former schedule would create the slot again.
func (p Planner) PlanSlotRemovals() {
	if !p.mayChangeSlots() || p.IsLimitedByTargetFlag() {
		return
	}
	for _, s := range p.servers() {
		if s.HasWALSlot && p.Cluster.Declared.WALBackup(s.name) == nil {
			const notice = "The WAL that is stored stays in the repository, and is no longer replayed."
			p.addStep(s, document.DropSlot, &document.WALWork{Database: s.name},
				"Drops the replication slot of "+s.name+", which no point_in_time block names. "+notice, notice)
		}
	}
}

// Summary returns a summary of the plan's steps on the WAL, or "" if there are none.
func (p Planner) Summary() string {
	var parts []string
	for _, s := range p.Plan.Steps {
		if s.WAL != nil && !s.WAL.PrecedesRestore {
			parts = lists.AppendIfAbsent(parts, s.WALAction())
		}
	}
	return strings.Join(parts, ", ")
}
