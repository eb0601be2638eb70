package engine

import (
	"fmt"
	"testing"
	"time"
)

func init() { attachRetryDelay = 20 * time.Millisecond }

func TestAnOverlayAddressComesFromTheSwarm(t *testing.T) {
	inspected := func(isRunning bool, ipam string) answer {
		return answer{body: fmt.Sprintf(`{"Id": "c1", "Name": "/side", "State": {"Running": %t}, "Config": {}, "HostConfig": {},
			"NetworkSettings": {"Networks": {"shop": {"NetworkID": "n1", "EndpointID": "e1", "IPAMConfig": %s}}}}`, isRunning, ipam)}
	}
	assigned, local := inspected(true, `{"IPv4Address": "10.0.1.7"}`), inspected(true, "null")
	cured := answer{body: local.body, next: &assigned}
	timeout := answer{status: 500, body: `{"message": "attaching to network failed, make sure your network options are correct"}`, next: &answer{}}
	late := &answer{}
	for range 9 {
		late = &answer{status: 500, body: `{"message": "could not find a network matching network mode shop: network shop not found"}`, next: late}
	}
	for name, c := range map[string]struct {
		driver       string
		isRunning    bool
		start, after answer
		want         string // starts, stops, failures
	}{
		"assigned":          {"overlay", false, answer{}, assigned, "1 0 0"},
		"a bridge":          {"bridge", false, answer{}, local, "1 0 0"},
		"after a time-out":  {"overlay", false, timeout, cured, "3 1 0"},
		"a dropped overlay": {"overlay", false, answer{status: 404, body: `{"message": "network shop not found"}`, next: &answer{}}, assigned, "2 0 0"},
		"the overlay last":  {"overlay", false, *late, assigned, "10 0 0"},
		"a continued run":   {"overlay", true, answer{}, cured, "1 1 0"},
		"never assigned":    {"overlay", false, answer{}, local, "4 4 1"},
		"any other failure": {"overlay", false, answer{status: 500, body: `{"message": "port is taken"}`}, local, "1 0 1"},
	} {
		r := newReplay(t, "1.51", map[string]answer{"GET /containers/side/json": inspected(c.isRunning, "null"), "GET /containers/c1/json": c.after,
			"POST /containers/c1/start": c.start, "POST /containers/c1/stop": {}, "GET /networks/n1": {body: `{"Scope": "swarm", "Driver": "` + c.driver + `"}`}})
		began := time.Now()
		failures, err := r.client().StartContainers(t.Context(), []string{"side"})
		if repeats := len(r.sent("POST /containers/c1/start")) - 1; time.Since(began) < time.Duration(repeats)*attachRetryDelay {
			t.Errorf("%s: the start was repeated %d times without a pause before each", name, repeats)
		}
		if got := fmt.Sprint(len(r.sent("POST /containers/c1/start")), len(r.sent("POST /containers/c1/stop")), len(failures)); err != nil || got != c.want {
			t.Errorf("%s: got %s, want %s: %v, %v", name, got, c.want, failures, err)
		}
	}
}
