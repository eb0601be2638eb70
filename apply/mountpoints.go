package apply

import (
	"context"

	"github.com/requeen/requeen/apply/internal/runerr"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/rules/stale"
	"github.com/requeen/requeen/plan/document"
)

// remainingBareMountPointRestores returns the remaining steps that restore a bare mount point: a directory that was
// backed up from a host's own disk, where other nodes mount a share.
func (r *runner) remainingBareMountPointRestores() []document.Step {
	return lists.Filter(r.Plan.Steps, func(s document.Step) bool {
		return s.DataRestore != nil && s.DataRestore.BareMountPoint != "" && r.Progress.Remains(s)
	})
}

// observeStorageForShareCheck observes the hosts' storage if detectNewlyMountedShares needs that information.
func (r *runner) observeStorageForShareCheck(ctx context.Context) error {
	if len(r.remainingBareMountPointRestores()) == 0 {
		return nil
	}
	return r.ObserveWith(ctx, r.Observer.ObserveStorage)
}

// detectNewlyMountedShares returns a change for each bare mount point to be restored on which a share is now mounted.
// The restore would replace the share's files.
func (r *runner) detectNewlyMountedShares() (changes []stale.Change) {
	for _, s := range r.remainingBareMountPointRestores() {
		storage := r.LastObservedHost(s.Node).Storage
		if storage == nil {
			continue
		}
		if at := storage.Path(s.DataRestore.BareMountPoint); at != nil && at.Server != "" {
			changes = append(changes, runerr.Change(stale.HostChanged, s.Node,
				"%s has mounted a share at %s, so the copy from its own disk would replace the share's files", s.Node,
				at.Path))
		}
	}
	return changes
}
