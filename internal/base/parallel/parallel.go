// Package parallel calls a function concurrently for the items of a slice, with at most limit calls at once. Calls
// start in the slice's order, and results are returned in that order. A failure cancels nothing: the function is called
// for every item.
package parallel

import "golang.org/x/sync/errgroup"

// Unlimited is the value of limit that lets all calls run at once.
const Unlimited = -1

// Each calls f for each item, at most limit at a time, and waits for all calls to return.
func Each[T any](list []T, limit int, f func(T)) {
	EachIndex(len(list), limit, func(i int) { f(list[i]) })
}

// Map calls f for each item, at most limit at a time, and returns the results in the items' order.
func Map[T, U any](list []T, limit int, f func(T) U) []U {
	results := make([]U, len(list))
	EachIndex(len(list), limit, func(i int) { results[i] = f(list[i]) })
	return results
}

// MapWithErrors is like Map for a function that can fail. It returns one result and one error, which may be nil, for each item.
func MapWithErrors[T, U any](list []T, limit int, f func(T) (U, error)) ([]U, []error) {
	results, errs := make([]U, len(list)), make([]error, len(list))
	EachIndex(len(list), limit, func(i int) { results[i], errs[i] = f(list[i]) })
	return results, errs
}

// EachIndex calls f for each number from 0 to count-1, at most limit at a time, and waits for all calls to return.
func EachIndex(count, limit int, f func(int)) {
	var calls errgroup.Group
	calls.SetLimit(limit)
	for i := range count {
		calls.Go(func() error { f(i); return nil })
	}
	_ = calls.Wait()
}

// Do calls all functions at once, and returns their errors in the same order.
func Do(calls ...func() error) []error {
	return Map(calls, Unlimited, func(call func() error) error { return call() })
}
