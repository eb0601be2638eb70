package restore

import (
	"slices"
	"time"

	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/cluster/lineage"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/plan/internal/data"
)

// Containers outside the swarm may need its networks, so they are made after their host has joined. That host is no
// empty one then. So the swarm records them as a restore of their own, which a new plan continues like any other.

const recordTimeout = 5 * time.Minute

func (p *Planner) chooseRefillContainers(newest *lineage.Candidate) {
	f := &p.refill
	f.containers = data.Restore{ID: p.data.ContainersRestoreID(newest), From: p.completed(newest), To: f.to, WithoutImages: p.Unreadable(newest) != ""}
	for _, r := range p.cluster.PendingRestores() {
		if p.awaitsRefill(r) {
			f.containers.InPlaceOf = append(f.containers.InPlaceOf, r.ID)
		}
	}
	lost, _ := p.data.ChooseContainers(&f.containers, func(c data.Container) bool {
		return slices.Contains(f.hosts, c.Node) && c.IsLost() && p.wantsPart(c.Held.ID())
	})
	f.lacks = append(f.lacks, lost...)
}

// awaitsRefill reports whether an interrupted restore brings containers alone, and the host of one has still to join.
// The refill of that host takes the restore's place.
func (p *Planner) awaitsRefill(r *cluster.PendingRestore) bool {
	c, _ := p.backupByID(r.Backup)
	if c == nil || !p.Refills() || len(r.Stopped) > 0 || slices.ContainsFunc(r.Sources, func(id string) bool { return c.Backup.Container(id) == nil }) {
		return false
	}
	hosts := p.refillHosts()
	return slices.ContainsFunc(r.Sources, func(id string) bool {
		held := c.Backup.Container(id)
		return slices.Contains(hosts, p.cluster.Successor(held.Node, held.NodeID))
	})
}

// recordRefillContainers plans the last step before the hosts join.
func (p *Planner) recordRefillContainers() {
	if r := p.refill.containers; len(r.Containers) > 0 {
		p.data.Step(p.cluster.Through(), document.Quiesce, document.Safe, recordTimeout, document.DataRestore{ID: r.ID, Backup: r.From.Backup.ID, InPlaceOf: r.InPlaceOf},
			"Notes in the swarm which containers come back after the join. If this run is interrupted, the next plan makes them")
	}
}

func (p *Planner) refillContainerSteps() {
	if r := p.refill.containers; len(r.Containers) > 0 {
		p.data.ContainerSteps(r, r.Containers, nil)
		p.data.Step(p.cluster.Through(), document.Resume, document.Safe, recordTimeout, document.DataRestore{ID: r.ID, Backup: r.From.Backup.ID, InPlaceOf: r.InPlaceOf},
			"Removes the note about the containers from the swarm")
	}
}
