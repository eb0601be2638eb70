package state

import (
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/base/lists"
)

// LinkedPath is a path of a host that leads through symbolic links of root.
type LinkedPath struct {
	Path  string     `json:"path"`
	Real  string     `json:"real"`  // the path without links
	Kind  string     `json:"kind"`  // of what lies at Real, as in a LocalPath
	Links []SeenLink `json:"links"` // in the order in which they are followed
}

// SeenLink is a link that a host has now.
type SeenLink struct {
	Link
	// ModifiedAt is when it was made, by the host's clock. A link can't be changed, only replaced.
	ModifiedAt time.Time `json:"modified_at"`
}

// IsVacant reports whether the links lead to nothing, or to an empty directory.
func (p LinkedPath) IsVacant() bool { return p.Kind == PathMissing || p.Kind == PathEmpty }

// LinkedPath returns the links on the way to a path, nil if there are none or the host was not asked.
func (h *Host) LinkedPath(path string) *LinkedPath {
	return lists.Pointer(h.LinkedPaths, func(p *LinkedPath) bool { return p.Path == path })
}

// MovedLinks returns the links on the way to a path that lead elsewhere than when the source was read, or are new.
// backup is the ID of the backup that holds the source.
//
// A backup has no links of the inner part of a directory, or of a path that was declared later. Older releases recorded
// none of a declared source. A link that it can't have recorded counts as unchanged if it is older than the backup.
func (d BackupData) MovedLinks(now LinkedPath, backup string) (moved []Link) {
	if d.Resolved.describes(now.Path) {
		return d.Resolved.movedLinks(now)
	}
	if now.Real == d.RealPath() {
		return nil
	}
	areAllRecorded := d.Layout != nil && d.Inside == nil
	for _, l := range now.Links {
		isRecorded := slices.ContainsFunc(d.Links(), func(o Link) bool { return o.Path == l.Path })
		isOlder := !isRecorded && !areAllRecorded && !l.ModifiedAt.After(d.readAt(backup))
		if !isOlder && !slices.Contains(d.Links(), l.Link) {
			moved = append(moved, l.Link)
		}
	}
	return moved
}

// NeedsLinkApproval reports whether a restore needs an approval to write through moved links to a path. On a new host, a
// vacant place needs none. On the machine that was backed up, it may be the mount point of a disk that is not mounted.
// A restore that replaces nothing writes only to a vacant place.
func (d BackupData) NeedsLinkApproval(now LinkedPath, machineID string, replaces bool) bool {
	if now.IsVacant() {
		return d.Machine != "" && d.Machine == MachineMark(machineID)
	}
	return replaces
}

// readAt returns when the source was read. A backup's ID begins with its time.
func (d BackupData) readAt(backup string) time.Time {
	if !d.TakenAt.IsZero() {
		return d.TakenAt
	}
	stamp, _, _ := strings.Cut(backup, "-")
	at, _ := time.Parse(IDTime, stamp) // without a time, every link counts as newer
	return at
}

// LinkChange says how a moved link differs from the backup's, in a clause.
func (d BackupData) LinkChange(l Link) string {
	if was := lists.Pointer(d.Links(), func(o *Link) bool { return o.Path == l.Path }); was != nil {
		return "the link " + l.Path + " points to " + l.Target + ", but pointed to " + was.Target + " at the backup"
	}
	return "the link " + l.Path + " points to " + l.Target + ", and is new or was replaced since the backup"
}
