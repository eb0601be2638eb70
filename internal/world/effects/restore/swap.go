package restore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"sync"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/parallel"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/effects/reach"
	"github.com/requeen/requeen/internal/world/host"
)

// stagedSource is a source that this run has staged next to the data that it replaces.
type stagedSource struct {
	request ports.DataRestore
	held    state.BackupData
	place   reach.DataLocation
	onHost  host.DataRestore
	index   int // index is its position in the list of SwapStaged.
}

func stagedKey(d ports.DataRestore) [2]string { return [2]string{d.Node, dataRestoreID(d)} }

// rememberStaged keeps a staged source for SwapStaged, unless it is damaged, or only mounted for the moment.
func (e *Effects) rememberStaged(s stagedSource) {
	_, isSalvaged := e.salvaged.Load(salvageCacheKey(s.request))
	if s.request.Replace && !isSalvaged && s.place.Mounted.Name == "" {
		e.staged.Store(stagedKey(s.request), s)
	}
}

// takeStaged returns the sources at the beginning of a list that this run has staged. It returns none of them twice.
func (e *Effects) takeStaged(list []ports.DataRestore) (staged []stagedSource) {
	for i, d := range list {
		known, isStaged := e.staged.LoadAndDelete(stagedKey(d))
		if !isStaged {
			break
		}
		s := known.(stagedSource)
		s.request, s.index = d, i
		s.onHost.Token, s.onHost.LatestToken = d.Token, d.LatestToken
		staged = append(staged, s)
	}
	return staged
}

// SwapStaged implements ports.Recoverer. Each host gets one command, and none swaps before all are ready.
func (e *Effects) SwapStaged(ctx context.Context, list []ports.DataRestore) ([]ports.Swapped, error) {
	staged := e.takeStaged(list)
	byNode := words.GroupBy(staged, func(s stagedSource) string { return s.request.Node })
	results := make([]ports.Swapped, len(list))
	check := func(sources []stagedSource) error { return e.checkBeforeSwap(ctx, sources) }
	if cmp.Or(parallel.Map(byNode, parallel.Unlimited, check)...) != nil {
		return results, ctx.Err()
	}
	var arrived sync.WaitGroup
	arrived.Add(len(byNode))
	obstacles := make([]error, len(byNode))
	var journalErr error
	maySwap := sync.OnceValue(func() bool {
		if arrived.Wait(); cmp.Or(obstacles...) != nil {
			return false
		}
		for _, s := range staged {
			journalErr = cmp.Or(journalErr, s.request.Replacing())
		}
		return journalErr == nil
	})
	parallel.EachIndex(len(byNode), parallel.Unlimited, func(n int) {
		var arrival sync.Once
		arrive := func(obstacle error) { arrival.Do(func() { obstacles[n] = obstacle; arrived.Done() }) }
		err := e.swapOnNode(ctx, byNode[n], results, func(ctx context.Context) error {
			if arrive(e.checkUnusedAndUnmoved(ctx, byNode[n])); !maySwap() {
				return errSwapCalledOff
			}
			return nil
		})
		if arrive(cmp.Or(err, errSwapCalledOff)); err == nil || !maySwap() {
			return
		}
		if at := slices.IndexFunc(byNode[n], func(s stagedSource) bool { return results[s.index].Place == "" }); at >= 0 {
			results[byNode[n][at].index].Err = err
		}
	})
	return results, journalErr
}

var errSwapCalledOff = errors.New("not all data can be swapped in at once")

// swapOnNode swaps in the sources of one node, and sets the results of those that it has ended.
func (e *Effects) swapOnNode(
	ctx context.Context, sources []stagedSource, results []ports.Swapped, unused func(context.Context) error,
) error {
	node := sources[0].request.Node
	h, err := e.Reach.Host(node)
	if err != nil {
		return err
	}
	asides, err := h.SwapStaged(ctx, lists.Map(sources, func(s stagedSource) host.DataRestore { return s.onHost }), unused)
	parallel.EachIndex(len(asides), maxConcurrentSwapChecks, func(i int) {
		s := sources[i]
		e.asides.add(node, s.onHost, asides[i])
		results[s.index] = ports.Swapped{
			DataRestored: ports.DataRestored{Place: s.place.Path, Asides: asides[i], Files: s.held.Files, Bytes: s.held.Bytes},
			Err:          e.setLogsAside(ctx, s.request, s.held),
		}
	})
	return err
}

// maxConcurrentSwapChecks is the number of calls that run at once on a host before and after a swap.
const maxConcurrentSwapChecks = 8

// checkBeforeSwap fails unless the sources of one node are unused, and their volumes are where they were staged. It
// protects the volumes from a prune meanwhile.
func (e *Effects) checkBeforeSwap(ctx context.Context, sources []stagedSource) error {
	volumes := lists.Filter(sources, func(s stagedSource) bool { return s.request.Kind == state.DataVolume })
	checks := []func() error{func() error { return e.checkUnusedAndUnmoved(ctx, sources) }}
	if d := sources[0].request; len(volumes) > 0 {
		names := lists.Map(volumes, func(s stagedSource) string { return s.request.Volume })
		checks = append(checks, func() error {
			return e.Scaling.StartHolders(ctx, d.Node, ports.PruneProtectionRequest{RestoreID: d.RestoreID, Volumes: names})
		})
	}
	for _, s := range volumes {
		checks = append(checks, func() error {
			v, err := e.Reach.InspectVolume(ctx, s.request.Node, s.request.Volume)
			if err == nil && (v.Looked != state.Present || v.Directory() != s.place.Path) {
				err = fmt.Errorf("the volume %s has changed since its data was staged", s.request.Volume)
			}
			return err
		})
	}
	return runChecks(checks)
}

// checkUnusedAndUnmoved fails if something uses one of a node's sources, or if a symbolic link leads its restore elsewhere.
func (e *Effects) checkUnusedAndUnmoved(ctx context.Context, sources []stagedSource) error {
	h, err := e.Reach.Host(sources[0].request.Node)
	if err != nil {
		return err
	}
	var checks []func() error
	for _, alike := range words.GroupBy(sources, func(s stagedSource) string { return strconv.FormatBool(isInner(s.request)) }) {
		checks = append(checks, func() error { return e.checkTargetsUnused(ctx, alike) })
	}
	for _, s := range sources {
		checks = append(checks, func() error { return e.checkSymlinksUnchanged(ctx, h, s.request, s.held, s.place) })
	}
	return runChecks(checks)
}

func runChecks(checks []func() error) error {
	return cmp.Or(parallel.Map(checks, maxConcurrentSwapChecks, func(check func() error) error { return check() })...)
}
