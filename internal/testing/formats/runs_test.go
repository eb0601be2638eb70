package formats

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/cryptotest"
	"time"

	"github.com/requeen/requeen/internal/testing/simulator"
)

// expectShop checks that the service runs on w1 with exactly these files.
func (s simulation) expectShop(files ...string) {
	s.t.Helper()
	tasks := s.cluster.Tasks()
	if len(tasks) != 1 || tasks[0].Host != "w1" || !slices.Equal(tasks[0].Files, files) {
		s.t.Errorf("the tasks are %+v, want one on w1 with %v", tasks, files)
	}
}

// killedRun is a directory in testdata/runs, with the state in which its run has left the service shop.
type killedRun struct {
	name  string
	files []string
	// docker is the command that stops the service as the run had.
	docker string
}

var (
	killedBackup   = killedRun{"backup", []string{"order-1", "order-2"}, "service scale shop=0"}
	killedRestore  = killedRun{"restore", []string{"order-2", "order-3"}, "service scale shop=0"}
	killedRollback = killedRun{"rollback", []string{"order-2", "order-3"}, "service update --replicas 0 --env RELEASE=2 shop"}
	killedReboot   = killedRun{"reboot", []string{"order-1", "order-2"}, "node update --availability drain w1"}
)

// simulate builds the cluster on which the run was killed, without running requeen, and gives it the frozen labels and
// repository. The operator has the configuration, but no journal.
func (r killedRun) simulate(t *testing.T, test func(*testing.T, simulation)) {
	dir := filepath.Join(testdata, "runs", r.name)
	began := time.Date(2026, time.January, 5, 10, 0, 0, 0, time.UTC)
	simulate(t, began, func(t *testing.T, s simulation) {
		for _, name := range []string{"m1", "w1"} {
			s.cluster.AddHost(name)
			must(t, s.cluster.Join(name, name == "m1"))
		}
		s.cluster.Settle()
		cryptotest.SetGlobalRandom(t, 1) // gives the service the ID that it has in the frozen backups
		s.docker("service create --name shop --constraint node.hostname==w1 --mount source=shop_data,target=/data localhost/app:1")
		s.cluster.SetDirectoryIdentity("w1", simulator.VolumePath("shop_data"), 11, began.Add(45626*time.Millisecond))
		s.cluster.Write(s.cluster.Tasks()[0], r.files...)
		s.docker(r.docker)

		for name, value := range decode[map[string]string](t, readFile(t, dir, "service-labels.json")) {
			must(t, s.cluster.Docker("m1", "service", "update", "--label-add", name+"="+value, "shop"))
		}
		for name, value := range decode[map[string]string](t, readFile(t, dir, "swarm-labels.json")) {
			must(t, s.cluster.SetSwarmLabel("m1", name, value))
		}
		s.upload(filepath.Join(dir, "repository"), "file:///srv/backups")
		must(t, os.WriteFile("cluster.rq.hcl", []byte(readFile(t, dir, "cluster.rq.hcl")), 0o600))
		s.cluster.Wait(15 * time.Minute) // the locks of the killed run expire
		test(t, s)
	})
}

// simulateWithJournal is like simulate, on the machine on which the run was killed.
func (r killedRun) simulateWithJournal(t *testing.T, test func(*testing.T, simulation)) {
	r.simulate(t, func(t *testing.T, s simulation) {
		must(t, os.MkdirAll("state/requeen/sim", 0o700))
		must(t, os.CopyFS("state/requeen/sim", os.DirFS(filepath.Join(testdata, "runs", r.name, "journals"))))
		test(t, s)
	})
}

func TestKilledRunsAreResumed(t *testing.T) {
	for _, run := range []killedRun{killedBackup, killedRestore, killedRollback, killedReboot} {
		t.Run(run.name, func(t *testing.T) {
			run.simulateWithJournal(t, func(t *testing.T, s simulation) {
				_, plan, _ := s.run("plan")
				expectText(t, plan, "Interrupted run")
				expectText(t, s.succeed("apply -auto-approve"), "The interrupted run has finished")
				s.expectShop("order-1", "order-2")
				s.succeed("status")
			})
		})
	}
}

func TestKilledBackupIsAbandoned(t *testing.T) {
	killedBackup.simulateWithJournal(t, func(t *testing.T, s simulation) {
		s.succeed("abandon -auto-approve")
		s.cluster.Settle()
		s.expectShop("order-1", "order-2")
		if plan := s.succeed("plan"); strings.Contains(plan, "Interrupted run") {
			t.Errorf("the run is still open:\n%s", plan)
		}
	})
}

// Without the journal, only the labels say what is left to do: a service's scale, a restore record, or the state record.
func TestKilledRunsAreFinishedOnAnotherMachine(t *testing.T) {
	for _, c := range []struct {
		run               killedRun
		flags, wantOutput string
	}{
		{killedBackup, "", "Stored backup"},
		{killedRestore, "-approve=RQ135,RQ561", "Restored from backup 20260105T100215Z-a80c62"},
		{killedRollback, "-approve=RQ135,RQ138 -restore=20260105T100215Z-5be61a -only=application.shop",
			"-restore=20260105T100517Z-837117"}, // the backup from before the kill still undoes the rollback
		{killedReboot, "-reboot -target=w1", "reboot the host"},
		{killedReboot, "-reboot=cancel", "set the availability to active"},
	} {
		t.Run(c.run.name, func(t *testing.T) {
			c.run.simulate(t, func(t *testing.T, s simulation) {
				expectText(t, s.succeed("apply -auto-approve "+c.flags), c.wantOutput)
				s.expectShop("order-1", "order-2")
				s.succeed("status")
			})
		})
	}
}
