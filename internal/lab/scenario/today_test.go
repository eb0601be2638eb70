//go:build lab

package scenario

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
)

// keepsSwapSettings backs up a volume while the service that writes to it is at rest. What
// the service has of swap is a setting that no engine before 29 knows, and no client of then.
func (s *swarm) keepsSwapSettings() {
	s.t.Helper()
	const swap = `"SwapBytes":33554432,"MemorySwappiness":10`
	s.on("w1", "docker volume create ledger >/dev/null; echo order 1 >/var/lib/docker/volumes/ledger/_data/orders")
	service := s.service("web")
	s.api(http.MethodPost, fmt.Sprintf("/services/%s/update?version=%d", service.ID, service.Version.Index),
		service.with(s.t, `{"Limits":{"MemoryBytes":67108864},`+swap+`}`))
	must(s.t, s.lab.WaitServices(s.ctx, "m1"))
	s.keepsAlso("\n  volume \"ledger\" {\n    node    = \"w1\"\n    quiesce = [\"web\"]\n  }\n")
	s.does("apply", "-auto-approve")
	if b := s.does("backup", "list", "-json").stdout; !strings.Contains(b, `"quiesced"`) {
		s.t.Errorf("the volume was not at rest:\n%s", b)
	}
	if spec := string(s.service("web").Spec); !strings.Contains(spec, swap) {
		s.t.Errorf("after the backup the service has not %s:\n%s", swap, spec)
	}
}

// comesBackWithSwap deletes a service, and brings it back with settings that only this engine knows.
func (s *swarm) comesBackWithSwap() {
	s.t.Helper()
	const swap = `"SwapBytes":33554432,"MemorySwappiness":0`
	service := s.service("web")
	s.api(http.MethodPost, fmt.Sprintf("/services/%s/update?version=%d", service.ID, service.Version.Index),
		service.with(s.t, `{"Limits":{"MemoryBytes":67108864},`+swap+`}`))
	// From a backup that is made during the update, the former release would come back.
	s.succeedsOn("m1", "docker service inspect --format '{{.UpdateStatus.State}}' web | grep -x completed")
	s.does("apply", "-auto-approve")
	s.on("m1", "docker service rm web >/dev/null")
	s.does("apply", "-auto-approve", "-restore=latest", "-only=service.web")
	must(s.t, s.lab.WaitServices(s.ctx, "m1"))
	if spec := string(s.service("web").Spec); !strings.Contains(spec, swap) {
		s.t.Errorf("the service came back without %s:\n%s", swap, spec)
	}
	if r := s.run("plan", "-detailed-exitcode", "-restore=latest", "-only=service.web"); r.status != 0 {
		s.t.Errorf("the service is to change again: exit %d", r.status)
	}
}

// aService is what the engine says of one, as it says it.
type aService struct {
	ID      string
	Version struct{ Index uint64 }
	Spec    json.RawMessage
}

func (s *swarm) service(name string) aService {
	s.t.Helper()
	var service aService
	must(s.t, json.Unmarshal(s.api(http.MethodGet, "/services/"+name, nil), &service))
	return service
}

// with gives the spec with other resources.
func (a aService) with(t *testing.T, resources string) []byte {
	t.Helper()
	var spec, task map[string]json.RawMessage
	must(t, json.Unmarshal(a.Spec, &spec))
	must(t, json.Unmarshal(spec["TaskTemplate"], &task))
	task["Resources"] = json.RawMessage(resources)
	text, err := json.Marshal(task)
	must(t, err)
	spec["TaskTemplate"] = text
	text, err = json.Marshal(spec)
	must(t, err)
	return text
}

// api speaks to m1's engine itself, in the newest version of its API.
func (s *swarm) api(method, path string, body []byte) []byte {
	s.t.Helper()
	socket, err := s.lab.Socket("m1")
	must(s.t, err)
	client := http.Client{Transport: &http.Transport{DisableKeepAlives: true, DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
		return (&net.Dialer{}).DialContext(ctx, "unix", socket)
	}}}
	request, err := http.NewRequestWithContext(s.ctx, method, "http://engine"+path, bytes.NewReader(body))
	must(s.t, err)
	request.Header.Set("Content-Type", "application/json")
	response, err := client.Do(request)
	must(s.t, err)
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	must(s.t, err)
	if response.StatusCode != http.StatusOK {
		s.t.Fatalf("%s %s: %s: %s", method, path, response.Status, text)
	}
	return text
}

// keepsAlso adds to what the backup block holds.
func (s *swarm) keepsAlso(data string) {
	s.t.Helper()
	const swarm = "    from = \"follower\"\n  }\n"
	s.edit(swarm, swarm+data)
}
