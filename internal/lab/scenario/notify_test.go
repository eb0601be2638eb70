//go:build lab && torture

package scenario

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/command/notify/notifytest"
	"github.com/requeen/requeen/internal/lab"
)

const notifiedSchedule = `
  schedule {
    at = "03:10"
    on = "m1"
  }
  notify {
    urls      = [env("ALERT_URL")]
    heartbeat = env("BEAT_URL")
  }
`

// notifiedSwarm is a swarm whose schedule on m1 notifies a receiver on the lab's gateway.
type notifiedSwarm struct {
	*swarm
	receiver *notifytest.Receiver
}

// TestNotifications has the runs of a schedule fail, recover, be killed and lose a manager.
func TestNotifications(t *testing.T) {
	s := notifiedSwarm{swarm: newSwarm(t, lab.Options{Name: "nt", Suite: "sid", Managers: 3})}
	gateway, err := s.lab.Operator()
	must(t, err)
	s.receiver = notifytest.HTTPAt(t, gateway)
	shared := s.sharedRepository("m1")
	s.edit("backup \"state\" {\n", "backup \"state\" {"+notifiedSchedule)
	s.edit(`from = "follower"`, "from = \"m1\"\n    consistency = \"live\"")
	s.edit(`"24h"`, `"26h"`)
	withoutValues := append(slices.Clone(s.env), "NO_PROXY="+gateway, "no_proxy="+gateway)
	s.env = append(slices.Clone(withoutValues), "ALERT_URL=ntfy://"+s.receiver.Address+"/hunter2?scheme=http", "BEAT_URL=http://"+s.receiver.Address+"/beat-hunter2")

	said := s.does("notify", "test").both()
	s.arrives(1, `test of backup "state"`)
	if !strings.Contains(said, "not installed yet") {
		t.Errorf("before the apply:\n%s", said)
	}
	said += s.does("plan", "-json").both() + s.does("apply", "-auto-approve").both()
	s.arrives(1)
	s.allBack()
	said += s.does("notify", "test").both()
	s.arrives(2, `test of backup "state"`, "from the schedule on m1")
	s.env = withoutValues
	s.does("notify", "test")
	s.arrives(1, "from the schedule on m1")

	s.on("m1", "ln -sfn /not-mounted "+shared)
	s.scheduledRun()
	s.arrives(0, " not backed up: ")
	s.on("m1", "ln -sfn /var/lib/docker/repository "+shared)
	s.scheduledRun()
	s.arrives(1, "Solved: ")

	s.outdated("m1")
	s.on("m1", fmt.Sprintf(`systemctl start --no-block %[1]s
		timeout 60 sh -c 'until [ "$(systemctl show -P MainPID %[1]s)" != 0 ]; do sleep 0.05; done'
		systemctl kill --kill-whom=main -s KILL %[1]s`, s.scheduleUnit()+".service"))
	s.arrives(0, "The scheduled run was killed")
	s.eventually(2*time.Minute, "the clean-up after the run to end", func() (bool, error) {
		return s.on("m1", "systemctl list-units --no-legend --state=active 'requeen-after-*'") == "", nil
	})
	s.scheduledRun()
	s.arrives(1, "Solved: ")
	s.allBack()

	s.on("m3", "systemctl stop docker.socket docker")
	s.eventually(2*time.Minute, "m3 to be unreachable", func() (bool, error) {
		out, _ := s.lab.Run(s.ctx, "m1", "docker node ls")
		return strings.Contains(out, "Unreachable"), nil
	})
	s.scheduledRun()
	s.arrives(1, "m3 is down")

	said += s.on("m1", "journalctl -o cat --no-pager; systemctl cat 'requeen-*'; find /var/lib/requeen/schedules/*/journal -type f -exec cat {} +")
	if strings.Contains(said, "hunter2") {
		t.Error("a URL is in the output, a plan, a journal or a unit")
	}
}

func (s notifiedSwarm) scheduledRun() {
	s.on("m1", "systemctl start "+s.scheduleUnit()+".service || true")
}

// arrives waits for one message with each of the texts, in their order, and for as many heartbeats.
func (s notifiedSwarm) arrives(heartbeats int, texts ...string) {
	s.t.Helper()
	var messages []string
	beats := 0
	s.eventually(time.Minute, fmt.Sprintf("%d heartbeats and %q", heartbeats, texts), func() (bool, error) {
		for _, got := range s.receiver.Take() {
			if strings.HasPrefix(got.Target, "GET /beat") {
				beats++
				continue
			}
			messages = append(messages, got.Header.Get("Title")+"\n"+got.Body)
			s.t.Log(messages[len(messages)-1])
		}
		return beats >= heartbeats && len(messages) >= len(texts), nil
	})
	if beats != heartbeats || !slices.EqualFunc(messages, texts, strings.Contains) {
		s.t.Errorf("%d heartbeats and %q, want %d and %q", beats, messages, heartbeats, texts)
	}
}
