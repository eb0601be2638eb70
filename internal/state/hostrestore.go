package state

import (
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/base/lists"
)

// HostRestore is what a host remembers of a restore of one volume or directory.
type HostRestore struct {
	// ID is the restore's, with the source as SourceKeyOnHost behind a dot.
	ID      string       `json:"id"`
	Cluster string       `json:"cluster,omitempty"` // the cluster block's label
	Place   string       `json:"place"`             // the directory, without links
	Phase   RestorePhase `json:"phase"`
	// DoneAt is when the restore finished, by the host's clock.
	DoneAt time.Time `json:"done_at,omitzero"`
	// Directory is the one that the restore has filled. It is absent for a dump, and in the records of older releases.
	Directory DirectoryIdentity `json:"directory,omitzero"`
	// WasEmpty tells that the place held nothing when the restore began.
	WasEmpty bool `json:"was_empty,omitempty"`
	// IsPartial reports that it has brought no whole copy: it has put single files back, or only set an old copy aside.
	IsPartial bool `json:"is_partial,omitempty"`
}

// IsDoneSince reports whether the restore has finished, and has not begun before a time. Its ID begins with its time.
func (r HostRestore) IsDoneSince(since time.Time) bool {
	return r.Phase == RestoreDone && r.ID >= since.UTC().Format(IDTime)
}

// RestorePhase is the last thing that a restore of data has finished on a host.
type RestorePhase string

// The phases, in their order.
const (
	RestoreBegun    RestorePhase = "begun"
	RestoreUnpacked RestorePhase = "unpacked" // all of it is beside the place
	RestoreSwapping RestorePhase = "swapping" // what was in the place is being set aside
	RestoreDone     RestorePhase = "restored"
)

// Restore is what the host remembers of a restore's source, nil where it knows nothing.
func (h *Host) Restore(id, source string) *HostRestore {
	return lists.FindPointer(h.DataRestores, func(r *HostRestore) bool { return r.ID == id+"."+SourceKeyOnHost(source) })
}

// IsSettingAside reports whether the host has begun to set aside its left-behind copy of a source, and not finished.
func (h *Host) IsSettingAside(source string) bool {
	return slices.ContainsFunc(h.DataRestores, func(r HostRestore) bool {
		return r.Phase != RestoreDone && strings.HasSuffix(r.ID, "."+SourceKeyOnHost(SetAsideSourceID(source)))
	})
}

// LastRestoreOf returns the ID of the newest restore that has brought a whole source to the host, or "".
func (h *Host) LastRestoreOf(source string) (newest string) {
	for _, r := range h.DataRestores {
		if id, key, _ := strings.Cut(r.ID, "."); key == SourceKeyOnHost(source) && r.Phase == RestoreDone && !r.IsPartial {
			newest = max(newest, id)
		}
	}
	return newest
}

// HasBegunSwap reports whether the restore has begun to replace the current data. r may be nil.
func (r *HostRestore) HasBegunSwap() bool {
	return r != nil && (r.Phase == RestoreSwapping || r.Phase == RestoreDone)
}

// IsReplacedDataOf reports whether a restore of the cluster has set the data aside, to put other data in its place.
func (a SetAside) IsReplacedDataOf(cluster string) bool {
	return a.DataOf != "" && a.Cluster == cluster && !a.IsLeftBehind
}

// Supersedes reports whether the restore has begun to replace what an earlier one, with that ID on the host, has brought.
func (r HostRestore) Supersedes(id string) bool {
	_, source, _ := strings.Cut(id, ".")
	return r.HasBegunSwap() && r.ID > id && strings.HasSuffix(r.ID, "."+source)
}
