//go:build lab && torture

package scenario

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/lab"
)

// desk is a host outside the swarm, on which somebody runs requeen's image.
type desk struct {
	*shop
	host string
}

// deskHome is the home of the desk's user, whose uid has no passwd entry.
const deskHome = "/var/lib/docker/desk"

// TestContainer builds the image, and backs up and recovers an application with the command of the manual.
func TestContainer(t *testing.T) {
	s := &shop{swarm: newSwarm(t, lab.Options{Name: "ctr", Managers: 1, Workers: 1}), manager: "m1", worker: "w1"}
	must(t, s.lab.DeployShop(s.ctx, lab.Shop{}, func(line string) { t.Log(line) }))
	n, err := s.lab.AddNode(s.ctx, "worker")
	must(t, err)
	d := desk{s, n.Name}
	d.buildsImage()
	d.copiesSSH()

	d.types(0, "", "requeen keygen -out key")
	d.prints(d.types(1, "", "requeen keygen -out /tmp/key"), "lost with the container")
	d.prints(d.types(1, "", "requeen backup get -config -out got -url file:///tmp/backups -identity key"), "lost with the container")
	d.types(0, "", "requeen init -from ssh://root@m1 -identity key -recipient $(grep -om1 'age1.*' key) -repository file:///work/backups")
	d.usesAgent()
	d.isInterrupted()
	d.types(0, "", "requeen apply -auto-approve")
	d.types(0, "--user 1234:1234 --read-only --tmpfs /tmp", "requeen plan -detailed-exitcode")

	for _, node := range []string{s.manager, s.worker} {
		must(t, s.lab.Break(s.ctx, node, lab.Destroy, lab.BreakOptions{}))
		must(t, s.lab.Heal(s.ctx, node))
	}
	d.copiesSSH()
	d.types(0, "", "requeen plan -out recovery.plan")
	d.types(137, "-e RQ_TESTONLY_KILL_AFTER_JOURNAL_WRITE=6", "requeen apply -digest "+d.digest("recovery.plan")+" recovery.plan")
	d.types(0, "", "requeen apply -auto-approve")
	must(t, s.lab.WaitPage(s.ctx, "m1", lab.ShopPort, lab.Shop{}.Page()))

	if foreign := d.on(d.host, "find "+deskHome+"/prod ! -user 1234"); foreign != "" {
		t.Errorf("these files are not the user's:\n%s", foreign)
	}
	if seen := d.on(d.host, "cd "+deskHome+"/prod && find .requeen-state -name journal"); seen == "" {
		t.Error("no journal has outlived its container")
	}
}

// buildsImage builds the Dockerfile with the program under test, and loads the image as that of a release.
func (d desk) buildsImage() {
	d.t.Helper()
	dockerfile, err := os.ReadFile("../../packaging/Dockerfile")
	must(d.t, err)
	named := regexp.MustCompile(`(?s)BASE=debian:(\w+)-slim.*PACKAGES="(.*?)"`).FindStringSubmatch(string(dockerfile))
	if named == nil {
		d.t.Fatal("the Dockerfile names no base or no packages")
	}
	base, err := lab.DebianBase(d.ctx, named[1], strings.Fields(named[2]))
	must(d.t, err)
	d.here(`mkdir -p "$1/context/dist" "$1/context/internal" "$1/requeen_0" && cp -r ../../packaging "$1/context/internal" &&
		cp "$2" "$1/base.tar" && cp "$3" ../../../LICENSE "$1/requeen_0" &&
		tar -C "$1" -c requeen_0 | gzip -1 >"$1/context/dist/requeen_0_linux_$4.tar.gz"`,
		d.lab.Disk(d.host, "build"), base, program, runtime.GOARCH)
	d.on(d.host, `set -e; cd /var/lib/docker/build
		docker import base.tar base
		docker build --network none --build-arg BASE=base --build-arg TARGETARCH=`+runtime.GOARCH+` -f context/internal/packaging/Dockerfile -t requeen context
		docker save -o requeen_0_image_any.tar.gz requeen
		docker rmi requeen
		`+d.blockOf("docs/start/container.md", "load"))
}

// here runs a script on this machine.
func (d desk) here(script string, args ...string) {
	d.t.Helper()
	if out, err := exec.CommandContext(d.ctx, "sh", append([]string{"-c", script, "sh"}, args...)...).CombinedOutput(); err != nil {
		d.t.Fatalf("%s: %v\n%s", script, err, out)
	}
}

// copiesSSH gives the user a ~/.ssh with all that ssh in a container would refuse.
func (d desk) copiesSSH() {
	d.t.Helper()
	home := d.lab.Disk(d.host, "desk")
	d.here(`mkdir -p "$1/.ssh" "$1/prod" && chown 1234:1234 "$1/prod" && cd "$1/.ssh" &&
		cp "$2/known_hosts" . && cp "$2/id_ed25519" swarm &&
		printf 'Host m1\r\n  HostName %s\r\nHost *\r\n  UseKeychain yes\r\n  IdentityFile /Users/me/.ssh/swarm\r\n' "$3" >config &&
		chown -R 501 . && chmod -R 777 .`, home, filepath.Dir(d.lab.SSHConfig()), d.address("m1"))
}

// function returns the start of a script that has the manual's function, with other flags in the place of -it.
func (d desk) function(flags string) string {
	d.t.Helper()
	return "export HOME=" + deskHome + " USER=me; cd ~/prod\n" + strings.Replace(d.blockOf("docs/start/container.md", "function"), "-it", flags, 1)
}

// types runs commands without a terminal, and expects an exit status.
func (d desk) types(status int, flags, commands string) result {
	d.t.Helper()
	argv, err := d.lab.Command(d.host, d.function(flags)+commands)
	must(d.t, err)
	cmd := exec.CommandContext(d.ctx, argv[0], argv[1:]...)
	out, err := cmd.CombinedOutput()
	d.t.Logf("$ %s\n%s", commands, out)
	if cmd.ProcessState.ExitCode() != status {
		d.t.Fatalf("%s: %v, want exit %d", commands, err, status)
	}
	return result{status: status, stdout: string(out)}
}

func (d desk) digest(plan string) string {
	d.t.Helper()
	return d.on(d.host, `sed -n 's/^  "digest": "\(.*\)".*/\1/p' `+deskHome+"/prod/"+plan)
}

// usesAgent reaches the swarm with a key that only the user's agent has.
func (d desk) usesAgent() {
	d.t.Helper()
	d.types(0, `-v "$SSH_AUTH_SOCK:/agent"`, `set -e
		eval "$(setpriv --reuid 1234 --regid 1234 --clear-groups ssh-agent -s)"
		trap 'ssh-agent -k; mv ~/swarm ~/.ssh' EXIT
		mv ~/.ssh/swarm ~ && ssh-add - <~/swarm
		requeen plan`)
}

// isInterrupted ends a backup by docker stop, and another by Ctrl-C at a terminal.
func (d desk) isInterrupted() {
	d.t.Helper()
	const pausing = "--name paused -e " + pauseVariable + "=2:/work/paused"
	const paused = "timeout 120 sh -c 'until [ -e paused ]; do sleep 0.1; done'"
	// A signal is delivered once the process has none pending.
	const delivered = `timeout 20 sh -c 'while grep -q "^ShdPnd:.*[1-9a-f]" $(docker top paused -o pid | sed -n "s,^ *\([0-9][0-9]*\).*,/proc/\1/status,p"); do sleep 0.1; done'`
	d.prints(d.types(130, pausing, "requeen apply -auto-approve & "+paused+"; docker kill -s TERM paused; "+delivered+"; rm paused; wait $!"), "requeen apply")
	must(d.t, os.WriteFile(d.lab.Disk(d.host, "desk", "terminal.sh"), []byte(d.function("-it "+pausing)+"requeen apply -auto-approve"), 0o600))
	d.types(130, "", "{ "+paused+`; printf '\003'; timeout 20 sh -c 'until grep -qF ^C ~/typescript; do sleep 0.1; done'; rm paused; } | script -qefc 'sh ~/terminal.sh' ~/typescript`)
}
