//go:build lab

package scenario

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"go.etcd.io/etcd/client/pkg/v3/fileutil"
	"go.etcd.io/etcd/server/v3/storage/wal"
	"go.etcd.io/etcd/server/v3/storage/wal/walpb"
)

// damagesLog stops a manager's engine and breaks the third record from the end of its raft
// log, as a bad sector does after a power cut.
func (s *swarm) damagesLog(node string) {
	s.t.Helper()
	s.on(node, stopEngine)
	found, err := filepath.Glob(s.lab.Disk(node, "swarm", "raft", "wal-v3-encrypted", "*.wal"))
	must(s.t, err)
	f, err := os.OpenFile(found[len(found)-1], os.O_RDWR, 0)
	must(s.t, err)
	defer f.Close()
	var begins []int64
	decoder := wal.NewDecoder(fileutil.NewFileReader(f))
	for rec := (&walpb.Record{}); ; {
		at := decoder.LastOffset()
		if decoder.Decode(rec) != nil {
			break
		}
		begins = append(begins, at)
	}
	at := begins[len(begins)-3] + 20
	b := make([]byte, 1)
	_, err = f.ReadAt(b, at)
	must(s.t, err)
	b[0] ^= 0xff
	_, err = f.WriteAt(b, at)
	must(s.t, err)
}

// joinsAnew waits until a manager is seen to be out of the swarm for good, and lets the plan
// make it anew out of the others.
func (s *swarm) joinsAnew(node string, before holdings) {
	s.t.Helper()
	want := "fence " + node + ", join " + node
	var kinds []string
	var p recoveryPlan
	s.eventually(2*time.Minute, node+" to be seen as damaged", func() (bool, error) {
		p, kinds = s.planFile("recovery.plan"), nil
		for _, step := range p.Steps {
			kinds = append(kinds, step.Kind+" "+step.Node)
		}
		return strings.HasPrefix(strings.Join(kinds, ", "), want), nil
	})
	s.does("apply", "-digest", p.Digest, "recovery.plan")
	s.recovered(before, slices.DeleteFunc([]string{"m1", "m2", "m3", "w1"}, func(name string) bool { return before.ids[name] == "" })...)
}

// uselessStates has a manager whose machine was put back to an older snapshot, and whose
// raft log is damaged the next time, and gone then: the others make it anew, and it keeps its ID.
// It gets a new one once its node certificate is empty.
func (s *swarm) uselessStates() {
	node := "m3"
	if s.leader() == node {
		node = "m2"
	}
	s.on(node, "cp -a --sparse=always /var/lib/docker/swarm /var/lib/docker/snapshot")
	for i := range 40 {
		s.secret("m1", fmt.Sprintf("since-%d", i))
	}
	before := s.holdings("m1")
	s.on(node, `systemctl stop docker.socket
		systemctl kill -s KILL docker.service
		systemctl stop docker.service
		rm -rf /var/lib/docker/swarm
		mv /var/lib/docker/snapshot /var/lib/docker/swarm
		systemctl reset-failed docker.service
		systemctl start --no-block docker.socket docker.service`)
	s.joinsAnew(node, before)
	s.damagesLog(node)
	s.on(node, "systemctl start --no-block docker.socket docker.service")
	s.joinsAnew(node, before)
	s.on(node, stopEngine+"\nrm -r /var/lib/docker/swarm/raft")
	s.joinsAnew(node, before)
	s.emptiesCertificate(node)
	before.ids[node] = ""
	s.joinsAnew(node, before)
}

// emptiesCertificate leaves a manager's node certificate empty, as a power cut can, and boots it.
func (s *swarm) emptiesCertificate(node string) {
	s.t.Helper()
	s.on(node, stopEngine+`
		: >/var/lib/docker/swarm/certificates/swarm-node.crt
		systemctl start --no-block docker.socket docker.service`)
}

// onlyUncertified has the only manager's node certificate empty: its log becomes the swarm again,
// with a certificate that is issued anew, and nothing is lost.
func (s *swarm) onlyUncertified() {
	before, worker := s.holdings("m1"), s.containers("w1")
	s.emptiesCertificate("m1")
	s.recovers("force_new_cluster", "m1")
	s.recovered(before, "m1", "w1")
	s.stillRun("w1", worker)
	s.nextPlanBacksUp()
}

// onlyDamaged has a damaged raft log on the only manager: what stands before the damage
// becomes the swarm again, since it reaches further than the backup.
func (s *swarm) onlyDamaged() {
	s.does("apply", "-auto-approve")
	s.allBack()
	for i := range 10 {
		s.secret("m1", fmt.Sprintf("since-%d", i))
	}
	before, worker := s.holdings("m1"), s.containers("w1")
	s.secret("m1", "last")
	s.damagesLog("m1")
	s.recovers("force_new_cluster", "m1")
	s.recovered(before, "m1", "w1")
	s.stillRun("w1", worker)
	s.nextPlanBacksUp()
}

// begunOver has somebody type docker swarm leave --force and docker swarm init on the only
// manager: a restore that is asked for brings the old swarm back, and sets the new one aside.
func (s *swarm) begunOver() {
	worker := s.backsUpContainersOf("w1")
	before := s.holdings("m1")
	m1, err := s.lab.Node("m1")
	must(s.t, err)
	s.on("m1", "docker swarm leave --force && docker swarm init --advertise-addr "+m1.Address+" >/dev/null")
	s.secret("m1", "new")
	s.refuses([]string{"requeen plan -restore=latest"}, "plan")
	if out := s.run("status"); !hasText(out.both(), "requeen plan -restore=latest") {
		s.t.Errorf("status names no way back:\n%s", out.both())
	}
	p := s.planFile("recovery.plan", "-restore=latest")
	s.does("apply", "-digest", p.Digest, "recovery.plan")
	s.recovered(before, "m1", "w1")
	s.stillRun("w1", worker)
	s.asideOf(p, "m1")
	s.nextPlanBacksUp()
}
