package newhost

import (
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/schema"
)

func TestAnAddressBehindANATNeedsOneOfTheHostsOwn(t *testing.T) {
	for _, c := range []struct {
		addresses, listen string
		isRefused         bool
	}{
		{addresses: "eth0=10.0.0.5/24 eth1=10.9.0.5/24", isRefused: true},
		{addresses: "eth0=10.0.0.5/24 eth0=10.0.0.6/24", isRefused: true},
		{addresses: "eth0=10.0.0.5/24 ens4=2001:db8::5/64", listen: "0.0.0.0:2377", isRefused: true},
		{addresses: "eth0=10.0.0.5/24 eth1=10.9.0.5/24", listen: "eth0:2377"},
		{addresses: "eth0=203.0.113.7/24 eth1=10.9.0.5/24"},
		{addresses: "eth0=10.0.0.5/24 eth0=2001:db8::5/64 lo=127.0.0.1/8 docker0=172.17.0.1/16 tailscale0=100.64.0.5/32 eth0.7=10.7.0.5/24"},
		{},
	} {
		h := &state.Host{Name: "m1", Address: "203.0.113.7"}
		for address := range strings.FieldsSeq(c.addresses) {
			name, prefix, _ := strings.Cut(address, "=")
			h.Addresses = append(h.Addresses, state.InterfaceAddress{Interface: name, Prefix: prefix})
		}
		if d := CheckInitAddressIsUnambiguous(schema.Cluster{ListenAddr: c.listen}, h); (d != nil) != c.isRefused || d != nil && !strings.Contains(d.Remedy, `listen_addr = "eth0`) {
			t.Errorf("%+v: %+v", c, d)
		}
	}
}

func TestAWorkerNeedsNoManagersAddress(t *testing.T) {
	h := &state.Host{Name: "w1", Addresses: []state.InterfaceAddress{{Interface: "eth0", Prefix: "10.0.0.21/24"}}}
	for _, listen := range []string{"10.0.0.11:2377", "[fd00::11]:2377"} {
		for role, isRefused := range map[string]bool{state.RoleManager: true, state.RoleWorker: false} {
			if d := CheckHostHasClusterAddresses(schema.Cluster{ListenAddr: listen}, h, role); (d != nil) != isRefused {
				t.Errorf("a %s with %s: %+v", role, listen, d)
			}
		}
	}
}
