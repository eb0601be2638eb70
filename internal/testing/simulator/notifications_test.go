//go:build slow

package simulator_test

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/command/notify/notifytest"
	"github.com/requeen/requeen/internal/testing/simulator"
	"github.com/requeen/requeen/internal/world/forge"
)

// A maintenance raises an alarm exactly if it leaves a node or an application down.
func TestNotificationsOfAMaintenance(t *testing.T) {
	for name, test := range map[string]struct {
		hosts, node, events string
		message             string // the start of the only message
		hasHeartbeat        bool
	}{
		"a forgotten approval": {hosts: "1 1", node: "w1",
			events: "requeen apply -reboot -auto-approve\nexpect exit 1\nexpect output RQ405"},
		"a success": {hosts: "1 1", node: "w1", events: "rolling-reboot all\nexpect exit 0", hasHeartbeat: true},
		"a failed installation": {hosts: "1 1", node: "w1",
			events:  "mishap w1 fails-to-install\nupgrade 29.1.0\nexpect exit 1",
			message: "sim: shop is down after a maintenance"},
		"a single server that stays off": {hosts: "1 0", node: "m1",
			events:  "mishap m1 stays-off\nrolling-reboot all\nexpect exit 1",
			message: "sim: the maintenance has stopped"},
		"a failed verify command": {hosts: "3 0", node: "m2",
			events:  "verify-with false\nrolling-reboot all\nexpect exit 1",
			message: "sim: the maintenance of m2 has stopped"},
	} {
		t.Run(name, func(t *testing.T) {
			receiver := notifytest.HTTP(t)
			run, err := simulate(t, func(r *simulator.Run) error {
				setup := fmt.Sprintf("hosts %s\ndeploy shop database free %s\nconfigure init", test.hosts, test.node)
				if err := r.Play(setup); err != nil {
					return err
				}
				if err := addNotifyBlock(receiver.Address); err != nil {
					return err
				}
				return r.Play(test.events)
			})
			must(t, err)
			if receiver.Expect(t, test.message, test.hasHeartbeat); t.Failed() || *printsLog {
				t.Log(run.Log.String())
			}
		})
	}
}

func TestCancelledMaintenanceReportsItsDrainedNode(t *testing.T) {
	receiver := notifytest.HTTP(t)
	inPipeline(t, forge.GitHub, func(p *pipeline) {
		p.play("deploy blog database free w1")
		must(t, addNotifyBlock(receiver.Address))
		p.play("requeen fmt")
		p.review(p.request("-reboot -target=w1"))
		p.cluster.BeforeStop = func(simulator.Task) string { p.cancel(); return "" }
		p.pass(130, "drained")
	})
	receiver.Expect(t, "sim: the maintenance of w1 has stopped", false)
}

func addNotifyBlock(address string) error {
	const file, header = "cluster.rq.hcl", "backup \"state\" {\n"
	block := fmt.Sprintf("  notify {\n    urls = [\"ntfy://%s/sim?scheme=http\"]\n    heartbeat = \"http://%[1]s/beat\"\n  }\n", address)
	text, err := os.ReadFile(file)
	return errors.Join(err, os.WriteFile(file, []byte(strings.Replace(string(text), header, header+block, 1)), 0o600))
}
