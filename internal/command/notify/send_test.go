package notify

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/command/notify/notifytest"
	"github.com/requeen/requeen/internal/rules/verdict"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/fixture"
	"github.com/requeen/requeen/schema"
)

// notified is a Notifier whose backup "state" notifies a receiver on loopback.
type notified struct {
	scripted
	t        *testing.T
	receiver *notifytest.Receiver
	said     *bytes.Buffer
	block    *schema.Notify
}

func newNotified(t *testing.T) notified {
	s, _, said := hooked(t)
	n := notified{scripted: s, t: t, receiver: notifytest.HTTP(t), said: said}
	n.block = &schema.Notify{URLs: []schema.Secret{n.url("topic")}, Heartbeat: schema.NewSecret("http://" + n.receiver.Address + "/beat")}
	s.Config().Backups[0].Notify = n.block
	s.Config().Backups[0].MaxAge = time.Hour
	return n
}

func (n notified) url(topic string) schema.Secret {
	return schema.NewSecret("ntfy://" + n.receiver.Address + "/" + topic + "?scheme=http")
}

func (n notified) backup() state.Backup {
	return state.Backup{ID: "20260301T031012Z-abcdef", Kind: state.KindRegular, Cluster: "prod", Backup: "state", Verified: "objects", TakenAt: n.Now().Add(-20 * time.Second),
		Data: []state.BackupData{{Kind: state.DataVolume, Name: "shop_db", Node: "w1", Found: true, Application: "shop"}}}
}

// run ends a run that has made these backups.
func (n notified) run(err error, made ...state.Backup) {
	n.AfterRun(backupPlan(), apply.Result{Backups: made}, n.Now(), err)
	n.ReportRun("state", n.Now(), err)
}

func (n notified) expect(message string, heartbeat bool) {
	n.t.Helper()
	n.receiver.Expect(n.t, message, heartbeat)
}

func TestNotifyFailureAndItsEnd(t *testing.T) {
	n := newNotified(t)
	n.run(nil, n.backup())
	n.expect("", true)
	n.run(diag.Diagnostic{Severity: diag.Error, Node: "w1", Summary: "The disk is full", Remedy: "make room, then: requeen apply"})
	n.expect("shop is not backed up: on w1: The disk is full\nLast good backup: 20 s ago.\nMake room, then:\nrequeen apply\nCluster prod, backup state.", false)
	n.result.LatestObservation = &state.State{Repositories: []state.Repository{{Name: "offsite", Looked: state.Present, Backups: []state.Backup{n.backup()}}}}
	n.ReportRun("state", n.Now(), nil) // it finds a fresh one
	n.expect("shop is protected again\nSolved: on w1: The disk is full.", true)
	n.run(nil, n.backup())
	n.expect("", true)
	n.run(errors.New("old backups could not be deleted"), n.backup())
	n.expect("The backup was made, but its run failed: ", false)
	if n.said.Len() > 0 {
		t.Error(n.said)
	}
}

func TestNotifyOnSuccessIncludesFailures(t *testing.T) {
	n := newNotified(t)
	n.block.On = []string{schema.NotifySuccess}
	n.run(nil, n.backup())
	n.expect("prod: backup state is good", true)
	n.run(errors.New("broken"))
	n.expect("shop is not backed up: ", false)
}

func TestNotifyInterrupt(t *testing.T) {
	n := newNotified(t)
	n.run(apply.ErrInterrupted)
	n.expect("", false)
	n.ScheduleNodeName = "m1"
	n.run(apply.ErrInterrupted)
	n.expect("The swarm is not backed up: ", false)
}

func TestNotifySuspects(t *testing.T) {
	n := newNotified(t)
	b := n.backup()
	b.Data[0].ShrunkFrom, b.Data[0].Bytes = 1<<30, 1<<10
	n.run(nil, b)
	n.expect("shop is at risk: volume.shop_db has shrunk from 1.0 GiB to 1.0 KiB\nLast good backup: none", false)
	n.run(nil, b)
	n.expect("", false)
	n.run(nil, n.backup())
	n.expect("shop is protected again", true)
	b = n.backup()
	b.Suspect = []string{(&state.Drill{Node: "w1", Problem: "a secret is missing"}).Doubt()}
	n.AfterRun(backupPlan(), apply.Result{Backups: []state.Backup{b}}, n.Now(), nil)
	n.Flush()
	n.expect("shop is not backed up: Backup "+b.ID+" was made, but is suspect\nin a drill on w1", false)
}

func TestNotifyMargin(t *testing.T) {
	for _, c := range []struct {
		managers, down int
		want           string
	}{{1, 0, ""}, {2, 0, ""}, {3, 0, ""}, {5, 1, ""}, {3, 1, "Manager a is down"}, {4, 1, "Manager a is down"}, {5, 2, "Managers a and b are down"}} {
		n := newNotified(t)
		n.result.LatestObservation = &state.State{Swarm: &state.Swarm{Nodes: []state.SwarmNode{{Hostname: "worker", Status: "down"}}}}
		for i := range c.managers {
			node := state.SwarmNode{Hostname: string(rune('a' + i)), Reachability: "reachable"}
			if i < c.down {
				node.Reachability = "unreachable"
			}
			n.result.LatestObservation.Swarm.Nodes = append(n.result.LatestObservation.Swarm.Nodes, node)
		}
		n.run(nil, n.backup())
		n.expect(c.want, true)

		n.JournalDir = t.TempDir()
		healthy := backupPlan() // so the run itself has stopped that manager
		healthy.Condition.Name = cluster.Healthy
		n.AfterRun(healthy, apply.Result{Backups: []state.Backup{n.backup()}}, n.Now(), nil)
		n.Flush()
		n.expect("", true)
	}
}

func TestNotifyWarnsAndRepeatsTheGoodNews(t *testing.T) {
	n := newNotified(t)
	n.block.URLs = []schema.Secret{schema.UnknownSecret()}
	n.run(nil, n.backup())
	n.expect("", true)
	n.block.URLs = []schema.Secret{n.url("refuse-hunter2")}
	n.run(errors.New("broken"))
	n.run(nil, n.backup())
	n.expect("", true)
	said := n.said.String()
	if !strings.Contains(said, `URL 1 of backup "state" has no value`) || !strings.Contains(said, "Delivery to URL 1 (ntfy)") || strings.Contains(said, "hunter2") {
		t.Error(said)
	}
	n.block.URLs = []schema.Secret{n.url("topic")}
	n.run(nil, n.backup())
	n.expect("shop is protected again", true)
}

func TestNotifyDrillByHand(t *testing.T) {
	n := newNotified(t)
	b := n.backup()
	nas, _ := fixture.Holding(t, "nas", b.ID)
	n.run(nil, b)
	n.expect("", true)
	n.NotifyIfManualDrillFailed(t.Context(), nas.Repo, b, state.Drill{At: n.Now(), Node: "w1"})
	n.expect("", false)
	n.NotifyIfManualDrillFailed(t.Context(), nas.Repo, b, state.Drill{At: n.Now(), Node: "w1", Problem: "a secret is missing"})
	n.expect("The drill on w1 failed: Backup "+b.ID+" failed the test restore\na secret is missing.", false)
}

func TestNamesakesShareNoHistory(t *testing.T) {
	s := newScripted(t, &schema.Config{Cluster: schema.Cluster{Name: "swarm"}})
	for _, id := range []string{"", "first", "second", "", "first", "second"} {
		s.Config().Cluster.ID = id
		s.writeHistory(verdict.BackupRunResult{Cluster: "swarm", Block: "state"}, verdict.History{})
	}
	for file, want := range map[string]string{"notified:swarm:state.json": "first", "notified:swarm:state:second.json": "second"} {
		if text, err := os.ReadFile(filepath.Join(s.JournalRoot(), file)); !strings.Contains(string(text), want) {
			t.Errorf("%s holds %s: %v", file, text, err)
		}
	}
}
