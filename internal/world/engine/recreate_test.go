package engine

import (
	"strings"
	"testing"

	"github.com/docker/docker/api/types/network"

	"github.com/requeen/requeen/internal/state"
)

func TestADisplacedNetworkDisplacesNoOther(t *testing.T) {
	bridge := func(name, subnet, gateway string) network.Summary {
		return network.Summary{Name: name, Driver: "bridge", IPAM: network.IPAM{Config: []network.IPAMConfig{{Subnet: subnet, Gateway: gateway}}}}
	}
	all := []network.Summary{bridge("first", "172.18.0.0/16", ""), bridge("second", "fd00::/64", "fd00::1/64")}
	r := newReplay(t, "1.51", map[string]answer{"POST /networks/create": {status: 403, body: `{"message":"Pool overlaps with other one on this address space"}`,
		next: &answer{body: `{"Id":"n2"}`, next: &answer{body: `{"Id":"n1"}`}}}})
	if err := r.client().ensureNetworks(t.Context(), ContainerRecreation{Definition: Definition{Networks: all[:1]}, NodeNetworks: all}, nil); err != nil {
		t.Fatal(err)
	}
	made, log := r.sent("POST /networks/create"), r.log()
	if len(made) != 3 || !strings.Contains(made[1], `"Gateway":"fd00::1"`) || strings.Contains(made[2], "Subnet") {
		t.Errorf("the networks were made as %q", made)
	}
	if last := log[len(log)-1]; last != "DELETE /v1.51/networks/n2" {
		t.Errorf("the last request is %s", last)
	}
}

func TestAContainerGetsTheImageWithItsSettings(t *testing.T) {
	c := newReplay(t, "1.51", map[string]answer{
		"GET /images/app:1/json":      {body: `{"Id":"sha256:new","RootFS":{"Layers":["a"]}}`},
		"GET /images/sha256:old/json": {body: `{"Id":"sha256:old","RootFS":{"Layers":["a"]}}`},
	}).client()
	for id, want := range map[string]string{"sha256:old": "sha256:old", "sha256:of-another-store": "app:1"} {
		if have, err := c.ensureOriginalImage(t.Context(), ContainerRecreation{Definition: Definition{ImageLayers: []string{"a"}}, Image: "app:1"}, id); have != want || err != nil {
			t.Errorf("for %s: %q, %v; want %s", id, have, err, want)
		}
	}
}

func TestOnlyTheRegistrySaysThatAnImageIsGone(t *testing.T) {
	for message, want := range map[string]state.Presence{
		"manifest unknown: manifest unknown":                 state.Absent,
		"denied: requested access to the resource is denied": state.Unknown,
		"page not found": state.Unknown,
	} {
		c := newReplay(t, "1.51", map[string]answer{"GET /distribution/app:1/json": {status: 404, body: `{"message":"` + message + `"}`}}).client()
		if have, _ := c.LookUpImageInRegistry(t.Context(), "app:1", ""); have.Has != want {
			t.Errorf("%s: %q, want %q", message, have.Has, want)
		}
	}
}

func TestWhetherTheImageOfAContainerIsGone(t *testing.T) {
	c := newReplay(t, "1.51", map[string]answer{
		"GET /images/app:1/json":                 {body: `{"Id":"sha256:new","RootFS":{"Layers":["b"]}}`},
		"GET /images/sha256:old/json":            {status: 404, body: `{"message":"No such image"}`},
		"GET /distribution/app@sha256:kept/json": {body: `{}`},
		"GET /distribution/app@sha256:gone/json": {status: 404, body: `{"message":"manifest unknown"}`},
	}).client()
	for _, one := range []struct {
		layer, digest string
		want          bool
	}{{"b", "", false}, {"a", "", true}, {"a", "app@sha256:kept", false}, {"a", "app@sha256:gone", true}} {
		d := Definition{Container: []byte(`{"Id":"1","Image":"sha256:old","Config":{},"HostConfig":{},"NetworkSettings":{}}`), ImageLayers: []string{one.layer}, ImageDigests: []string{one.digest}}
		if have, err := c.IsImageGone(t.Context(), ContainerRecreation{Definition: d, Image: "app:1"}); have != one.want || err != nil {
			t.Errorf("%+v: %v, %v", one, have, err)
		}
	}
}

func TestALostImageCanBeSubstituted(t *testing.T) {
	answers := map[string]answer{"GET /images/app:1/json": {body: `{"Id":"sha256:new","RootFS":{"Layers":["b"]}}`}}
	lost := ContainerRecreation{Definition: Definition{ImageLayers: []string{"a"}}, Image: "app:1"}
	_, err := newReplay(t, "1.51", answers).client().ensureOriginalImage(t.Context(), lost, "sha256:old")
	if err == nil {
		t.Fatal("the tag's new image was taken unasked")
	}
	_, tag, _ := strings.Cut(err.Error(), "docker tag IMAGE ")
	answers["GET /images/"+tag+"/json"] = answers["GET /images/app:1/json"]
	if have, err := newReplay(t, "1.51", answers).client().ensureOriginalImage(t.Context(), lost, "sha256:old"); have != tag || err != nil {
		t.Errorf("after the advised command: %q, %v; want %q", have, err, tag)
	}
}
