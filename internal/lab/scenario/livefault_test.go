//go:build lab

package scenario

import (
	"fmt"
	"time"

	"github.com/requeen/requeen/internal/lab"
)

// liveCopyFails copies a running manager, and each time something else keeps it from being done. No engine
// notices, and what comes of it in the end restores the swarm.
func (s *swarm) liveCopyFails() {
	s.t.Helper()
	s.edit(`from = "follower"`, "from = \"m2\"\n    consistency = \"live\"")
	began := s.enginesBegan()
	untouched := func(after string) {
		s.t.Helper()
		if now := s.enginesBegan(); now != began {
			s.t.Errorf("%s: engines were stopped: they began at\n%s, and now\n%s", after, began, now)
		}
	}

	for write := 1; ; write++ { // requeen is killed after each write of its journal
		r := s.runWith([]string{fmt.Sprintf("%s=%d", killVariable, write)}, "apply", "-auto-approve")
		if r.status == 0 && write > 4 {
			break
		}
		if r.status != -1 {
			s.t.Fatalf("apply was not killed after write %d: exit %d", write, r.status)
		}
		untouched(fmt.Sprintf("killed after write %d", write))
	}
	s.oneVerifiedBackup()

	must(s.t, s.lab.Break(s.ctx, "m2", lab.FullDisk, lab.BreakOptions{})) // which restarts the engine, as its end does
	began = s.enginesBegan()
	s.refuses([]string{"RQ203", "0 bytes free"}, "apply", "-backup", "-auto-approve")
	untouched("a full disk")
	must(s.t, s.lab.Heal(s.ctx, "m2"))
	s.allBack()
	began = s.enginesBegan()

	s.keysChangeWhileCopied("m2")
	untouched("new keys in the middle")
	s.cutWhileCopied("m2")
	untouched("a host that gave no answer")
	s.nothingLeft()
	s.nothingToDo()
	s.append("\nrecovery {\n  allow = [\"restore\"]\n}\n")
	s.does("apply", "-restore=latest", "-auto-approve", "-approve=RQ121,RQ125")
	s.allBack()
}

// keysChangeWhileCopied has a manager seal its node key and the key of its log anew, twice, once its certificates
// are copied and its log is not: a copy of both would open with neither key.
func (s *swarm) keysChangeWhileCopied(node string) {
	s.t.Helper()
	s.on(node, `mkdir -p /usr/local/bin; cat >/usr/local/bin/cp <<'end'
#!/bin/sh
/bin/cp "$@" || exit
[ "$2" = certificates ] || exit 0
echo copied >>/run/copies
[ "$(wc -l </run/copies)" = 1 ] || exit 0
docker swarm update --autolock=true >/dev/null
until grep -q ENCRYPTED certificates/swarm-node.key; do sleep 0.1; done
docker swarm update --autolock=false >/dev/null
while grep -q ENCRYPTED certificates/swarm-node.key; do sleep 0.1; done
end
chmod 755 /usr/local/bin/cp`)
	s.does("apply", "-backup", "-auto-approve")
	if copies := s.on(node, "rm /usr/local/bin/cp; wc -l </run/copies; rm /run/copies"); copies == "1" {
		s.t.Error("the copy was taken although the keys changed in its middle")
	}
	s.does("backup", "drill", "-on", "w1")
}

// cutWhileCopied takes the operator's network to a manager away while it is copied.
func (s *swarm) cutWhileCopied(node string) {
	s.t.Helper()
	const copied = 2 // journal writes: the run begins, and the copy
	run := s.pausedAfter(copied, "apply", "-backup", "-auto-approve")
	must(s.t, s.lab.Cut(s.ctx, node, lab.CutOperator))
	run.goesOn()
	s.eventually(3*time.Minute, "requeen to miss "+node, func() (bool, error) {
		return len(run.ended) > 0 || hasText(run.says(), "does not answer"), nil
	})
	must(s.t, s.lab.Heal(s.ctx, node))
	s.t.Logf("the run that was cut ended with %v:\n%s", <-run.ended, run.says())
	s.does("apply", "-auto-approve")
}
