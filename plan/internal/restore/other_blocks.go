package restore

import (
	"fmt"
	"slices"

	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/words"
	"github.com/requeen/requeen/plan/internal/data"
)

// lackingOfOtherBlocks says which data of the recovered applications only the backups of another block hold. A backup
// that is named by its ID is all that is wanted.
func (p *Planner) lackingOfOtherBlocks(r data.Restore) (texts []string) {
	if !p.meansLatest() || p.plan.Move != nil {
		return nil
	}
	var named []string
	for _, block := range p.cluster.Declared.Backups {
		other := p.NewestUsable(func(b *state.Backup) bool {
			return b.Backup == block.Name && b.Kind == state.KindRegular && p.timed.admits(b)
		})
		if other == nil || block.Name == r.From.Backup.Backup {
			continue
		}
		b := other.Backup
		for _, held := range b.Data {
			isData := held.Kind != state.DataImage && b.HoldsAny(held.ID()) && !held.Shared
			isWanted := p.wantsPart(held.ID()) && !p.data.IsNeedless(held) && !slices.Contains(named, held.ID())
			if !isData || !isWanted || !p.startsWithout(r, b, held) {
				continue
			}
			named = append(named, held.ID())
			texts = append(texts, fmt.Sprintf("%s is not restored: backup %s is made without it. Backup %s of %q (%s old) has it: requeen apply -restore=%[3]s -only=%[6]s",
				held.ID(), r.From.Backup.ID, b.ID, block.Name, words.Span(p.in.Now.Sub(b.TakenAt)), words.Argument(held.ID())))
		}
	}
	return texts
}

// startsWithout reports whether a recovery starts a user of another backup's source, and brings no copy of it.
func (p *Planner) startsWithout(r data.Restore, other *state.Backup, held state.BackupData) bool {
	b := r.From.Backup
	place, _ := p.cluster.PlaceOf(other, held)
	isExcluded := slices.ContainsFunc(b.Excluded, func(e state.ExcludedPath) bool { return e.Node == held.Node && state.Within(place.Path, e.Path) })
	covers := func(own state.BackupData) bool { // also under another name
		at, _ := p.cluster.PlaceOf(b, own)
		isSameVolume := place.Volume != "" && at.Volume == place.Volume
		isAbove := place.Path != "" && at.Path != "" && state.Within(place.Path, at.Path) && !isExcluded
		isSame := own.ID() == held.ID() || at.Node == place.Node && (isSameVolume || isAbove)
		return isSame && (own.Found || !own.Missing) // lackingFound names a found source that is missing
	}
	if b.CopyOf(held) != nil || slices.ContainsFunc(b.Data, covers) || p.data.IsRedundant(b, held, p.wantsPart) {
		return false
	}
	isUsed := slices.ContainsFunc(r.To.Services, func(a state.Application) bool { return usesSource(&a, held, place) }) ||
		slices.ContainsFunc(b.Containers, func(c state.BackupContainer) bool {
			return c.Node == held.Node && usesSource(&state.Application{Mounts: c.Mounts}, held, place)
		})
	return isUsed && p.isGoneFrom(place, held)
}

// isGoneFrom reports whether a source's node is on another machine now, or its place is known to have no data.
func (p *Planner) isGoneFrom(place *cluster.Source, held state.BackupData) bool {
	n := p.cluster.Node(place.Node)
	if held.Dump != nil {
		n = p.cluster.Successor(held.Node, held.NodeID)
	}
	if n == nil || n.Host.Looked != state.Present {
		return false
	}
	isEmptied := held.Found && n.Host.Storage != nil && n.Content(place).IsVacant()
	return isEmptied || held.Machine != state.MachineMark(n.Host.MachineID)
}
