package state

import (
	"net/netip"
	"slices"
)

// SameSubnets reports whether two lists contain the same subnets, in any order.
func SameSubnets(a, b []string) bool {
	return slices.Equal(slices.Sorted(slices.Values(a)), slices.Sorted(slices.Values(b)))
}

// FirstOverlappingSubnet returns the first of subnets that overlaps any of others, or "" if none does. It ignores
// invalid subnets.
func FirstOverlappingSubnet(subnets, others []string) string {
	for _, mine := range subnets {
		a, err := netip.ParsePrefix(mine)
		if err == nil && slices.ContainsFunc(others, func(theirs string) bool {
			b, err := netip.ParsePrefix(theirs)
			return err == nil && a.Overlaps(b)
		}) {
			return mine
		}
	}
	return ""
}
