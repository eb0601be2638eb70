package state

import (
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/base/lists"
)

// LinkedPath is an observed host path that passes through symbolic links which root owns.
type LinkedPath struct {
	Path  string     `json:"path"`
	Real  string     `json:"real"`  // the path with all symbolic links resolved
	Kind  string     `json:"kind"`  // what exists at the resolved path: directory, empty, file, special or missing
	Links []SeenLink `json:"links"` // the symbolic links, in the order in which they are followed
}

// SeenLink is a symbolic link as it was observed on a host, with its creation time.
type SeenLink struct {
	Link
	// ModifiedAt is when the link was created, by the host's clock. A link can't be modified, only replaced.
	ModifiedAt time.Time `json:"modified_at"`
}

// IsMissingOrEmpty reports whether the path resolves to nothing, or to an empty directory.
func (p LinkedPath) IsMissingOrEmpty() bool { return p.Kind == PathMissing || p.Kind == PathEmpty }

// LinkedPath returns the observed symbolic links on the way to a path. It returns nil if there are none, or if the path
// was not checked.
func (h *Host) LinkedPath(path string) *LinkedPath {
	return lists.FindPointer(h.LinkedPaths, func(p *LinkedPath) bool { return p.Path == path })
}

// SymlinksChangedSinceBackup returns the symbolic links on the way to a path that are new or have another target than
// when the source was backed up. backupID identifies the backup that holds the source.
//
// A backup records no links for a path inside a directory, or for a path that was declared later, and older releases
// recorded none for a declared source. A link that the backup can't have recorded counts as unchanged if it is older
// than the backup.
func (d BackupData) SymlinksChangedSinceBackup(observed LinkedPath, backupID string) (moved []Link) {
	if d.Resolved.isForPath(observed.Path) {
		return d.Resolved.changedLinks(observed)
	}
	if observed.Real == d.RealPath() {
		return nil
	}
	areAllRecorded := d.Layout != nil && d.Inside == nil
	for _, l := range observed.Links {
		if slices.Contains(d.Links(), l.Link) {
			continue
		}
		isRecorded := slices.ContainsFunc(d.Links(), func(o Link) bool { return o.Path == l.Path })
		if isRecorded || areAllRecorded || l.ModifiedAt.After(d.readTimeOrBackupTime(backupID)) {
			moved = append(moved, l.Link)
		}
	}
	return moved
}

// NeedsApprovalForChangedSymlinks reports whether a restore needs an approval to write through symbolic links that have
// changed since the backup. A missing or empty target needs one only on the machine that was backed up, where it may be
// the mount point of an unmounted disk. A target with data needs one if the restore replaces data; other restores do
// not write there.
func (d BackupData) NeedsApprovalForChangedSymlinks(observed LinkedPath, machineID string, replacesData bool) bool {
	if observed.IsMissingOrEmpty() {
		return d.Machine != "" && d.Machine == MachineMark(machineID)
	}
	return replacesData
}

// readTimeOrBackupTime returns when the source was read. If that is not recorded, it returns the time at the start of
// the backup's ID.
func (d BackupData) readTimeOrBackupTime(backupID string) time.Time {
	if !d.TakenAt.IsZero() {
		return d.TakenAt
	}
	stamp, _, _ := strings.Cut(backupID, "-")
	at, _ := time.Parse(IDTime, stamp) // without a time, every link counts as newer
	return at
}

// DescribeLinkChange returns a clause that describes how a symbolic link differs from the one that the backup recorded.
func (d BackupData) DescribeLinkChange(l Link) string {
	if was := lists.FindPointer(d.Links(), func(o *Link) bool { return o.Path == l.Path }); was != nil {
		return "the link " + l.Path + " points to " + l.Target + ", but pointed to " + was.Target + " when the backup was made"
	}
	return "the link " + l.Path + " points to " + l.Target + ", and is new or was replaced since the backup"
}
