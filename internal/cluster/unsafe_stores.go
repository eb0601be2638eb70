package cluster

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/requeen/requeen/internal/application/database"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/state"
)

// UnsafeStoreCopy is a copy of a data store's files from which the store may not come back.
type UnsafeStoreCopy struct {
	state.UnsafeStore
	// CopiedSource is the block's source that contains the store's files.
	CopiedSource *Source
}

// Reason returns a clause on why the copy may be unusable.
func (u UnsafeStoreCopy) Reason() string {
	cause := "its documentation does not support copying its files while it runs"
	if u.UnsavedKind != "" {
		cause = "it could not be made to write a snapshot"
	}
	return fmt.Sprintf("%s of %s may not be restorable from %s, because %s", u.Title, u.Workload, u.CopiedSource.ID(), cause)
}

// IsSafeFromNowOn reports whether the configuration stops the store for a backup, or has a command that prepares it.
func (u UnsafeStoreCopy) IsSafeFromNowOn() bool {
	return slices.Contains(u.CopiedSource.Quiesce, u.Workload) || u.CopiedSource.BeforeCommand != nil
}

// UnsafeStoreRemedy returns the advice on making a copy safe, and on declaring that it is not needed.
func (ss *Sources) UnsafeStoreRemedy(u UnsafeStoreCopy) string {
	settings := "a before command that " + database.OwnBackupPhraseOf(u.Title)
	if ss.workloads.ServiceByName(u.Workload) != nil {
		settings = fmt.Sprintf("quiesce = [%q], or %s", u.Workload, settings)
	}
	fix := fmt.Sprintf("give %s a block with %s", u.Source, settings)
	statement := fmt.Sprintf("the applications block: exclude = [%q]", u.Source)
	if !u.CopiedSource.IsDiscovered { // exclude applies only to discovered sources
		mounted := SourceFromID(u.Source)
		fix = fmt.Sprintf("give the block of %s %s", u.CopiedSource.ID(), settings)
		statement = fmt.Sprintf("the cluster block: disposable = [%q]",
			mounted.Kind+"."+state.DiscoveredSourceName(cmp.Or(mounted.Volume, mounted.Path), ""))
	}
	if u.UnsavedKind != "" {
		fix = database.KindByName(u.UnsavedKind).Snapshot.FailureRemedy + ". Alternatively, " + fix
	}
	return words.Capital(fix) + ". If the data is backed up elsewhere or can be rebuilt, add to " + statement
}

// IsStoreCoveredElsewhere reports whether the configuration declares that a block's copy of a store is not needed.
func (ss *Sources) IsStoreCoveredElsewhere(n *Need, u UnsafeStoreCopy) bool {
	if ss.durability.IsDisposable(u.Source) {
		return true
	}
	a := n.Block.Applications
	return u.CopiedSource.IsDiscovered && a != nil && SourceFromID(u.Source).matchesAnyPattern(a.Exclude)
}

// RunningUnsafeStores returns the running stores on a block's sources whose manuals forbid copying their files.
func (ss *Sources) RunningUnsafeStores(n *Need) (list []UnsafeStoreCopy) {
	for _, s := range ss.Inventory().Sources {
		if s.Kind == state.DataImage || s.IsFile {
			continue
		}
		subject := s.VolumePathOrImageReference
		for _, c := range RunningContainersWritingTo(ss.Observed, s.ReadFromNodeName, subject, "") {
			store, isUnsafe := database.UnsafeToCopyStoreForImage(state.ImageRepository(ss.imageNameOf(c)))
			if !isUnsafe || !store.MayKeepDataIn(subject, c.MountTargets) {
				continue
			}
			id := ss.idInBlock(n, s)
			if at := slices.IndexFunc(n.Sources, func(d *Source) bool { return d.ID() == id }); at >= 0 {
				found := state.UnsafeStore{Title: store.Title, Workload: cmp.Or(c.Service, c.Name), Source: s.ID()}
				list = lists.AppendIfAbsent(list, UnsafeStoreCopy{UnsafeStore: found, CopiedSource: n.Sources[at]})
			}
		}
	}
	return list
}

// imageNameOf returns the image reference of a container. Docker shows an ID in place of a tag that has moved, and a
// task then has the reference of its service.
func (ss *Sources) imageNameOf(c state.LocalContainer) string {
	if a := ss.workloads.ServiceByName(c.Service); a != nil && state.IsImageID(c.Image) {
		return a.Image
	}
	return c.Image
}
