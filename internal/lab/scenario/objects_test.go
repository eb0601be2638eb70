//go:build lab

package scenario

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/requeen/requeen/internal/lab"
)

// stack is what an operator has deployed: one service has all that the others have a part of.
const stack = `version: "3.8"
services:
  web:
    image: localhost/lab-web:1
    hostname: "{{.Node.Hostname}}"
    environment: {PASSWORD: hunter2, MODE: "a b"}
    labels: {shop.tier: front}
    networks: {front: {aliases: [www]}, back: {}}
    ports: ["18080:80", {target: 81, published: 18081, protocol: udp, mode: host}]
    secrets: [{source: key, target: tls.key, uid: "33", gid: "33", mode: 0400}]
    configs: [{source: conf, target: /etc/shop.conf, mode: 0440}]
    volumes: ["cache:/srv", {type: tmpfs, target: /scratch, tmpfs: {size: 1048576}}]
    healthcheck: {test: ["NONE"], interval: 1h, timeout: 5s, retries: 7, start_period: 1h}
    stop_grace_period: 3s
    stop_signal: SIGINT
    ulimits: {nofile: {soft: 1000, hard: 2000}}
    sysctls: {net.core.somaxconn: "1024"}
    cap_drop: [NET_RAW]
    dns: [10.1.2.3]
    extra_hosts: ["db:10.9.9.9"]
    logging: {driver: json-file, options: {max-size: 1m}}
    deploy:
      replicas: 2
      labels: {shop.owner: ops}
      update_config: {parallelism: 2, delay: 3s, order: start-first, failure_action: rollback, monitor: 7s, max_failure_ratio: 0.2}
      rollback_config: {parallelism: 1, delay: 1s}
      restart_policy: {condition: on-failure, delay: 4s, max_attempts: 9, window: 60s}
      resources: {limits: {cpus: "0.5", memory: 64M}, reservations: {memory: 8M}}
      placement: {constraints: ["node.platform.os==linux"], preferences: [{spread: node.labels.zone}], max_replicas_per_node: 2}
  agent:
    image: localhost/lab-web:1
    networks: [back]
    deploy: {mode: global, endpoint_mode: dnsrr}
  stock:
    image: localhost/lab-web:1
    networks: [back]
    volumes: ["stock:/stock"]
    deploy: {placement: {constraints: ["node.role==worker"]}}
%snetworks:
  front: {driver: overlay, attachable: true, ipam: {config: [{subnet: 10.77.0.0/24}]}}
  back: {driver: overlay, driver_opts: {encrypted: ""}, internal: true}
secrets: {key: {file: ./key}}
configs: {conf: {file: ./conf, template_driver: golang}}
volumes: {cache: {}, stock: {}}
`

// deletedStack is docker stack rm, and what brings the stack back.
func (s *swarm) deletedStack() {
	more := ""
	if torture() {
		for i := range 8 {
			more += fmt.Sprintf("  s%d:\n    image: localhost/lab-web:1\n    networks: [front]\n    configs: [conf]\n    secrets: [key]\n    deploy: {replicas: %d}\n", i, i)
		}
	}
	const value = "only the backup knows this"
	s.on("m1", fmt.Sprintf("mkdir -p /root/shop && cd /root/shop && printf '"+value+"' > key && printf 'host {{.Node.Hostname}}' > conf\ncat > shop.yml <<'EOF'\n%sEOF\n"+
		"docker stack deploy --resolve-image=never -c shop.yml shop >/dev/null\n"+
		"docker service create -q --detach --no-resolve-image --mode replicated-job --replicas 2 --max-concurrent 1 --name shop_import --label com.docker.stack.namespace=shop localhost/lab-web:1 >/dev/null", fmt.Sprintf(stack, more)))
	s.edit(`from = "follower"`, "from = \"follower\"\n    consistency = \"live\"")
	s.edit("  swarm {", "  applications {}\n  swarm {")
	const stock = "/var/lib/docker/volumes/shop_stock/_data/stock"
	s.succeedsOn("m1", "docker service ps shop_stock --format '{{.CurrentState}}' | grep -q ^Running")
	s.on("w1", "printf 42 > "+stock)
	before := s.inspected()
	s.does("apply", "-backup", "-auto-approve")
	s.removesStack()
	s.succeedsOn("w1", "docker volume rm shop_stock")
	id := s.backups()[0].ID
	if r := s.does("backup", "diff", "latest", "live"); !hasText(r.stdout, "requeen plan -restore="+id+" -only=missing") || !hasText(r.stdout, "volume   shop_stock removed") {
		s.t.Errorf("the difference does not say what brings the stack back:\n%s", r.stdout)
	}
	began := time.Now()
	r := s.does("apply", "-restore=latest", "-only=stack.shop", "-auto-approve")
	s.t.Logf("the stack was back after %.1f s", time.Since(began).Seconds())
	if hasText(r.both(), value) {
		s.t.Error("apply shows the value of a secret")
	}
	if have := s.on("w1", "cat "+stock); have != "42" {
		s.t.Errorf("the volume that was removed with the stack holds %q", have)
	}
	s.standsNowhere(value)
	if diff := cmp.Diff(before, s.inspected()); diff != "" {
		s.t.Errorf("the services are others (-before +after):\n%s", diff)
	}
	s.does("plan", "-restore=latest", "-only=stack.shop", "-detailed-exitcode") // nothing is left to do
	s.rolledBackToDeletedSecret(before)
	if torture() {
		s.cutWhileItComesBack(before)
		s.changedSince(before)
		s.secretsRemoved()
		s.networksInTheOldField()
	}
	s.removesStack()
}

// rolledBackToDeletedSecret has Swarm roll a service back to a secret that was deleted after the update.
// The service then has the spec of the backup, but can't start.
func (s *swarm) rolledBackToDeletedSecret(before map[string]any) {
	s.on("m1", `docker service ls --format '{{.Name}}' | grep '^shop_s[0-9]' | xargs -r docker service rm >/dev/null
		docker service update -q --detach --update-failure-action pause --no-resolve-image --secret-rm shop_key shop_web >/dev/null
		docker secret rm shop_key >/dev/null`)
	s.succeedsOn("m1", "docker service rollback -q --detach shop_web")
	for part, want := range map[string]struct {
		status int
		text   string
	}{
		"application.shop": {1, "--update-failure-action pause --secret-rm shop_key shop_web"},
		"secret.shop_key":  {0, "Service shop_web can't start a task"},
	} {
		r := s.run("plan", "-restore=latest", "-only="+part)
		if r.status != want.status || !strings.Contains(strings.Join(strings.Fields(r.stdout), " "), want.text) {
			s.t.Errorf("the plan of %s ends with %d, want %d and %q:\n%s", part, r.status, want.status, want.text, r.stdout)
		}
	}
	s.does("apply", "-restore=latest", "-only=stack.shop", "-auto-approve", "-approve=RQ138")
	if diff := cmp.Diff(before, s.inspected()); diff != "" {
		s.t.Errorf("the service that was rolled back is not as it was (-before +after):\n%s", diff)
	}
}

// succeedsOn repeats a command on a node until it succeeds.
func (s *swarm) succeedsOn(node, command string) {
	s.t.Helper()
	must(s.t, lab.WaitFor(s.ctx, time.Minute, command, func() (bool, error) {
		return strings.Contains(s.on(node, "if "+command+" >/dev/null 2>&1; then echo yes; fi"), "yes"), nil
	}))
}

// removesStack returns once nothing of the stack is left: a plan that is made before is stale as soon as
// the newest object goes. An engine of 20.10 lets the tasks of a job run on whose service is gone.
func (s *swarm) removesStack() {
	s.t.Helper()
	s.on("m1", "docker stack rm shop >/dev/null")
	left := ""
	err := lab.WaitFor(s.ctx, 3*time.Minute, "the stack to be gone", func() (bool, error) {
		left = s.on("m1", `docker network ls --filter label=com.docker.stack.namespace=shop --format 'network {{.Name}}'
			docker service ls --filter label=com.docker.stack.namespace=shop --format 'service {{.Name}}'
			docker node ps $(docker node ls -q) --filter name=shop_ --format 'task {{.Name}} {{.DesiredState}} {{.CurrentState}}' | grep -v ' Complete ' || true`)
		return left == "", nil
	})
	if err != nil {
		s.t.Fatalf("%v; there is still\n%s", err, left)
	}
}

// inspected is what docker service inspect says, with names in place of IDs, and without versions and
// times.
func (s *swarm) inspected() map[string]any {
	s.t.Helper()
	text := s.on("m1", "docker service inspect $(docker service ls -q --filter label=com.docker.stack.namespace=shop)")
	for line := range strings.Lines(s.on("m1", `docker network ls --no-trunc --format '{{.ID}} {{.Name}}'; docker secret ls --format '{{.ID}} {{.Name}}'; docker config ls --format '{{.ID}} {{.Name}}'`)) {
		id, name, _ := strings.Cut(strings.TrimSpace(line), " ")
		text = strings.ReplaceAll(text, id, name)
	}
	var list []map[string]any
	must(s.t, json.Unmarshal([]byte(text), &list))
	services := map[string]any{}
	for _, service := range list {
		for _, key := range []string{"ID", "Version", "CreatedAt", "UpdatedAt", "PreviousSpec", "UpdateStatus", "JobStatus"} {
			delete(service, key)
		}
		if e, ok := service["Endpoint"].(map[string]any); ok { // addresses are given out in the order in which tasks come
			delete(e, "VirtualIPs")
		}
		services[service["Spec"].(map[string]any)["Name"].(string)] = service
	}
	return services
}

// cutWhileItComesBack kills the run after a drawn write of its journal, and goes on with it.
func (s *swarm) cutWhileItComesBack(before map[string]any) {
	const steps = 5 // a journal has a write at its begin and its end, and two for each step
	write := 1 + draw("deleted stack", 2+2*steps)
	s.removesStack()
	r := s.runWith([]string{fmt.Sprintf("%s=%d", killVariable, write)}, "apply", "-restore=latest", "-only=stack.shop", "-auto-approve")
	if r.status != -1 {
		s.t.Fatalf("apply was not killed after write %d: exit %d", write, r.status)
	}
	s.does("apply", "-restore=latest", "-only=stack.shop", "-auto-approve")
	if diff := cmp.Diff(before, s.inspected()); diff != "" {
		s.t.Errorf("killed after write %d: the services are others (-before +after):\n%s", write, diff)
	}
}

// changedSince: a service was updated beyond recognition, and a secret made anew with another value.
func (s *swarm) changedSince(before map[string]any) {
	s.on("m1", `docker service update -q --detach --update-failure-action pause --env-rm PASSWORD --env-add OTHER=1 --no-resolve-image --replicas 1 --secret-rm shop_key shop_web >/dev/null
		docker service ls --format '{{.Name}}' | grep '^shop_s' | xargs -r docker service rm >/dev/null
		docker secret rm shop_key >/dev/null; printf another | docker secret create shop_key - >/dev/null`)
	s.refuses([]string{"RQ138"}, "apply", "-restore=latest", "-only=service.shop_web", "-auto-approve")
	r := s.run("plan", "-restore=latest", "-only=secret.shop_key")
	if text := strings.Join(strings.Fields(r.stdout), " "); r.status != 1 || !strings.Contains(text, "-only=secret.shop_key=shop_key_old") {
		s.t.Errorf("another value is not told, or not how the old one comes back:\n%s", r.stdout)
	}
	s.does("apply", "-restore=latest", "-only=secret.shop_key=shop_key_old", "-auto-approve")
	s.on("m1", "docker secret rm shop_key >/dev/null")
	s.does("apply", "-restore=latest", "-only=stack.shop", "-auto-approve", "-approve=RQ138")
	if diff := cmp.Diff(before, s.inspected()); diff != "" {
		s.t.Errorf("the changed services are not as they were (-before +after):\n%s", diff)
	}
}

// secretsRemoved: a script has removed 500 secrets.
func (s *swarm) secretsRemoved() {
	s.on("m1", "for i in $(seq 500); do printf value-$i | docker secret create many-$i - >/dev/null; done")
	s.does("apply", "-backup", "-auto-approve")
	s.on("m1", "docker secret ls -q --filter name=many- | xargs docker secret rm >/dev/null")
	began := time.Now()
	s.does("apply", "-restore=latest", "-only=missing", "-auto-approve")
	took := time.Since(began)
	s.t.Logf("500 secrets were back after %.1f s", took.Seconds())
	names := strings.Fields(s.on("m1", "docker secret ls --filter name=many- --format '{{.Name}}'"))
	if took > time.Minute || len(names) != 500 || !slices.Contains(names, "many-500") {
		s.t.Errorf("%d of 500 secrets are back after %s", len(names), took)
	}
	s.on("m1", "docker secret ls -q --filter name=many- | xargs docker secret rm >/dev/null")
}

// networksInTheOldField: a service has its network in the spec itself, as older clients wrote it. It is updated
// back to the backup, then made anew, and stays on that network.
func (s *swarm) networksInTheOldField() {
	const spec = `{"Name":"old","Networks":[{"Target":"old_net"}],"TaskTemplate":{"ContainerSpec":{"Image":"localhost/lab-web:1"}}}`
	s.on("m1", fmt.Sprintf(`docker network create -d overlay old_net >/dev/null
		{ printf 'POST /v1.41/services/create HTTP/1.0\r\nContent-Type: application/json\r\nContent-Length: %d\r\n\r\n%s'
			timeout 60 sh -c 'until docker service inspect old >/dev/null 2>&1; do sleep 0.2; done'; } | docker system dial-stdio`, len(spec), spec))
	s.does("apply", "-backup", "-auto-approve")
	for _, change := range []string{"docker service scale -d old=2", "docker service rm old"} {
		s.on("m1", change)
		s.does("apply", "-restore=latest", "-only=service.old", "-auto-approve", "-approve=RQ138")
		s.succeedsOn("m1", "docker service inspect -f '{{json .Spec.TaskTemplate.Networks}}' old | grep $(docker network ls -q --no-trunc -f name=old_net)")
		s.does("plan", "-restore=latest", "-only=service.old", "-detailed-exitcode") // nothing is left to do
	}
	s.on("m1", "docker service rm old")
}
