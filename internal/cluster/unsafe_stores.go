package cluster

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/requeen/requeen/internal/application/applications"
	"github.com/requeen/requeen/internal/application/database"
	"github.com/requeen/requeen/internal/state"
)

// UnsafeStoreCopy is a running data store whose files a backup block reads, although the store's manual forbids that.
type UnsafeStoreCopy struct {
	store database.UnsafeToCopyDataStore
	// Mounted is the volume or directory with the store's files, and IDInBlock is the block's source that contains it.
	Mounted   applications.Source
	IDInBlock string
	Container state.LocalContainer
}

// Reason returns a clause on why the copy may be unusable.
func (u UnsafeStoreCopy) Reason() string {
	return fmt.Sprintf("%s of %s may not be restorable from %s, because its documentation does not support copying "+
		"its files while it runs", u.store.Title, cmp.Or(u.Container.Service, u.Container.Name), u.IDInBlock)
}

// Remedy returns the advice on making the copy safe, and on declaring that it is not needed.
func (u UnsafeStoreCopy) Remedy() string {
	return fmt.Sprintf("Give %s a block with quiesce, or with a before command that %s. If the data is backed up "+
		"elsewhere or can be rebuilt, add to the applications block: exclude = [%q]",
		u.Mounted.ID(), u.store.OwnBackupPhrase, u.Mounted.ID())
}

// UnsafeStoreCopies returns the running stores that a block copies without quiesce and without a before command.
func (ss *Sources) UnsafeStoreCopies(n *Need) (list []UnsafeStoreCopy) {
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
			if id := ss.idInBlock(n, s); id != "" && !ss.isCopiedAtRest(id) {
				list = append(list, UnsafeStoreCopy{store: store, Mounted: s, IDInBlock: id, Container: c})
			}
			break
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

func (ss *Sources) isCopiedAtRest(id string) bool {
	return slices.ContainsFunc(ss.All, func(s *Source) bool {
		return s.ID() == id && (len(s.Quiesce) > 0 || s.BeforeCommand != nil)
	})
}
