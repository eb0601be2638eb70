package data

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
)

// A manifest does not have the owner and the mode of a source. These are what Docker gives a directory that it creates.
const (
	givenUpDirectoryOwner = "0:0"
	givenUpDirectoryMode  = "755"
)

// givenUpSource is a source whose loss is approved, with a backup that lists it.
type givenUpSource struct {
	state.BackupData
	backup *state.Backup
}

// givenUpSources returns the excluded or awaited sources without which the plan lets workloads start.
func (p *Planner) givenUpSources(r Restore) (list []givenUpSource) {
	for _, id := range lists.SortedUnique(slices.Clone(p.Plan.GivenUp)) {
		isLeftOut := state.AnyPatternMatchesID(p.In.Exclude, id) || cluster.IsRestorePending(p.Cluster.Observed, id)
		if !isLeftOut || !p.AcceptsLossOf(id) || includesSource(r.Sources, id) {
			continue
		}
		if b := p.Places.findBackupWithPart(id, r.From.Backup.ID); b != nil && b.Source(id) != nil {
			list = append(list, givenUpSource{*b.Source(id), b})
		}
	}
	return list
}

// givenUpMounts returns the host paths of the sources that are given up, because Swarm starts no task without them. No
// part of a network share is created on a local disk.
func (p *Planner) givenUpMounts(r Restore) (list []mountWithoutData) {
	for _, s := range p.givenUpSources(r) {
		place := p.Places.RestoreLocationOf(s.backup, s.BackupData)
		n := cmp.Or(p.Cluster.Membership.Node(place.Node), p.Cluster.Membership.Successor(s.Node, s.NodeID))
		e := state.ExcludedPath{
			Path: cmp.Or(place.Path, s.RealPath()), Node: s.Node, NodeID: s.NodeID, Machine: s.Machine, File: s.File,
			Owner: givenUpDirectoryOwner, Mode: givenUpDirectoryMode, Links: s.Links(),
		}
		if len(e.Links) > 0 {
			e.Real = s.RealPath()
		}
		mount := mountWithoutData{ExcludedPath: e, node: n, isGivenUp: true}
		if s.Layout != nil && e.Path == s.Subject() {
			mount.parents = s.Layout.Parents
		}
		if e.Path != "" && !s.Shared && isReachableAndIdentified(n) {
			list = append(list, mount)
		}
	}
	return list
}

// PrepareStartWithoutGivenUpData adds the steps and hazards for the given-up sources of a restore that restores nothing.
// It makes r wait for the services that somebody has scaled up in vain, and that can start once their directory exists.
func (p *Planner) PrepareStartWithoutGivenUpData(r *Restore) {
	isCreated := func(e mountWithoutData) bool { return e.isGivenUp && e.mayBeMissing() }
	p.addStepsCreatingEmptyDirectories(*r, isCreated)
	p.warnOfGivenUpSources(*r)
	for _, e := range lists.Filter(p.givenUpMounts(*r), isCreated) {
		place := &cluster.Source{Kind: state.DataDirectory, Path: e.Path}
		for _, a := range p.Cluster.Observed.Swarm.Applications {
			if a.IsToRun() && ServiceMountsAsData(&a, place) {
				r.ExtraWorkloadsToAwait.Services = lists.AppendIfAbsent(r.ExtraWorkloadsToAwait.Services, a.Name)
			}
		}
	}
}

// warnOfGivenUpSources adds a hazard for each source that is given up. The flag that gives it up is its approval.
func (p *Planner) warnOfGivenUpSources(r Restore) {
	for _, s := range p.givenUpSources(r) {
		h := document.Hazard{
			Code: diag.DataLeftBehind,
			Text: fmt.Sprintf("%s is given up, and is not restored. Its users start with whatever is there, "+
				"or with nothing, and backups read it again.", s.ID()),
			Remedy: "To go on waiting for the data instead, leave it out of -approve.",
		}
		if !slices.ContainsFunc(p.Plan.Hazards, func(o document.Hazard) bool { return o.Text == h.Text }) {
			p.Plan.Hazards = append(p.Plan.Hazards, h)
		}
	}
}
