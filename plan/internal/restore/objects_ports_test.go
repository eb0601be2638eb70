package restore_test

import (
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/plantest"
)

// publishing is a service that publishes ports: on every node, chosen there by the swarm, and on its own nodes.
func publishing(id, name, ports, chosen, host string) state.Spec {
	s := plantest.HeldObject("service", id, name, "mode=replicated", "replicas=1", "image=nginx:1@sha256:aa", "ports="+ports+host)
	s.Ports, s.ChosenPorts, s.HostPorts = strings.Fields(ports), strings.Fields(chosen), strings.Fields(host)
	return s
}

// TestPortsOfAPlan: an engine refuses a service whose port another has, in the middle of a run. Where it takes the service, its
// tasks may wait for ever. Both are said before.
func TestPortsOfAPlan(t *testing.T) {
	global := publishing("v1", "a", "", "", "9100/tcp")
	global.Fields["mode"] = state.SpecField{Value: "global"}
	delete(global.Fields, "replicas")
	for name, c := range map[string]struct {
		held, now []state.Spec
		want, not string
	}{
		"two want one port of the only node": {held: []state.Spec{publishing("v1", "a", "", "", "80/tcp"), publishing("v2", "b", "", "", "80/tcp")},
			want: "Not all tasks of a and b will start: each needs port 80/tcp on its node, and only 1 node can run them"},
		"another has it on the only node": {held: []state.Spec{publishing("v1", "a", "", "", "80/tcp")}, now: []state.Spec{publishing("v9", "other", "", "", "80/tcp")},
			want: "Not all tasks of other and a will start"},
		"one on each node":     {held: []state.Spec{global}, want: "create service a", not: "Not all tasks"},
		"two want it each way": {held: []state.Spec{publishing("v1", "a", "80/tcp", "", ""), publishing("v2", "b", "", "", "80/tcp")}, want: "Services a and b both publish port 80/tcp"},
		"the swarm has given it to another": {held: []state.Spec{publishing("v1", "a", "30005/tcp", "", "")}, now: []state.Spec{publishing("v9", "other", "", "30005/tcp", "")},
			want: "Service a publishes port 30005/tcp, which other uses now", not: "create"},
		"the swarm had chosen it, and another has it": {held: []state.Spec{publishing("v1", "a", "", "30005/tcp", "")}, now: []state.Spec{publishing("v9", "other", "30005/tcp", "", "")},
			want: "Service a gets a different port than 30005/tcp, which the swarm had assigned to it: other uses 30005/tcp now."},
		"a service that is changed back frees it": {held: []state.Spec{publishing("v1", "a", "80/tcp", "", ""), publishing("v2", "b", "81/tcp", "", "")}, now: []state.Spec{publishing("v2", "b", "80/tcp", "", "")},
			want: "update-service service b destructive\ncreate service a safe"},
		"two have changed their ports": {held: []state.Spec{publishing("v1", "a", "80/tcp", "", ""), publishing("v2", "b", "81/tcp", "", "")},
			now:  []state.Spec{publishing("v1", "a", "81/tcp", "", ""), publishing("v2", "b", "80/tcp", "", "")},
			want: "Service a publishes port 80/tcp, which b still uses until that service is restored too", not: "update-service"},
	} {
		have := plantest.InLines(bringsOf(t, "stack.shop", c.held, c.now))
		if !strings.Contains(have, c.want) || c.not != "" && strings.Contains(have, c.not) {
			t.Errorf("%s:\n%s\nwant\n%s", name, have, c.want)
		}
	}
}

// TestPortsThatAnotherServiceHas: all of them are told at once, with the command that frees them. It wants the ports of the
// containers, and does nothing, without a word, if it gets the published ones.
func TestPortsThatAnotherServiceHas(t *testing.T) {
	other := publishing("v9", "other", "80/tcp 443/tcp 443/udp", "30005/tcp", "9100/tcp")
	other.Fields["ports"] = state.SpecField{Value: "0 -> 9000/tcp ingress, 443 -> 8443/tcp ingress, 443 -> 8443/udp ingress, 80 -> 8080/tcp ingress, 9100 -> 9100/tcp host"}
	for ports, want := range map[string]string{
		"80/tcp 443/tcp": "Service a publishes ports 80/tcp and 443/tcp, which other uses now. Leave this service out (-exclude=service.a), or remove the ports from other: docker service update --publish-rm 8080/tcp --publish-rm 8443/tcp other",
		"443/udp":        "remove the port from other: docker service update --publish-rm 8443/udp other",
		"30005/tcp":      "remove the port from other: docker service update --publish-rm 9000/tcp other",
		"9100/tcp":       "remove the port from other: docker service update --publish-rm target=9100,protocol=tcp,mode=host other",
	} {
		if have := plantest.InLines(bringsOf(t, "service.a", []state.Spec{publishing("v1", "a", ports, "", "")}, []state.Spec{other})); !strings.Contains(have, want) {
			t.Errorf("%s:\n%s\nwant\n%s", ports, have, want)
		}
	}
}
