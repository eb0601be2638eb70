package keepalive

import (
	"context"
	"net/http"
	"regexp"
	"sync"
)

// Pipeline runs steps in order until one fails, and saves their round trips: the first request of each step is sent in
// advance if it only lists or inspects. A daemon answers these in order. A step gets no answer and sends nothing else
// before all earlier steps have succeeded, and no two steps run at once. Pipelines can be nested.
//
// The part of a step before its first request runs before the earlier steps have ended. So it must not change anything,
// take a lock, or read the results of those steps.
func Pipeline(ctx context.Context, steps ...func(context.Context) error) error {
	outer := stageOf(ctx)
	queries := new(batch)
	isNested := outer != nil && outer.claim()
	if isNested {
		queries = outer.queries
	} else if err := outer.refusal(); err != nil {
		return err
	}
	var stages []*stage
	for _, step := range steps {
		s := begin(ctx, queries, step)
		if stages = append(stages, s); s.hasFailedWithoutRequest() {
			break
		}
	}
	if isNested {
		outer.yield()
	} else {
		defer queries.send(ctx)()
	}
	failure := outer.refusal()
	for _, s := range stages {
		if err := s.finish(failure != nil); failure == nil {
			failure = err
		}
	}
	return failure
}

// Map is a Pipeline with one step for each item, and returns their results.
func Map[T, R any](ctx context.Context, items []T, step func(context.Context, T) (R, error)) ([]R, error) {
	results, steps := make([]R, len(items)), make([]func(context.Context) error, len(items))
	for i, item := range items {
		steps[i] = func(ctx context.Context) (err error) {
			results[i], err = step(ctx, item)
			return err
		}
	}
	return results, Pipeline(ctx, steps...)
}

// AwaitTurn returns once the earlier steps have ended. A step that may have stopped waiting for its first request calls
// it before reading their results.
func AwaitTurn(ctx context.Context) {
	if s := stageOf(ctx); s != nil && s.claim() {
		s.yield()
	}
}

// WithoutPipeline returns a context whose requests are sent at once, also within a step.
func WithoutPipeline(ctx context.Context) context.Context {
	return context.WithValue(ctx, stageKey{}, (*stage)(nil))
}

type stageKey struct{}

// stage is a step that has begun.
type stage struct {
	queries  *batch
	claiming sync.Once
	waiting  chan struct{} // closed when the step has made its first request
	turn     chan struct{} // closed when the earlier steps have ended
	// isRefused is set before turn is closed, if an earlier step has failed.
	isRefused bool
	cancel    context.CancelFunc
	ended     chan struct{}
	err       error
}

func stageOf(ctx context.Context) *stage {
	s, _ := ctx.Value(stageKey{}).(*stage)
	return s
}

// begin runs a step until it makes a request or ends.
func begin(ctx context.Context, queries *batch, step func(context.Context) error) *stage {
	s := &stage{queries: queries, waiting: make(chan struct{}), turn: make(chan struct{}), ended: make(chan struct{})}
	ctx, s.cancel = context.WithCancel(ctx)
	go func() {
		defer close(s.ended)
		s.err = step(context.WithValue(ctx, stageKey{}, s))
	}()
	select {
	case <-s.waiting:
	case <-s.ended:
	}
	return s
}

func (s *stage) hasFailedWithoutRequest() bool {
	select {
	case <-s.ended:
		return s.err != nil
	default:
		return false
	}
}

// claim reports whether the caller is the first of the step to make a request, and must yield. For any other caller it
// waits for the step's turn.
func (s *stage) claim() (isFirst bool) {
	s.claiming.Do(func() { isFirst = true })
	if !isFirst {
		<-s.turn
	}
	return isFirst
}

// yield lets the next step begin, and waits for this one's turn.
func (s *stage) yield() {
	close(s.waiting)
	<-s.turn
}

// refusal returns an error if the step's turn has come after a failure. s may be nil.
func (s *stage) refusal() error {
	if s != nil && s.isRefused {
		return context.Canceled
	}
	return nil
}

// finish gives the step its turn, and returns its error.
func (s *stage) finish(isRefused bool) error {
	defer s.cancel()
	if s.isRefused = isRefused; isRefused {
		s.cancel()
	}
	close(s.turn)
	<-s.ended
	return s.err
}

// queryPath matches what Docker lists or inspects. Such an answer is no stream, and asking for it changes nothing.
var queryPath = regexp.MustCompile(
	`^(/v[\d.]+)?/(_ping|info|swarm|.*/json|(nodes|services|tasks|networks|secrets|configs|volumes)(/[^/]+)?)$`)

// awaitTurn holds back the request of a step until the earlier steps have ended, and fails if one of them has. sent is
// nil unless the request has been sent in advance.
func awaitTurn(t *Transport, req *http.Request) (sent *query, err error) {
	s := stageOf(req.Context())
	if s != nil && s.claim() {
		isRead := req.Method == http.MethodGet || req.Method == http.MethodHead
		if isRead && queryPath.MatchString(req.URL.Path) {
			sent = s.queries.add(t, req)
		}
		s.yield()
	}
	return sent, s.refusal()
}
