package apply

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/lists"
	"github.com/requeen/requeen/internal/words"
	"github.com/requeen/requeen/plan"
)

// syncTimeout is how long a host may take to write out its cache.
const syncTimeout = 10 * time.Minute

// syncDisks makes the work of the engines survive a power cut: they don't sync all files of containers, volumes and
// pulled images. It comes last, when the applications run.
func (r *runner) syncDisks(ctx context.Context) error {
	syncer, canSync := r.Hosts.(ports.DiskSyncer)
	if !canSync {
		return nil
	}
	var nodes []string
	for _, s := range r.plan.Steps {
		changesEngine := s.OfRecovery() || s.RestoresData() || s.BringsObjects() || s.Kind == plan.Join
		if changesEngine && r.journal.Intended(s.ID) && !r.LeftBehind(s) {
			nodes = append(append(nodes, s.Node), s.With...)
		}
	}
	for _, image := range r.plan.Images {
		nodes = append(nodes, image.Nodes...)
	}
	nodes = lists.Filter(lists.Set(nodes), func(node string) bool { return !r.unreached(node) })
	if len(nodes) == 0 {
		return nil
	}
	call, cancel := context.WithTimeout(ctx, syncTimeout)
	defer cancel()
	err := syncer.SyncDisks(call, lists.Map(nodes, r.host))
	if err == nil || errors.Is(err, ports.ErrDisk) || ctx.Err() != nil {
		return err
	}
	return fmt.Errorf("the sync of the disks of %s is not confirmed, so the result may not survive a power cut: %w", words.Some(nodes), err)
}
