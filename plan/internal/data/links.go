package data

import (
	"fmt"
	"strings"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
)

// RetargetedSymlinks describes the symbolic links in a source's path that point to other targets than when it was backed up.
type RetargetedSymlinks struct {
	Links []state.Link // Links are the changed symbolic links.
	// TargetNeedingApproval is a path to which the links now lead, and which the restore may write to only with an
	// approval. It is nil if no approval is needed.
	TargetNeedingApproval *state.LinkedPath
}

// FindRetargetedSymlinks compares the symbolic links on node n with those that backup b recorded for the source held. replaces is
// false for a restore that keeps any existing data.
func FindRetargetedSymlinks(
	b *state.Backup, held state.BackupData, place *cluster.Source, n *cluster.Node, replaces bool,
) (m RetargetedSymlinks) {
	for _, path := range pathsWrittenByRestore(held, place, n) {
		now := n.Host.LinkedPath(path)
		if now == nil {
			continue
		}
		moved := held.SymlinksChangedSinceBackup(*now, backupActuallyStoringSource(b, held).ID)
		m.Links = lists.AppendIfAbsent(m.Links, moved...)
		if len(moved) == 0 || !held.NeedsApprovalForChangedSymlinks(*now, n.Host.MachineID, replaces) {
			continue
		}
		if m.TargetNeedingApproval == nil || m.TargetNeedingApproval.IsMissingOrEmpty() {
			m.TargetNeedingApproval = now
		}
	}
	return m
}

// pathsWrittenByRestore returns the paths whose symbolic links a restore of held would follow. If the destination is
// missing, the restore recreates the backup's links and volume, whose paths may in turn pass through the host's
// existing links.
func pathsWrittenByRestore(held state.BackupData, place *cluster.Source, n *cluster.Node) []string {
	path := place.Path
	if storage := n.Host.Storage; storage != nil && storage.Volume(place.Volume) != nil {
		path = storage.Volume(place.Volume).Device
	}
	now := n.Host.LinkedPath(path)
	if now != nil && !now.IsMissingOrEmpty() || now == nil && n.ContentAt(place) == cluster.ContentData {
		return []string{path}
	}
	paths := []string{path, held.RealPath()}
	if path == "" { // Only the volume's options name its device.
		paths = append(paths, lists.Map(held.Links(), func(l state.Link) string { return l.Path })...)
	}
	return paths
}

// DescribeChanges returns a sentence that describes how the links differ from those in the backup.
func (m RetargetedSymlinks) DescribeChanges(held state.BackupData) string {
	return words.Sentence(words.Capital(strings.Join(lists.Map(m.Links, held.DescribeLinkChange), "; ")))
}

// allowChangedSymlinks lets the step with the given ID write through the changed symbolic links in m. If m has a
// Target, it also adds a hazard that needs a separate approval, with the given remedy.
func (p *Planner) allowChangedSymlinks(step int, held state.BackupData, m RetargetedSymlinks, remedy string) {
	s := &p.Plan.Steps[step-1]
	s.DataRestore.MovedLinks = m.Links
	if m.TargetNeedingApproval == nil {
		return
	}
	effect := fmt.Sprintf("overwrites %s on %s, which may hold unrelated data", m.TargetNeedingApproval.Real, s.Node)
	if m.TargetNeedingApproval.IsMissingOrEmpty() {
		effect = fmt.Sprintf("writes to %s on %s, which is empty or missing. Its disk may not be mounted",
			m.TargetNeedingApproval.Real, s.Node)
	}
	p.Plan.Hazards = append(p.Plan.Hazards, document.Hazard{Code: diag.LinkMoved, Step: step, Node: s.Node, Remedy: remedy,
		Text: fmt.Sprintf("%s So the restore of %s %s.", m.DescribeChanges(held), held.ID(), effect)})
}

// describeSymlinkTarget returns a parenthesis that names the target of the symbolic links in the destination's path, or
// "" if there are none. A restore never changes an existing link.
func (d RestoredSource) describeSymlinkTarget(m RetargetedSymlinks) string {
	now := d.Node.Host.LinkedPath(d.Destination.Path)
	switch {
	case now != nil && len(m.Links) > 0:
		return " (through a link to " + now.Real + ")"
	case len(d.BackupRecord.Links()) > 0 && d.Destination.Path != "":
		return " (through a link to " + d.BackupRecord.RealPath() + ")"
	}
	return ""
}
