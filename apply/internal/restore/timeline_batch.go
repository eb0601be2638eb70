package restore

import (
	"context"
	"slices"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/parallel"
	"github.com/requeen/requeen/plan/document"
)

// maxConcurrentReplays is the number of restored PostgreSQL servers that replay their WAL at once.
const maxConcurrentReplays = 3

// restoredServerKey identifies a data directory in the source of a step.
type restoredServerKey struct {
	stepID    int
	directory string
}

// pendingReplay is a server that is in place, and waits for its new timeline.
type pendingReplay struct {
	key     restoredServerKey
	request ports.DataRestore
	server  ports.RestoredServer
}

func (t *task) pendingReplayOf(server ports.RestoredServer) pendingReplay {
	return pendingReplay{restoredServerKey{t.Step.ID, server.Database.Directory}, t.restoreRequest(), server}
}

// startTimeline starts the new timeline of one server, together with those of the next servers in the step's batch.
// A replay that fails beside others is repeated alone, since it may have lacked memory.
func (t *task) startTimeline(ctx context.Context, server ports.RestoredServer) (ports.StartedTimeline, error) {
	own := t.pendingReplayOf(server)
	if staged := t.runner.stagedTimelines.LoadAndDelete(own.key); staged.Number > 0 {
		return staged, nil
	}
	if _, wasTried := t.runner.batchTimelines[own.key]; !wasTried {
		if others := t.nextReplaysInBatch(); len(others) > 0 {
			t.runner.replayConcurrently(ctx, append(others, own))
		}
	}
	if started := t.runner.batchTimelines[own.key]; started != nil {
		delete(t.runner.batchTimelines, own.key) // a retry asks the host again
		return *started, nil
	}
	return t.runner.Recoverer.StartTimeline(ctx, own.request, server)
}

// nextReplaysInBatch returns the replays that can run beside one of the step: one for each of the directly following
// steps whose data is already in place.
func (t *task) nextReplaysInBatch() (replays []pendingReplay) {
	if !t.wasRestoredWithBatch() {
		return nil
	}
	canStart := func(s ports.RestoredServer) bool { return s.Database.CanStartTimeline() }
	for _, s := range t.Plan.Steps[t.Step.ID:] {
		if s.Kind != document.RestoreVolume || len(replays) == maxConcurrentReplays-1 {
			break
		}
		next := t.runner.task(s)
		if !next.wasRestoredWithBatch() || !t.WillRun(s) || t.runner.isSkippedAfterFailure(s) {
			continue
		}
		next.volumeResult = t.runner.batchResultsByStepID[s.ID]
		servers := next.serversOnOldTimeline()
		if at := slices.IndexFunc(servers, canStart); at >= 0 {
			replay := next.pendingReplayOf(servers[at])
			_, wasTried := t.runner.batchTimelines[replay.key]
			if !wasTried && t.runner.stagedTimelines.Get(replay.key).Number == 0 {
				replays = append(replays, replay)
			}
		}
	}
	return replays
}

// replayConcurrently starts the timelines of servers in different sources, and keeps the results for their steps.
func (r *Runner) replayConcurrently(ctx context.Context, replays []pendingReplay) {
	started := parallel.Map(replays, parallel.Unlimited, func(p pendingReplay) *ports.StartedTimeline {
		timeline, err := r.Recoverer.StartTimeline(ctx, p.request, p.server)
		if err != nil {
			return nil
		}
		return &timeline
	})
	for i, p := range replays {
		r.batchTimelines[p.key] = started[i]
	}
}
