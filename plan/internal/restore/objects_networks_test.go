package restore_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/plantest"
)

// ofNetwork is a network with subnets.
func ofNetwork(id, name string, subnets []string, fields ...string) state.Spec {
	n := plantest.HeldObject("network", id, name, append([]string{"driver=overlay"}, fields...)...)
	n.Subnets = subnets
	return n
}

// TestSubnetsThatAreTaken: a swarm that chooses gives a network one IPv4 subnet. One that had an IPv6 subnet, too, would
// lose it, and containers with IPv6 would not start.
func TestSubnetsThatAreTaken(t *testing.T) {
	both := []string{"10.0.3.0/24", "fd00:3::/64"}
	for name, c := range map[string]struct {
		had, theirs, gets []string
		chosen            bool
		says              string
	}{
		"its only one":          {had: both[:1], theirs: []string{"10.0.0.0/16"}, chosen: true, says: "gets another subnet"},
		"the one of IPv4":       {had: both, theirs: []string{"10.0.0.0/16"}, gets: []string{"10.1.0.0/24", "fd00:3::/64"}, says: "gets the subnets 10.1.0.0/24 and fd00:3::/64, because network other now uses 10.0.3.0/24"},
		"the second of IPv4":    {had: []string{"10.0.3.0/24", "10.0.4.0/24"}, theirs: []string{"10.0.4.0/24"}, gets: []string{"10.0.3.0/24", "10.0.0.0/24"}, says: "gets the subnets"},
		"the one of IPv6":       {had: both, theirs: []string{"fd00::/16"}, says: "Network shop_net had the subnet fd00:3::/64, which network other uses now"},
		"none, and none is his": {had: both, theirs: []string{"10.0.4.0/24"}, says: "create network shop_net safe"},
	} {
		p := bringsOf(t, "network.shop_net", []state.Spec{ofNetwork("n1", "shop_net", c.had)}, []state.Spec{ofNetwork("n9", "other", c.theirs)})
		have := plantest.InLines(p)
		if !strings.Contains(have, c.says) || (len(p.Steps) > 0) != strings.Contains(have, "create network shop_net ") {
			t.Errorf("%s:\n%s\nwant %s", name, have, c.says)
		}
		if len(p.Steps) == 1 {
			if o := p.Steps[0].Objects.Objects[0]; !slices.Equal(o.Subnets, c.gets) || o.OtherSubnet != c.chosen {
				t.Errorf("%s: it gets %+v", name, o)
			}
		}
	}
}

// TestNetworkOfThatNameDiffers: a network can't be changed. What differs is told, and whom it touches.
func TestNetworkOfThatNameDiffers(t *testing.T) {
	held := plantest.Shop()
	user := plantest.HeldObject("service", "v8", "other_api")
	user.Needs = []string{"network.shop_net"}
	subnet := ofNetwork("n9", "shop_net", []string{"10.0.9.0/24"})
	driver := ofNetwork("n9", "shop_net", nil, "driver=macvlan")
	const stays = "The current network shop_net is kept, although it differs from the one in the backup (subnet: 10.0.9.0/24 now, 10.0.3.0/24 in the backup). other_api and shop_web use it."
	for _, c := range []struct {
		name, only string
		there      state.Spec
		want       string
	}{
		{"another subnet, and the stack comes back", "stack.shop", subnet, "create service shop_web safe\nRQ139 " + stays},
		{"another subnet, and a service comes back", "service.shop_web", subnet, "create service shop_web safe\nRQ139 " + stays},
		{"another subnet, and the network is asked for", "network.shop_net", subnet, "(subnet: 10.0.9.0/24 now, 10.0.3.0/24 in the backup). other_api uses it."},
		{"another driver, and a service comes back", "service.shop_web", driver, "(driver: macvlan now, overlay in the backup). other_api and shop_web use it."},
		{"another driver, and the stack comes back", "stack.shop", driver, "create service shop_web safe\nRQ139 The current network shop_net is kept, although it differs from the one in the backup (driver: macvlan now, overlay in the backup). other_api and shop_web use it."},
		{"another driver, and the network is asked for", "network.shop_net", driver, "differs from the one in the backup (driver: macvlan now, overlay in the backup). An existing network can't be changed. other_api uses it."},
	} {
		have := plantest.InLines(bringsOf(t, c.only, held, []state.Spec{c.there, user}))
		if !strings.Contains(have, c.want) || strings.Count(have, "differs from") != 1 {
			t.Errorf("%s:\n%s\nwant\n%s", c.name, have, c.want)
		}
	}
}

// TestNetworksOfAManager: no manager makes a network of the swarm's whose name one of its own has, nor one after a
// config-only network that it lacks.
func TestNetworksOfAManager(t *testing.T) {
	lan := plantest.HeldObject("network", "n1", "lan", "driver=macvlan", "config-from=lan_config")
	lan.Drivers = []string{"network macvlan"}
	for name, c := range map[string]struct {
		networks []string
		want     string
		drivers  []string
	}{
		"it has the configuration": {[]string{"bridge", "lan_config"}, "create network lan safe", []string{"network macvlan"}},
		"it lacks it":              {[]string{"bridge"}, "Network lan takes its settings from the config-only network lan_config, which m1 does not have", nil},
		"it has one of its own":    {[]string{"lan", "lan_config"}, "m1 has a local network named lan", nil},
		"it lacks the driver":      {[]string{"bridge", "lan_config"}, "Network lan needs the network driver macvlan, which m1 does not have", []string{"network overlay"}},
	} {
		m1 := plantest.HeldObject("node", "m1id", "m1", "role=manager")
		m1.Networks, m1.Drivers = c.networks, c.drivers
		if have := plantest.InLines(bringsOf(t, "network.lan", []state.Spec{lan}, []state.Spec{m1})); !strings.Contains(have, c.want) {
			t.Errorf("%s:\n%s\nwant %s", name, have, c.want)
		}
	}
}

// TestNameInOtherLetters: a swarm tells no names apart by them, and refuses the second in the middle of a run.
func TestNameInOtherLetters(t *testing.T) {
	other := plantest.Shop()[1]
	other.ID, other.Name = "s9", "SHOP_key"
	if have := plantest.InLines(brings(t, []string{"stack.shop"}, nil, []state.Spec{other})); !strings.Contains(have, "The swarm already has the secret SHOP_key, so it can't also have shop_key") || strings.Contains(have, "create") {
		t.Errorf("it is planned:\n%s", have)
	}
}

// TestDriverOfASecret: the manager that leads asks it for the value.
func TestDriverOfASecret(t *testing.T) {
	key := plantest.HeldObject("secret", "s1", "key", "driver=vault")
	key.Drivers = []string{"secret vault"}
	var managers []state.Spec
	for _, name := range []string{"m1", "m2"} {
		m := plantest.HeldObject("node", name+"id", name, "role=manager")
		m.Drivers = []string{"network overlay", "secretprovider vault"}
		managers = append(managers, m)
	}
	if have := plantest.InLines(bringsOf(t, "secret.key", []state.Spec{key}, managers)); have != "create secret key safe" {
		t.Errorf("all managers have it:\n%s", have)
	}
	managers[1].Drivers = managers[1].Drivers[:1]
	if have := plantest.InLines(bringsOf(t, "secret.key", []state.Spec{key}, managers)); !strings.Contains(have, "Secret key gets its value from the driver vault, which m2 does not have.") {
		t.Errorf("m2 lacks it:\n%s", have)
	}
}
