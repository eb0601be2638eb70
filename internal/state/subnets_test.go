package state

import "testing"

func TestSubnets(t *testing.T) {
	if !SameSubnets([]string{"10.0.1.0/24", "fd00::/64"}, []string{"fd00::/64", "10.0.1.0/24"}) || SameSubnets([]string{"10.0.1.0/24"}, nil) {
		t.Error("the order of subnets counts, or their number does not")
	}
	others := []string{"10.0.0.0/16", "no subnet", "fd00::/64"}
	for subnets, want := range map[[2]string]string{
		{"10.1.0.0/24", "10.0.7.0/24"}: "10.0.7.0/24",
		{"", "fd00::/48"}:              "fd00::/48",
		{"10.1.0.0/16", "fd01::/64"}:   "",
	} {
		if have := FirstOverlappingSubnet(subnets[:], others); have != want {
			t.Errorf("of %q %q is taken, want %q", subnets, have, want)
		}
	}
}
