// Package parallel calls a function for the items of a list side by side, for at most limit at once. Items get their
// turn in the list's order, and results have that order. A failure cancels nothing: every item gets its call.
package parallel

import "golang.org/x/sync/errgroup"

// All is the limit that lets all calls run at once.
const All = -1

// Each calls f for each item, and waits for all calls.
func Each[T any](list []T, limit int, f func(T)) {
	Indexes(len(list), limit, func(i int) { f(list[i]) })
}

// Map returns the result of f for each item.
func Map[T, U any](list []T, limit int, f func(T) U) []U {
	results := make([]U, len(list))
	Indexes(len(list), limit, func(i int) { results[i] = f(list[i]) })
	return results
}

// Try returns the result and the error of f for each item.
func Try[T, U any](list []T, limit int, f func(T) (U, error)) ([]U, []error) {
	results, errs := make([]U, len(list)), make([]error, len(list))
	Indexes(len(list), limit, func(i int) { results[i], errs[i] = f(list[i]) })
	return results, errs
}

// Indexes is Each for the numbers from 0 to count-1.
func Indexes(count, limit int, f func(int)) {
	var calls errgroup.Group
	calls.SetLimit(limit)
	for i := range count {
		calls.Go(func() error { f(i); return nil })
	}
	_ = calls.Wait()
}
