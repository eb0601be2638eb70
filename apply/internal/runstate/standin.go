package runstate

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/application/database"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
)

// standIn is the fallback for all optional ports. Each method uses the released ports instead, does nothing if that
// only costs time or a check, or returns an error.
type standIn struct{ released ports.Ports }

type report = func(ports.StoreProgress)

// ErrNoPort is returned by the fallback of an optional port that has no substitute.
var ErrNoPort = errors.New("nothing here can do that")

func (s *standIn) ObserveEngines(ctx context.Context) (*state.State, error) {
	return s.released.Observer.Observe(ctx)
}

func (s *standIn) ObserveStorage(ctx context.Context) (*state.State, error) {
	return s.released.Observer.Observe(ctx)
}

func (s *standIn) StoreTogether(ctx context.Context, list []ports.DataRequest, progress func(int, ports.StoreProgress)) (results []ports.DataResult) {
	for i, request := range list {
		stored, err := s.released.Data.StoreData(ctx, request, func(p ports.StoreProgress) { progress(i, p) })
		results = append(results, ports.DataResult{Stored: stored, Err: err})
	}
	return results
}

func (*standIn) Stop(ctx context.Context, s ports.Stop) error { return s.Halt(ctx, s.Workloads) }

func (*standIn) Slept() time.Duration                                               { return 0 }
func (*standIn) NodesAtOnce(bool) int                                               { return 0 }
func (*standIn) IsOperator(state.Host) bool                                         { return false }
func (*standIn) SyncDisks(context.Context, []state.Host) error                      { return nil }
func (*standIn) ReadyRestic(context.Context, string) error                          { return nil }
func (*standIn) ReadShare(context.Context, string, string, report) error            { return nil }
func (*standIn) SendHelper(context.Context, string) error                           { return nil }
func (*standIn) CheckPort(context.Context, ports.Shape) error                       { return nil }
func (*standIn) StopTasks(context.Context, ports.Shape, []string) error             { return nil }
func (*standIn) MakeVolume(context.Context, ports.DataRestore) error                { return ErrNoPort }
func (*standIn) PullAhead(context.Context, string, string) error                    { return ErrNoPort }
func (*standIn) DropAhead(context.Context, ports.DataRestore) error                 { return ErrNoPort }
func (*standIn) CreateSwarm(context.Context, ports.Shape) error                     { return ErrNoPort }
func (*standIn) Authorize(context.Context, ports.AccessAt) error                    { return ErrNoPort }
func (*standIn) Revoke(context.Context, ports.AccessAt) error                       { return ErrNoPort }
func (*standIn) Connect(context.Context, ports.Shape, state.Attachment) error       { return ErrNoPort }
func (*standIn) DetachedTasks(context.Context, string) (map[string][]string, error) { return nil, nil }

func (*standIn) PruneSnapshots(context.Context, string, bool, report) ([]string, error) {
	return nil, nil
}

func (*standIn) KeepVolumes(context.Context, string, []string) ([]ports.AnonymousVolume, error) {
	return nil, nil
}

func (*standIn) StartHolders(context.Context, string, ports.Hold) error { return nil }

func (s *standIn) ListHolders(ctx context.Context, node string) ([]state.Holder, error) {
	services, err := s.released.ImageHolders.HeldImages(ctx, node)
	return lists.Map(services, func(name string) state.Holder { return state.Holder{Service: name} }), err
}

func (s *standIn) ReleaseHolders(ctx context.Context, node string, owners []state.Holder) error {
	services := slices.DeleteFunc(lists.Map(owners, func(h state.Holder) string { return h.Service }), func(name string) bool { return name == "" })
	if len(services) == 0 {
		return nil
	}
	return s.released.ImageHolders.ReleaseImages(ctx, node, services)
}

func (*standIn) LiveMounts(context.Context, string, string, func(state.LiveMount) bool) ([]state.LiveMount, error) {
	return nil, nil
}

func (*standIn) LoadImages(context.Context, []ports.ImageLoad, func(int, ports.StoreProgress)) ([]ports.ImageLoaded, error) {
	return nil, ErrNoPort
}

func (*standIn) UnpackTogether(context.Context, []ports.DataRestore, report) ([]ports.Unpacked, error) {
	return nil, ErrNoPort
}

func (*standIn) FillTogether(context.Context, []ports.DataRestore, []ports.Unpacked) ([]bool, error) {
	return nil, ErrNoPort
}

func (*standIn) RestoreFiles(context.Context, ports.DataRestore, []string, int64, report) (ports.FilesRestored, error) {
	return ports.FilesRestored{}, ErrNoPort
}

func (*standIn) MakeDirectory(context.Context, ports.DataRestore, state.ExcludedPath) error {
	return ErrNoPort
}

func (*standIn) CopyAhead(context.Context, []ports.DataRestore, report) (ports.CopiedAhead, error) {
	return ports.CopiedAhead{}, ErrNoPort
}

func (*standIn) AskMember(context.Context, string, state.Membership) (database.Standing, error) {
	return database.Standing{}, ports.ErrNotAskable
}
