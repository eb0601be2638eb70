package engine

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/docker/docker/api/types/network"

	"github.com/requeen/requeen/internal/state"
)

var (
	ownID     = strings.Repeat("1", 64)
	ownerID   = strings.Repeat("2", 64)
	oldVolume = strings.Repeat("3", 64)
)

func creationOf(t *testing.T, d Definition, config, host, rest string, volumes map[string]string) containerCreateRequest {
	t.Helper()
	d.Container = json.RawMessage(fmt.Sprintf(`{"Id": %q, "Config": {%s}, "HostConfig": {%s}, %s}`, ownID, config, host, rest))
	c, err := d.toCreateRequest(volumes)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

func TestOnlyWhatWasAskedForOfANetworkIsReplayed(t *testing.T) {
	d := Definition{Networks: []network.Summary{{Name: "bridge", Driver: "bridge"}, {Name: "lan", Driver: "macvlan"}, {Name: "shop", Driver: "bridge"}}}
	c := creationOf(t, d, `"Hostname": "111111111111"`, `"NetworkMode": "abcdefabcdef"`, `"NetworkSettings": {"Networks": {
		"bridge":  {"Aliases": ["111111111111"], "MacAddress": "02:42:00:00:00:01"},
		"lan":     {"MacAddress": "02:42:00:00:00:02"},
		"shop":    {"NetworkID": "abcdefabcdef00", "Aliases": ["db", "111111111111"], "IPAMConfig": {"IPv4Address": "172.20.0.5"}, "MacAddress": "02:42:00:00:00:03"},
		"overlay": {"IPAMConfig": {"IPv4Address": "10.0.1.7"}}}}`, nil)
	shop := c.endpointsByNetworkName["shop"]
	if c.primaryNetworkName != "shop" || c.hostConfig.NetworkMode != "shop" || !slices.Equal(shop.Aliases, []string{"db"}) || shop.IPAMConfig.IPv4Address != "172.20.0.5" || shop.NetworkID != "" {
		t.Errorf("it is made in %q, with %+v", c.hostConfig.NetworkMode, shop)
	}
	if shop.MacAddress+c.endpointsByNetworkName["bridge"].MacAddress != "" || c.endpointsByNetworkName["lan"].MacAddress != "02:42:00:00:00:02" {
		t.Errorf("only macvlan keeps a generated MAC address: %+v, %+v", shop, c.endpointsByNetworkName["lan"])
	}
	if c.endpointsByNetworkName["overlay"].IPAMConfig != nil || len(c.endpointsByNetworkName["bridge"].Aliases) > 0 {
		t.Errorf("generated values are replayed: %+v, %+v", c.endpointsByNetworkName["overlay"], c.endpointsByNetworkName["bridge"])
	}
}

func TestALabelThatWasCopiedNamesNoOrigin(t *testing.T) {
	labels := map[string]string{state.ContainerOriginLabel: "first@1000"}
	if made, replaced, plain := originalContainerID("a", 1002, labels), originalContainerID("b", 5000, labels), originalContainerID("c", 1000, nil); made != "first" || replaced != "b" || plain != "c" {
		t.Errorf("the origins are %q, %q and %q", made, replaced, plain)
	}
}

func TestOtherContainersAreNamed(t *testing.T) {
	c := creationOf(t, Definition{Owners: map[string]string{ownerID: "vpn"}}, `"Hostname": "222222222222", "ExposedPorts": {"80/tcp": {}}`,
		fmt.Sprintf(`"NetworkMode": "container:%s", "PidMode": "container:%[1]s", "VolumesFrom": ["%[1]s:ro"], "Links": ["/db:/web/sql"]`, ownerID), `"NetworkSettings": {}`, nil)
	if have := fmt.Sprint(c.hostConfig.NetworkMode, " ", c.hostConfig.PidMode, c.hostConfig.VolumesFrom, c.hostConfig.Links); have != "container:vpn container:vpn[vpn:ro] [db:sql]" {
		t.Errorf("it refers to %s", have)
	}
	if c.config.Hostname != "" || len(c.config.ExposedPorts) > 0 {
		t.Errorf("its configuration is %+v", c.config)
	}
}

func TestAnonymousVolumesAreMountedByName(t *testing.T) {
	mounted := fmt.Sprintf(`"NetworkSettings": {}, "Mounts": [{"Type": "volume", "Name": %q, "Destination": "/data", "RW": true}, {"Type": "volume", "Name": "logs", "Destination": "/logs"}]`, oldVolume)
	for _, host := range []string{
		`"Binds": ["logs:/logs"]`, // the image asks for the volume
		fmt.Sprintf(`"Binds": ["logs:/logs", "%s:/data:rw"]`, oldVolume),
		`"Binds": ["logs:/logs"], "Mounts": [{"Type": "volume", "Target": "/data/"}]`,
	} {
		c := creationOf(t, Definition{}, "", host, mounted, map[string]string{oldVolume: "now"})
		if len(c.hostConfig.Mounts) != 1 || c.hostConfig.Mounts[0].Source != "now" || c.hostConfig.Mounts[0].ReadOnly || !slices.Equal(c.hostConfig.Binds, []string{"logs:/logs"}) {
			t.Errorf("%s: it mounts %+v and %q", host, c.hostConfig.Mounts, c.hostConfig.Binds)
		}
	}
}

func TestInOrderEndsAlsoInACircle(t *testing.T) {
	needs := map[string]string{"web": "db cache", "db": "disk", "hen": "egg", "egg": "hen"}
	var (
		mu    sync.Mutex
		order []string
	)
	runInDependencyOrder([]string{"web", "cache", "db", "disk", "hen", "egg"}, func(a, b string) bool { return strings.Contains(needs[a], b) }, nil, func(name string) error {
		mu.Lock()
		defer mu.Unlock()
		order = append(order, name)
		return nil
	})
	at := func(name string) int { return slices.Index(order, name) }
	if len(order) != 6 || at("disk") > at("db") || max(at("db"), at("cache")) > at("web") {
		t.Errorf("the order is %q", order)
	}
}

func TestRecreatedContainerKeepsItsHostname(t *testing.T) {
	for _, c := range []struct{ mode, hostname, newHost, wantHosts string }{
		{"bridge", "111111111111", "new", ""},
		{"bridge", "old", "new", ""},
		{"host", "old", "old", ""},
		{"host", "old", "new", "old:127.0.0.1"},
		{"host", "chosen", "new", ""},
	} {
		asked := creationOf(t, Definition{}, `"Hostname": "`+c.hostname+`"`, `"NetworkMode": "`+c.mode+`"`,
			`"NetworkSettings": {}`, nil)
		asked.resolveFormerNodeHostname("old", c.newHost)
		if hosts := strings.Join(asked.hostConfig.ExtraHosts, " "); asked.config.Hostname != c.hostname || hosts != c.wantHosts {
			t.Errorf("%+v: the hostname is %q, and the extra hosts are %q", c, asked.config.Hostname, hosts)
		}
	}
}
