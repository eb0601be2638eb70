//go:build lab && torture

package scenario

import (
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/lab"
	"github.com/requeen/requeen/internal/testing/seed"
)

// TestApplicationsOn29 moves the sample from the classic image store to containerd's, on hosts with uutils and sudo-rs, and
// then restores what was stored from containerd's. It is for make torture, since the engine is built from its source.
func TestApplicationsOn29(t *testing.T) {
	s := newRentedShop(t, lab.Options{Name: "incr29", Suite: "bookworm", Managers: 1, Workers: 1})
	s.hostsHave("Docker 20.10.", "restic 0.14.")
	s.does("apply", "-auto-approve")
	recovers := func() {
		s.usesRustTools(s.manager, s.worker)
		s.hostsHave("Debian 13.", "Docker 29.", containerdStore)
		s.recoversEverything()
		s.runsTheReleases()
	}
	s.movesToNewHosts("moby")
	recovers()
	s.does("apply", "-auto-approve", "-backup")
	s.putsOneFileBack()
	s.rollsBackTheDifference()
	s.emptiesHosts()
	recovers()
	s.passesResticChecks()
}

// TestDatabaseKinds backs up and restores every kind of database, also where something goes wrong.
func TestDatabaseKinds(t *testing.T) {
	t.Run("all kinds", func(t *testing.T) {
		s := databases{&shop{swarm: newSwarm(t, lab.Options{Name: "kinds", Suite: "sid", Managers: 1, Workers: 2}), manager: "m1", worker: "w1"}}
		say := func(line string) { t.Log(line) }
		_, err := s.lab.DeployDatabases(s.ctx, say)
		must(t, err)
		must(t, s.lab.DeployCondaDatabases(s.ctx, say))
		s.answersAll()
		s.initialises()
		const everything = `applications { exclude = ["image.*"] }`
		s.edit("applications {}", everything)
		s.does("apply", "-auto-approve", "-backup")

		step := func(name string, f func()) {
			t.Run(name, func(sub *testing.T) {
				s.t = sub
				defer func() { s.t = t }()
				f()
			})
		}
		step("moved", func() {
			s.movesTo("w2")
			s.answersAll()
			// The databases began empty on w2. Until that is accepted, their home is w1.
			s.prints(s.run("apply", "-auto-approve", "-backup"), "RQ188")
			approvals := lists.Map(databaseKinds, func(k databaseKind) string { return "RQ188:volume.data_" + k.service })
			s.does("apply", "-auto-approve", "-backup", "-approve="+strings.Join(approvals, ","))
			s.comesBackWhole()
		})
		for i, k := range databaseKinds {
			if (i+seed.Value())%3 != 0 { // the seed draws every third kind
				continue
			}
			step("interrupted "+k.service, func() {
				// With the catch-up, a pause is too short to be interrupted. TestOneMoment slows that one down.
				alone := "applications {\nconsistency = \"live\"\nexclude = [\"image.*\""
				for _, other := range databaseKinds {
					if other.service != k.service {
						alone += `, "volume.data_` + other.service + `*"`
					}
				}
				s.edit(everything, alone+"]\n}")
				defer s.edit(alone+"]\n}", everything)
				s.survivesInterruptions(k)
			})
		}
		step("wrong passwords", s.meetsWrongPasswords)
	})
}

// TestClosedPort makes a manager of a node whose swarm port is closed.
func TestClosedPort(t *testing.T) {
	g := withEmptyHost(t, lab.Options{Name: "port", Suite: "sid", Managers: 1})
	const reject = " INPUT -p tcp --dport 2377 -j REJECT"
	// This rule lets the check through, which sends nothing, and refuses the leader's engine.
	const rejectData = " INPUT -p tcp --dport 2377 --tcp-flags PSH PSH -j REJECT --reject-with tcp-reset"

	g.on("m2", "iptables -I"+reject)
	g.declares("m2", "manager")
	g.fails("apply -auto-approve", "RQ228", "m1 can't connect to port 2377 of m2")
	g.wants(roles, "m1 manager Ready")

	g.on("m2", "iptables -D"+reject+" && iptables -I"+rejectData)
	g.fails("apply -auto-approve", "reverted, so m2 is not in a swarm")
	g.wants(roles, "m1 manager Ready")

	g.declares("m2", "worker")
	g.applies()
	g.on("m1", "docker node update --label-add kept=yes m2")
	g.declares("m2", "manager")
	g.fails("apply -auto-approve", "reverted, so m2 is a worker again")
	g.wants(roles, "m1 manager Ready", "m2 worker Ready")
	if label := g.on("m1", "docker node inspect m2 -f '{{.Spec.Labels.kept}}'"); label != "yes" {
		t.Errorf("m2 has the label %q", label)
	}

	g.on("m2", "iptables -D"+rejectData+" && iptables -I"+reject)
	g.fails("apply -auto-approve", "RQ228", "m1 can't connect to port 2377 of m2", "m2 was not changed")
	g.wants(roles, "m1 manager Ready", "m2 worker Ready")

	g.on("m1", "docker node promote m2")
	g.eventually(time.Minute, "m2 to fail as a manager", func() (bool, error) {
		return strings.Contains(g.on("m2", "docker info -f '{{.Swarm.Error}}' || true"), "could not connect"), nil
	})
	for _, role := range []string{"worker", "manager"} {
		g.declares("m2", role)
		for _, command := range []string{"status", "plan"} {
			if said := g.fails(command, "Open TCP port 2377 on m2"); strings.Contains(said, "recovery") || strings.Contains(said, "raft log") {
				t.Errorf("%s names a wrong cause", command)
			}
		}
	}
	g.on("m2", "iptables -D"+reject)
	g.members = []string{"m1", "m2"}
	g.allBack()
	g.nothingToDo()
}

// TestStalledSwarm joins a second manager over a link that is too slow for the snapshot.
func TestStalledSwarm(t *testing.T) {
	g := withEmptyHost(t, lab.Options{Name: "stall", Suite: "bookworm", Managers: 1})
	g.on("m1", `for i in $(seq 60); do head -c 490000 /dev/urandom | docker config create c$i - || exit; done
docker swarm update --snapshot-interval 1 && docker swarm update --snapshot-interval 10000`)
	// An engine that starts keeps no entries from before its snapshot.
	g.on("m1", "systemctl restart docker && tc qdisc add dev host0 root tbf rate 80mbit burst 256k latency 100ms")
	g.allBack()
	g.cluster = "}\n\nrecovery {\n  allow = [\"force_new_cluster\"]\n"
	g.declares("m2", "manager")
	g.fails("apply -auto-approve", "RQ147")
	g.wants(roles, "m1 manager Ready")
	g.fails("apply -auto-approve -approve=RQ147", "requeen plan")
	g.fails("status", "stalled", "commits no writes")
	g.env = append(g.env, "RQ_TESTONLY_LOOKED_BEFORE=3m")
	g.fails("apply -auto-approve", "stalled", "RQ120")
	g.run("apply", "-auto-approve", "-approve=RQ120")
	g.on("m1", "echo x | timeout 20 docker secret create after - && docker config inspect c60 >/dev/null")

	g.on("m1", "tc qdisc del dev host0 root")
	g.fails("apply -auto-approve", "RQ147")
	g.applies()
	g.wants(roles, "m1 manager Ready", "m2 manager Ready")
}
