package engine

import (
	"encoding/json"
	"slices"
	"testing"
)

func TestInheritedMountsAreKnownWithoutTheirOwner(t *testing.T) {
	d := Definition{Container: json.RawMessage(`{"Id": "1", "Config": {}, "NetworkSettings": {},
		"HostConfig": {"VolumesFrom": ["gone"], "Binds": ["own:/own/"]}, "Mounts": [
		{"Type": "volume", "Name": "own", "Destination": "/own", "RW": true},
		{"Type": "volume", "Name": "pages", "Destination": "/pages", "RW": true},
		{"Type": "bind", "Source": "/srv/wiki", "Destination": "/conf", "Propagation": "rshared"},
		{"Type": "bind", "Source": "/var/run/docker.sock", "Destination": "/sock", "RW": true}]}`)}
	expect := func(d Definition, want ...string) {
		t.Helper()
		if c, err := d.toCreateRequest(nil); err != nil || !slices.Equal(c.volumesFromBinds, want) {
			t.Errorf("the inherited mounts are %q, want %q: %v", c.volumesFromBinds, want, err)
		}
	}
	expect(d, "pages:/pages:rw", "/srv/wiki:/conf:ro,rshared", "/var/run/docker.sock:/sock:rw")
	inDrill, _ := d.IsolateForDrill()
	expect(inDrill, "pages:/pages:rw", "/srv/wiki:/conf:ro")
}
