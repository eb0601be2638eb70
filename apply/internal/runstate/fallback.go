package runstate

import (
	"context"
	"errors"
	"time"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/application/database"
	"github.com/requeen/requeen/internal/state"
)

// fallbackPorts is the fallback for all optional ports. Each method uses the released ports instead, does nothing if
// that only costs time or a check, or returns an error.
type fallbackPorts struct{ requiredPorts ports.Ports }

type progressFunc = func(ports.StoreProgress)

// ErrOperationUnsupported is returned by the fallback of an optional port that has no substitute.
var ErrOperationUnsupported = errors.New("this program does not support this operation")

func (s *fallbackPorts) ObserveEngines(ctx context.Context) (*state.State, error) {
	return s.requiredPorts.Observer.Observe(ctx)
}

func (s *fallbackPorts) ObserveStorage(ctx context.Context) (*state.State, error) {
	return s.requiredPorts.Observer.Observe(ctx)
}

func (s *fallbackPorts) StoreTogether(
	ctx context.Context,
	list []ports.DataRequest,
	progress func(int, ports.StoreProgress),
) (results []ports.DataResult) {
	for i, request := range list {
		stored, err := s.requiredPorts.Data.StoreData(ctx, request, func(p ports.StoreProgress) { progress(i, p) })
		results = append(results, ports.DataResult{Stored: stored, Err: err})
	}
	return results
}

func (*fallbackPorts) Slept() time.Duration                                          { return 0 }
func (*fallbackPorts) NodesAtOnce(bool) int                                          { return 0 }
func (*fallbackPorts) IsOperator(state.Host) bool                                    { return false }
func (*fallbackPorts) SyncDisks(context.Context, []state.Host) error                 { return nil }
func (*fallbackPorts) ReadyRestic(context.Context, string) error                     { return nil }
func (*fallbackPorts) ReadShare(context.Context, string, string, progressFunc) error { return nil }
func (*fallbackPorts) SendHelper(context.Context, string) error                      { return nil }
func (*fallbackPorts) CheckPort(context.Context, ports.Shape) error                  { return nil }
func (*fallbackPorts) StopTasks(context.Context, ports.Shape, []string) error        { return nil }
func (*fallbackPorts) MakeVolume(context.Context, ports.DataRestore) error {
	return ErrOperationUnsupported
}
func (*fallbackPorts) PullAhead(context.Context, string, string) error {
	return ErrOperationUnsupported
}
func (*fallbackPorts) DropAhead(context.Context, ports.DataRestore) error {
	return ErrOperationUnsupported
}
func (*fallbackPorts) CreateSwarm(context.Context, ports.Shape) error { return ErrOperationUnsupported }
func (*fallbackPorts) Authorize(context.Context, ports.AccessAt) error {
	return ErrOperationUnsupported
}
func (*fallbackPorts) Revoke(context.Context, ports.AccessAt) error { return ErrOperationUnsupported }
func (*fallbackPorts) Connect(context.Context, ports.Shape, state.Attachment) error {
	return ErrOperationUnsupported
}
func (*fallbackPorts) DetachedTasks(context.Context, string) (map[string][]string, error) {
	return nil, nil
}

func (*fallbackPorts) PruneSnapshots(context.Context, string, bool, progressFunc) ([]string, error) {
	return nil, nil
}

func (*fallbackPorts) LiveMounts(context.Context, string, string, func(state.LiveMount) bool) ([]state.LiveMount, error) {
	return nil, nil
}

func (*fallbackPorts) LoadImages(
	context.Context,
	[]ports.ImageLoad,
	func(int, ports.StoreProgress),
) ([]ports.ImageLoaded, error) {
	return nil, ErrOperationUnsupported
}

func (*fallbackPorts) UnpackTogether(context.Context, []ports.DataRestore, progressFunc) ([]ports.Unpacked, error) {
	return nil, ErrOperationUnsupported
}

func (*fallbackPorts) FillTogether(context.Context, []ports.DataRestore, []ports.Unpacked) ([]bool, error) {
	return nil, ErrOperationUnsupported
}

func (*fallbackPorts) RestoreFiles(
	context.Context,
	ports.DataRestore,
	[]string,
	int64,
	progressFunc,
) (ports.FilesRestored, error) {
	return ports.FilesRestored{}, ErrOperationUnsupported
}

func (*fallbackPorts) MakeDirectory(context.Context, ports.DataRestore, state.ExcludedPath) error {
	return ErrOperationUnsupported
}

func (*fallbackPorts) CopyAhead(context.Context, []ports.DataRestore, progressFunc) (ports.CopiedAhead, error) {
	return ports.CopiedAhead{}, ErrOperationUnsupported
}

func (*fallbackPorts) AskMember(context.Context, string, state.Membership) (database.Standing, error) {
	return database.Standing{}, ports.ErrNotAskable
}
