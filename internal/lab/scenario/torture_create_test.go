//go:build lab && torture

package scenario

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/lab"
)

// TestFirstSwarm makes an auto-locked swarm of three empty hosts by a saved plan. The key's place fails at first.
func TestFirstSwarm(t *testing.T) {
	s := newSwarm(t, lab.Options{Name: "first", Suite: "sid", Managers: 2, Workers: 1})
	s.refuses([]string{"RQ232", "-create did not create"}, "plan", "-create")
	empty := func() {
		for _, node := range []string{"w1", "m2", "m1"} {
			s.on(node, "docker swarm leave --force")
		}
	}
	empty()
	s.sharedRepository("m1")
	keys := filepath.Join(s.dir, "keys")
	s.edit("\"worker\"\n", "\"worker\"\nlabels = { zone = \"a\" }\n")
	s.edit("  swarm {", "applications {}\nschedule {\non = \"m1\"\nevery = \"12h\"\nauthorize = true\n}\n  swarm {")
	s.edit("cluster \""+s.lab.Name()+"\" {", `recovery {
		unlock_key_to { command = "cat >`+keys+`/key" }
	}
	cluster "`+s.lab.Name()+`" {
		autolock                      = true
		default_addr_pool             = ["10.77.0.0/16"]
		default_addr_pool_mask_length = 25
		data_path_port                = 4790
		settings { task_history_limit = 0 }`)
	s.refuses([]string{"RQ223", "requeen plan -create"}, "plan")

	digest := regexp.MustCompile(`sha256:[0-9a-f]{64}`).FindString(s.does("plan", "-create", "-out", "first.plan").stdout)
	s.refuses([]string{"docker swarm unlock-key"}, "apply", "-digest", digest, "first.plan")
	must(t, os.Mkdir(keys, 0o700))
	s.does("apply", "-create", "-auto-approve")

	key, err := os.ReadFile(filepath.Join(keys, "key"))
	must(t, err)
	if strings.TrimSpace(string(key)) != s.on("m2", "docker swarm unlock-key -q") {
		t.Error("the saved key is not the swarm's")
	}
	s.expectRoles(map[string]string{"m1": "manager", "m2": "manager", "w1": "worker"})
	const want = "[10.77.0.0/16] 25 4790 0\na"
	if have := s.on("m1", `docker info -f '{{with .Swarm.Cluster}}{{.DefaultAddrPool}} {{.SubnetSize}} {{.DataPathPort}} {{.Spec.Orchestration.TaskHistoryRetentionLimit}}{{end}}'
		docker node inspect -f '{{.Spec.Labels.zone}}' w1`); have != want {
		t.Errorf("the swarm has %q, want %q", have, want)
	}
	if len(s.backups()) != 1 || !strings.Contains(s.on("m1", "systemctl list-timers --no-legend"), "requeen") {
		t.Error("want one backup, and a timer")
	}
	s.nothingToDo()
	s.does("plan", "-create", "-detailed-exitcode")

	empty()
	s.refuses([]string{"RQ232", "has backups of this cluster"}, "apply", "-create", "-auto-approve")
}
