package step

import "github.com/requeen/requeen/internal/base/parallel"

// ActConcurrently calls act for each number from 0 to count-1, at most limit at a time, and waits for all calls. It
// raises the panic of a call again in its own goroutine, so that the run's deferred calls still run.
func ActConcurrently(count, limit int, act func(int)) {
	panics := make([]any, count)
	parallel.EachIndex(count, limit, func(i int) {
		defer func() { panics[i] = recover() }()
		act(i)
	})
	for _, p := range panics {
		if p != nil {
			panic(p)
		}
	}
}
