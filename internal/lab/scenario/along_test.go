//go:build lab

package scenario

import (
	"slices"
	"strings"
	"time"
)

// goesAlong has sshd daemons that forward nothing, and on the manager that is backed up an engine
// that listens elsewhere, a systemd unit that requires it and two containers outside the swarm that
// have no restart policy, one of them on the swarm's own network: all of them are up afterwards.
func (s *swarm) goesAlong() {
	s.altered = true
	for _, name := range managerNames {
		s.on(name, `printf 'AllowTcpForwarding no\n' >/etc/ssh/sshd_config.d/00-hardened.conf && systemctl reload ssh`)
	}
	s.does("plan", "-out", "backup.plan")
	node := s.plannedNode("backup.plan")
	s.on(node, `set -e
		mkdir /etc/systemd/system/docker.socket.d
		printf '[Socket]\nListenStream=\nListenStream=/run/engine/api.sock\n' >/etc/systemd/system/docker.socket.d/moved.conf
		systemctl daemon-reload
		systemctl stop docker.socket docker.service
		systemctl start docker.socket docker.service
		export DOCKER_HOST=unix:///run/engine/api.sock
		until docker node ls >/dev/null 2>&1; do sleep 1; done
		printf '[Unit]\nRequires=docker.service\nAfter=docker.service\n[Service]\nExecStart=/bin/sleep infinity\nRestart=always\n' >/etc/systemd/system/proxy.service
		systemctl daemon-reload
		systemctl start proxy.service
		docker network create --driver overlay --attachable outside >/dev/null
		image=$(docker image ls -q | head -n 1)
		docker run -d --name plain "$image" >/dev/null
		docker run -d --name attached --network outside "$image" >/dev/null`)
	s.does("plan", "-out", "backup.plan")
	warnsOfBoth := func(h hazard) bool { return h.Node == node && strings.Contains(h.Text, "2 containers outside") }
	if hazards := s.readPlan("backup.plan").Hazards; !slices.ContainsFunc(hazards, warnsOfBoth) {
		s.t.Errorf("the plan does not warn of the containers on %s: %+v", node, hazards)
	}
	s.does("apply", "backup.plan")
	// The lab itself asks at the usual place, also after a later story has rebooted the node.
	s.on(node, "echo 'L+ /run/docker.sock - - - - engine/api.sock' >/etc/tmpfiles.d/engine.conf && systemd-tmpfiles --create engine.conf")
	s.allBack()
	s.oneVerifiedBackup()
	s.eventually(time.Minute, "the unit and the containers to be up again", func() (bool, error) {
		out, err := s.lab.Run(s.ctx, node, `systemctl is-active proxy.service
			docker ps --format '{{.Names}}' | grep -cx -e plain -e attached
			systemctl is-active requeen-along.service; true`)
		return strings.Join(strings.Fields(out), " ") == "active 2 inactive", err
	})
	s.nothingLeft()
}
