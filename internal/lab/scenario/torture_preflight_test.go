//go:build lab && torture

package scenario

import (
	"fmt"
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/lab"
)

// TestUpgradePreflight upgrades a single server. Its first attempts fail before anything stops, and the next one after
// Docker already has the new version.
func TestUpgradePreflight(t *testing.T) {
	s := newSwarm(t, lab.Options{Name: "prefl", Suite: "trixie", Managers: 1})
	version, err := s.lab.StageEngine(s.ctx, "sid", func(line string) { t.Log(line) })
	must(t, err)
	s.edit("swarm {\n    from = \"follower\"\n  }", `swarm { consistency = "live" }`) // the backup stops nothing
	header := fmt.Sprintf("cluster %q {\n", s.lab.Name())
	s.edit(header, header+fmt.Sprintf(`maintenance {
engine_version = %q
prepare = "cat /root/mirror && echo $REQUEEN_ENGINE_VERSION >/root/package"
install = "/root/install.sh"
verify = ["./missing"]
}
`, version))
	upgrade := []string{"apply", "-auto-approve", "-approve=" + diag.MaintenanceLosesQuorum}
	const readRunning = "systemctl show -p InvocationID docker; docker ps -q --filter label=com.docker.swarm.task | sort"
	running := s.on("m1", readRunning)
	failsEarly := func(message string) {
		t.Helper()
		s.refuses([]string{message, "No node is in maintenance"}, upgrade...)
		if have := s.on("m1", readRunning); have != running {
			t.Fatalf("Docker and the tasks were\n%s\nand are\n%s", running, have)
		}
	}

	failsEarly("the program ./missing does not exist")
	s.edit(`"./missing"`, `"true"`)
	failsEarly("cat: /root/mirror: No such file or directory")
	s.on("m1", `touch /root/mirror; cat >/root/install.sh <<'END'
#!/bin/sh -e
[ "$(cat /root/package)" = "$REQUEEN_ENGINE_VERSION" ]
`+lab.InstallEngine+`
echo >>/root/attempts
cat /root/configured
END`)
	failsEarly("the program /root/install.sh is not executable")
	if out := s.run("status").both(); strings.Contains(out, diag.MaintenanceUnfinished) || strings.Contains(out, diag.UnfinishedRun) {
		t.Errorf("a failed preflight check has left unfinished work:\n%s", out)
	}

	s.on("m1", "chmod +x /root/install.sh")
	s.refuses([]string{"The install command failed on m1"}, upgrade...)
	s.refuses([]string{diag.InstallUnfinished}, "apply", "-auto-approve", "-reboot=cancel")
	if have := s.on("m1", "docker version -f '{{.Server.Version}}'"); !strings.HasPrefix(have, version) {
		t.Fatalf("m1 runs Docker %s, want %s", have, version)
	}
	must(t, s.lab.WaitServices(s.ctx, "m1"))
	if r := s.run("status"); r.status == 0 || !strings.Contains(r.both(), diag.InstallUnfinished) {
		t.Errorf("status exits with %d:\n%s", r.status, r.both())
	}

	s.on("m1", "touch /root/configured")
	s.does(upgrade...)
	const readLeft = "wc -l </root/attempts; ls -d /var/lib/requeen/maintenance 2>/dev/null; " +
		"systemctl list-units --all --no-legend 'requeen-install*' 'requeen-prepare*'"
	if have := s.on("m1", readLeft); have != "2" {
		t.Errorf("want two installations and no leftovers, have\n%s", have)
	}
	s.nothingToDo()
}
