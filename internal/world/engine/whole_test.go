package engine

import (
	"context"
	"encoding/json"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/requeen/requeen/internal/state"
)

// newer is an engine whose API is newer than the vendor's client, with fields in each
// object that no type here knows.
func newer(t *testing.T) *replay {
	service := `{"ID": "s1", "Version": {"Index": 7}, "Spec": {"Name": "db", "Labels": {"team": "ops"}, "Colour": "blue",
		"TaskTemplate": {"ContainerSpec": {"Image": "db:1@sha256:00", "Hats": [{"Size": 9007199254740993}]},
			"Resources": {"Limits": {"MemoryBytes": 67108864}, "SwapBytes": 0, "MemorySwappiness": 0},
			"Placement": {"Constraints": ["node.labels.zone==a"], "Distance": 3}, "ForceUpdate": 1},
		"Mode": {"Replicated": {"Replicas": 3, "AtLeast": 2}}}}`
	node := `{"ID": "` + n1 + `", "Version": {"Index": 8}, "Spec": {"Role": "manager", "Availability": "active", "Labels": {}, "Colour": "blue"}}`
	cluster := `{"ID": "c1", "Version": {"Index": 9}, "Spec": {"Name": "default", "Labels": {}, "Raft": {"ElectionTick": 10, "Colour": "blue"}}}`
	return newReplay(t, "1.99", map[string]answer{
		"GET /services": {body: "[" + service + "]"}, "GET /tasks": {body: `[]`}, "POST /services/s1/update": {body: `{"Warnings": null}`},
		"GET /nodes/" + n1: {body: node}, "POST /nodes/" + n1 + "/update": {},
		"GET /swarm": {body: cluster}, "POST /swarm/update": {},
	})
}

// TestWhatIsNotKnownStays: an update sends everything back that a newer engine told, in
// that engine's own version, with nothing different but what was to change.
func TestWhatIsNotKnownStays(t *testing.T) {
	for name, test := range map[string]struct {
		call  func(context.Context, *Client) error
		write string
		read  string
		want  func(spec map[string]any)
	}{
		"quiesce": {
			func(ctx context.Context, c *Client) error { _, err := c.QuiesceService(ctx, "db", ""); return err },
			"/services/s1/update", "GET /services", func(spec map[string]any) {
				spec["Labels"] = map[string]any{"team": "ops", state.ScaleLabel: "3"}
				at(spec, "Mode.Replicated").(map[string]any)["Replicas"] = 0.0
			},
		},
		"force": {
			func(ctx context.Context, c *Client) error { return c.ForceService(ctx, "db", "mark") },
			"/services/s1/update", "GET /services", func(spec map[string]any) {
				spec["Labels"] = map[string]any{"team": "ops", LabelRebalanced: "mark"}
				spec["TaskTemplate"].(map[string]any)["ForceUpdate"] = 2.0
			},
		},
		"update node": {
			func(ctx context.Context, c *Client) error {
				return c.UpdateNode(ctx, n1, NodeChange{Availability: ptr("drain")})
			},
			"/nodes/" + n1 + "/update", "GET /nodes/" + n1, func(spec map[string]any) { spec["Availability"] = "drain" },
		},
		"update swarm": {
			func(ctx context.Context, c *Client) error {
				return c.UpdateSwarm(ctx, state.SwarmChange{ElectionTick: ptr(20)}, nil)
			},
			"/swarm/update", "GET /swarm", func(spec map[string]any) { spec["Raft"].(map[string]any)["ElectionTick"] = 20.0 },
		},
	} {
		t.Run(name, func(t *testing.T) {
			r := newer(t)
			if err := test.call(t.Context(), r.client()); err != nil {
				t.Fatal(err)
			}
			told := strings.Trim(r.answers[test.read].body, "[]")
			spec := fields(t, told)["Spec"].(map[string]any)
			test.want(spec)
			sent := r.sent("POST " + test.write)
			if len(sent) != 1 {
				t.Fatalf("sent %q", sent)
			}
			if d := cmp.Diff(spec, fields(t, sent[0])); d != "" {
				t.Error(d)
			}
			if strings.Contains(told, "9007199254740993") != strings.Contains(sent[0], "9007199254740993") {
				t.Errorf("a large number is another: %s", sent[0])
			}
			if log := r.log(); !strings.Contains(log[len(log)-1], " /v1.99"+test.write) {
				t.Errorf("asked %s", log[len(log)-1])
			}
		})
	}
}

// TestCarry: what the engine leaves out or has as null takes a change, too.
func TestCarry(t *testing.T) {
	type spec struct {
		Labels map[string]string
		Size   *int `json:",omitempty"`
		Names  []string
	}
	for told, test := range map[string]struct {
		next spec
		want string
	}{
		`{"New":1,"Size":3}`:                     {spec{Size: ptr(3)}, `{"New":1,"Size":3}`},
		`{"New":2,"Size":3}`:                     {spec{}, `{"New":2}`},
		`{"New":3,"Labels":null}`:                {spec{Labels: map[string]string{"a": "b"}}, `{"Labels":{"a":"b"},"New":3}`},
		`{"New":4}`:                              {spec{Labels: map[string]string{"a": "b"}}, `{"Labels":{"a":"b"},"New":4}`},
		``:                                       {spec{Size: ptr(1)}, `{"Size":1}`},
		`{"Names":["a","b"],"Labels":{"a":"b"}}`: {spec{Names: []string{"b"}, Labels: map[string]string{"a": "b"}}, `{"Labels":{"a":"b"},"Names":["b"]}`},
		`{"Labels":{"a":"b","c":"d"},"Names":null}`: {spec{Labels: map[string]string{"c": "d"}}, `{"Labels":{"c":"d"},"Names":null}`},
	} {
		got, err := carry(json.RawMessage(told), test.next)
		if err != nil || string(got) != test.want {
			t.Errorf("%s: %s, %v; want %s", told, got, err, test.want)
		}
	}
}
