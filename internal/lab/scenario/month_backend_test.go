//go:build lab

package scenario

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	api "github.com/docker/docker/api/types/swarm"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/lab"
	"github.com/requeen/requeen/internal/testing/simulator"
)

// labBackend is the simulator's backend on real engines. It has one manager and one worker, so that a task which
// leaves its node has only one place to go.
type labBackend struct {
	*shop
	image []byte // waitingImage, as docker save writes it
	share string // the directory that serves as the network share
}

// waitingImage waits until it is stopped. With the variable EXIT it ends at once with that status.
const waitingImage = "localhost/app:1"

// waitingRoot prints the files of waitingImage as a tar archive.
const waitingRoot = takeAlong + `
	mkdir -p root/bin root/data
	take_along busybox >&2
	for name in sh sleep; do ln -sf "$(command -v busybox)" root/bin/$name; done
	printf '%s\n' '#!/bin/sh' '[ -z "$EXIT" ] || exit "$EXIT"' 'trap "exit 0" TERM; sleep 1000000 & wait' >root/bin/serve
	chmod +x root/bin/serve
	tar -C root -c .`

// newLabBackend makes a swarm without the lab's own services.
func newLabBackend(t *testing.T, name, suite string) *labBackend {
	t.Helper()
	s := newSwarm(t, lab.Options{Name: name, Suite: suite, Managers: 1, Workers: 1})
	b := &labBackend{shop: &shop{swarm: s, manager: "m1", worker: "w1"}}
	b.on(b.manager, "for kind in service secret config; do docker $kind rm $(docker $kind ls -q) || exit; done")
	b.buildImage()
	b.loadImage(b.worker)
	b.Settle()
	return b
}

func (b *labBackend) buildImage() {
	must(b.t, lab.Install(b.ctx, map[string]string{"busybox": "busybox-static"}, func(line string) { b.t.Log(line) }))
	build := exec.CommandContext(b.ctx, "sh", "-euc", waitingRoot)
	build.Dir, build.Stderr = b.t.TempDir(), b.t.Output()
	root, err := build.Output()
	must(b.t, err)
	must(b.t, os.WriteFile(b.lab.Disk(b.manager, "root.tar"), root, 0o600))
	b.on(b.manager, `docker import --change 'CMD ["/bin/serve"]' /var/lib/docker/root.tar `+waitingImage)
	b.on(b.manager, "docker save -o /var/lib/docker/image.tar "+waitingImage)
	b.image, err = os.ReadFile(b.lab.Disk(b.manager, "image.tar"))
	must(b.t, err)
}

// loadImage takes the place of a registry: every simulated host has every image.
func (b *labBackend) loadImage(host string) {
	must(b.t, os.WriteFile(b.lab.Disk(host, "image.tar"), b.image, 0o600))
	b.on(host, "docker load -qi /var/lib/docker/image.tar")
}

// newRun begins a script in a directory without a configuration.
func (b *labBackend) newRun(t *testing.T) *simulator.Run {
	b.fresh(t)
	b.share = t.TempDir()
	must(t, os.Remove(filepath.Join(b.dir, "lab.rq.hcl")))
	return simulator.NewRun(b, b.dir)
}

func (b *labBackend) hosts() []string { return []string{b.manager, b.worker} }

func (b *labBackend) Requeen(call simulator.Invocation) simulator.Result {
	if call.Fault != (simulator.Fault{}) {
		b.unsupported("failing or killing a command")
	}
	r := b.runWith([]string{"XDG_STATE_HOME=" + call.StateDir}, call.Args...)
	return simulator.Result{Status: r.status, Stdout: r.stdout, Stderr: r.stderr}
}

func (b *labBackend) Docker(host string, args ...string) error {
	if slices.Equal(args, []string{"node", "ls"}) { // the simulator asks this too often to start a process each time
		_, err := b.engineOf(host).NodeList(b.ctx, api.NodeListOptions{})
		return err
	}
	b.t.Logf("%s$ docker %s", host, strings.Join(args, " "))
	quoted := lists.Map(args, func(arg string) string { return "'" + strings.ReplaceAll(arg, "'", `'\''`) + "'" })
	_, err := b.lab.Run(b.ctx, host, insists+"docker "+strings.Join(quoted, " "))
	return err
}

func (b *labBackend) Image(isDatabase bool) string {
	if isDatabase {
		b.unsupported("databases")
	}
	return waitingImage
}

// AddHost returns the address of a host that the lab has already booted and joined.
func (b *labBackend) AddHost(name string) string {
	if !slices.Contains(b.hosts(), name) {
		b.unsupported("a host " + name)
	}
	return b.address(name)
}

func (b *labBackend) Join(host string, isManager bool) error {
	if b.membership(host).LocalNodeState != api.LocalNodeStateInactive {
		return nil
	}
	if isManager {
		b.unsupported("joining a manager")
	}
	token := b.on(b.manager, "docker swarm join-token --quiet worker")
	return b.Docker(host, "swarm", "join", "--token", token, b.address(b.manager)+":2377")
}

func (b *labBackend) Reinstall(host string) {
	b.breakAndHeal(host, lab.Destroy)
	b.loadImage(host)
}

func (b *labBackend) WipeSwarmDirectory(host string) { b.breakAndHeal(host, lab.Wipe) }

func (b *labBackend) breakAndHeal(host string, how lab.How) {
	must(b.t, b.lab.Break(b.ctx, host, how, lab.BreakOptions{}))
	must(b.t, b.lab.Heal(b.ctx, host))
}

func (b *labBackend) CopyDirectory(from, to, dir string) {
	archive := b.on(from, "tar -C "+dir+" -cz . | base64 -w0")
	b.on(to, "rm -rf "+dir+" && mkdir -p "+dir+" && echo "+archive+" | base64 -d | tar -C "+dir+" -xz")
}

func (b *labBackend) SetShareMounted(host string, isMounted bool) {
	_, err := b.lab.Run(b.ctx, host, "mountpoint -q "+simulator.SharePath)
	switch wasMounted := err == nil; {
	case wasMounted && !isMounted:
		b.on(host, "umount --lazy "+simulator.SharePath)
	case !wasMounted && isMounted:
		stop, err := b.lab.MountShare(b.ctx, host, b.share, simulator.SharePath, func(line string) { b.t.Log(line) })
		must(b.t, err)
		b.t.Cleanup(stop)
	}
}

func (b *labBackend) MakeDirectory(host, dir string) { b.on(host, "mkdir -p "+dir) }

func (b *labBackend) PowerOff(string)               { b.unsupported("powering a host off") }
func (b *labBackend) StopDocker(string)             { b.unsupported("stopping Docker") }
func (b *labBackend) PowerOn(string)                { b.unsupported("powering a host on") }
func (b *labBackend) ExchangeAddresses(_, _ string) { b.unsupported("exchanging addresses") }

func (b *labBackend) SetHostname(host, hostname string) {
	b.on(host, "echo "+hostname+" >/etc/hostname && hostname -F /etc/hostname && systemctl restart docker")
}

func (b *labBackend) SetStorageDown(bool) { b.unsupported("an outage of the storage") }
func (b *labBackend) Prefer(string)       { b.unsupported("influencing the scheduler") }
func (b *labBackend) Wait(time.Duration)  { b.unsupported("letting time pass") }

func (b *labBackend) EraseSwarmLabels(string) error {
	b.unsupported("erasing the swarm's labels")
	return nil
}

func (b *labBackend) SwarmLabel(_, _ string) (string, error) {
	b.unsupported("reading a label of the swarm")
	return "", nil
}

func (b *labBackend) SetSwarmLabel(_, _, _ string) error {
	b.unsupported("setting a label of the swarm")
	return nil
}

func (b *labBackend) RemoveRecordCopy(string) { b.unsupported("removing a copy of the state record") }

func (b *labBackend) RemoveHolds(string) { b.unsupported("removing the holds of a recovery") }

func (b *labBackend) RemoveHolders(host string) {
	_, err := b.lab.Run(b.ctx, host, "docker ps -aq --filter label=io.requeen.holder --filter name=requeen-holder- | xargs -r docker rm -f")
	must(b.t, err)
}

func (b *labBackend) unsupported(what string) {
	b.t.Helper()
	b.t.Fatalf("the lab's backend does not support %s: add that to labBackend, or run the script only in memory", what)
}
