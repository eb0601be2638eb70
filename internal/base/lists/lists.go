// Package lists provides slice helpers that the standard library lacks. An empty result is nil, which JSON encodes as
// null.
package lists

import (
	"cmp"
	"slices"
	"sort"
)

// Map returns the result of f for each item, in order.
func Map[T, U any](list []T, f func(T) U) []U {
	out := slices.Grow([]U(nil), len(list))
	for _, item := range list {
		out = append(out, f(item))
	}
	return out
}

// Filter returns the items that match, in order, in a new slice.
func Filter[T any](list []T, match func(T) bool) []T {
	var out []T
	for _, item := range list {
		if match(item) {
			out = append(out, item)
		}
	}
	return out
}

// Count returns the number of items that match.
func Count[T any](list []T, match func(T) bool) int {
	n := 0
	for _, item := range list {
		if match(item) {
			n++
		}
	}
	return n
}

// Find returns the first item that matches, or the zero value if none does.
func Find[T any](list []T, match func(T) bool) (found T) {
	if i := slices.IndexFunc(list, match); i >= 0 {
		return list[i]
	}
	return found
}

// FindPointer returns a pointer to the first element of list that matches, or nil if none does.
func FindPointer[T any](list []T, match func(*T) bool) *T {
	for i := range list {
		if match(&list[i]) {
			return &list[i]
		}
	}
	return nil
}

// FindByName returns a pointer to the element with a unique name, or nil. It is quick if the list is sorted by name and
// has the element, and searches all of the list otherwise.
func FindByName[T any](list []T, name string, nameOf func(*T) string) *T {
	if i := sort.Search(len(list), func(i int) bool { return nameOf(&list[i]) >= name }); i < len(list) && nameOf(&list[i]) == name {
		return &list[i]
	}
	return FindPointer(list, func(item *T) bool { return nameOf(item) == name })
}

// SortedUnique returns the items sorted and without duplicates, in a new slice.
func SortedUnique[T cmp.Ordered](list []T) []T {
	return slices.Compact(slices.Sorted(slices.Values(list)))
}

// Unique returns the first of each group of equal items, in order, in a new slice.
func Unique[T comparable](list []T) []T {
	isSeen := make(map[T]bool, len(list))
	return Filter(list, func(item T) bool {
		isFirst := !isSeen[item]
		isSeen[item] = true
		return isFirst
	})
}

// Set returns a map that is true for each item, for a list that is searched many times.
func Set[T comparable](list []T) map[T]bool {
	set := make(map[T]bool, len(list))
	for _, item := range list {
		set[item] = true
	}
	return set
}

// AppendIfAbsent appends each item that list does not contain yet, and returns the extended list.
func AppendIfAbsent[T comparable](list []T, items ...T) []T {
	for _, item := range items {
		if !slices.Contains(list, item) {
			list = append(list, item)
		}
	}
	return list
}
