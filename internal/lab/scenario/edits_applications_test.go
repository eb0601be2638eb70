//go:build lab

package scenario

import (
	"context"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/requeen/requeen/internal/lab"
)

// journalImage is a root with a web server. It appends a query to /data/log and acknowledges it, or returns that file.
const journalImage = takeAlong + `
	mkdir -p root/bin root/data root/www/cgi-bin
	take_along busybox
	for name in sh sleep cat httpd; do ln -sf "$(command -v busybox)" root/bin/$name; done
	printf '%s\n' '#!/bin/sh' 'echo "$QUERY_STRING" >>/data/log && printf "\r\nwritten"' >root/www/cgi-bin/write
	printf '%s\n' '#!/bin/sh' 'printf "\r\nlog "; cat /data/log' >root/www/cgi-bin/read
	printf '%s\n' '#!/bin/sh' 'trap exit TERM; httpd -h /www; sleep 1000000 & wait' >root/bin/serve
	chmod +x root/www/cgi-bin/* root/bin/serve
	tar -C root -c . >journal.tar`

// journalApplication is a service or a container that takes writes.
type journalApplication struct {
	name, mount, constraint string
	isContainer             bool
}

var journalApplications = []journalApplication{
	{name: "ledger", mount: "type=volume,source=ledger", constraint: "node.labels.db==true"},
	{name: "uploads", mount: "type=bind,source=/srv/uploads", constraint: "node.hostname==w1"},
	{name: "inbox", mount: "type=volume,source=inbox", constraint: "node.role==worker"},
	{name: "accounts", mount: "type=volume,source=accounts", constraint: "node.role==manager"},
	{name: "notes", mount: "type=volume,source=notes"},
	{name: "photos", mount: "type=bind,source=/srv/photos"},
	{name: "wiki", mount: "type=volume,source=wiki", isContainer: true},
}

func (a journalApplication) port() string {
	return strconv.Itoa(8100 + slices.Index(journalApplications, a))
}

// deploys starts the applications. The label db and the container are on the host that was added last.
func (e *editedSwarm) deploys(worker string) {
	must(e.t, lab.Install(e.ctx, map[string]string{"busybox": "busybox-static"}, func(line string) { e.t.Log(line) }))
	dir := e.t.TempDir()
	build := exec.CommandContext(e.ctx, "sh", "-euc", journalImage)
	build.Dir = dir
	if out, err := build.CombinedOutput(); err != nil {
		e.t.Fatalf("the applications' image: %v\n%s", err, out)
	}
	root, err := os.ReadFile(filepath.Join(dir, "journal.tar"))
	must(e.t, err)
	must(e.t, os.WriteFile(e.lab.Disk("m1", "root.tar"), root, 0o600))
	e.on("m1", "docker import /var/lib/docker/root.tar localhost/journal:1 && docker save -o /var/lib/docker/journal.tar localhost/journal:1")
	e.image, err = os.ReadFile(e.lab.Disk("m1", "journal.tar"))
	must(e.t, err)
	for _, host := range append(slices.Clone(e.members), "w1", worker) {
		e.prepares(host)
	}
	const create = "docker service create --quiet --detach --no-resolve-image --restart-delay 1s --stop-grace-period 3s --name "
	script := []string{"docker node update --label-add db=true " + worker,
		create + "front --replicas 2 localhost/journal:1 serve", create + "agent --mode global localhost/journal:1 serve"}
	for _, a := range journalApplications {
		options := fmt.Sprintf("%s --mount %s,target=/data", a.name, a.mount)
		if a.isContainer {
			e.on(worker, fmt.Sprintf("docker run --detach --restart always --publish %s:80 --name %s localhost/journal:1 serve", a.port(), options))
			continue
		}
		if a.constraint != "" {
			options += " --constraint " + a.constraint
		}
		script = append(script, fmt.Sprintf("%s%s --publish mode=host,published=%s,target=80 localhost/journal:1 serve", create, options, a.port()))
	}
	e.on("m1", strings.Join(script, " && "))
}

// prepares gives a host the image and the empty directories, as a team's provisioning does.
func (e *editedSwarm) prepares(host string) {
	must(e.t, os.WriteFile(e.lab.Disk(host, "journal.tar"), e.image, 0o600))
	e.on(host, "docker load -qi /var/lib/docker/journal.tar && mkdir -p /srv/uploads /srv/photos")
	e.writer.setHost(e.address(host), true)
}

// acknowledger writes numbers to the applications, wherever they answer, and notes those that were acknowledged.
type acknowledger struct {
	mu           sync.Mutex
	addresses    map[string]bool
	acknowledged map[string][]string // by application
}

func (w *acknowledger) setHost(address string, isAlive bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.addresses[address] = true; !isAlive {
		delete(w.addresses, address)
	}
}

// ask returns the answer of the first host on which an application answers as expected.
func (w *acknowledger) ask(ctx context.Context, a journalApplication, path, prefix string) (string, bool) {
	w.mu.Lock()
	addresses := slices.Sorted(maps.Keys(w.addresses))
	w.mu.Unlock()
	client := http.Client{Timeout: 3 * time.Second, Transport: &http.Transport{DisableKeepAlives: true}}
	for _, address := range addresses {
		request, _ := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+net.JoinHostPort(address, a.port())+"/cgi-bin/"+path, nil) // the URL is valid
		response, err := client.Do(request)
		if err != nil {
			continue
		}
		body, err := io.ReadAll(response.Body)
		_ = response.Body.Close()
		if rest, isExpected := strings.CutPrefix(string(body), prefix); err == nil && isExpected {
			return rest, true
		}
	}
	return "", false
}

// run writes until the context ends.
func (w *acknowledger) run(ctx context.Context) {
	tick := time.NewTicker(500 * time.Millisecond)
	defer tick.Stop()
	for n := 1; ctx.Err() == nil; n++ {
		for _, a := range journalApplications {
			if _, ok := w.ask(ctx, a, "write?"+strconv.Itoa(n), "written"); ok {
				w.mu.Lock()
				w.acknowledged[a.name] = append(w.acknowledged[a.name], strconv.Itoa(n))
				w.mu.Unlock()
			}
		}
		<-tick.C
	}
}

// sofar returns the acknowledged writes.
func (w *acknowledger) sofar() map[string][]string {
	w.mu.Lock()
	defer w.mu.Unlock()
	return maps.Clone(w.acknowledged)
}

// forget takes lost writes off the record.
func (w *acknowledger) forget(application string, lost []string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.acknowledged[application] = slices.DeleteFunc(slices.Clone(w.acknowledged[application]), func(n string) bool { return slices.Contains(lost, n) })
}

// hasAllWrites requires that each application takes writes, and has those that it has acknowledged. One that a plan has
// said to lose its later writes needs only those of the last backup.
func (e *editedSwarm) hasAllWrites() {
	e.t.Helper()
	before := e.writer.sofar()
	for _, a := range journalApplications {
		var written, log []string
		e.eventually(time.Minute, a.name+" to take writes", func() (bool, error) {
			written = e.writer.sofar()[a.name]
			text, ok := e.writer.ask(e.ctx, a, "read", "log ")
			log = strings.Fields(text)
			return ok && len(written) > len(before[a.name]), nil
		})
		lost := slices.DeleteFunc(slices.Clone(written), func(n string) bool { return slices.Contains(log, n) })
		isAnnounced := e.announced[a.name] && !slices.ContainsFunc(lost, func(n string) bool { return slices.Contains(e.backedUp[a.name], n) })
		if len(lost) > 0 && !isAnnounced {
			e.t.Errorf("%s lacks %d of %d acknowledged writes: %v", a.name, len(lost), len(written), lost)
		}
		e.t.Logf("%s has %d of %d acknowledged writes", a.name, len(written)-len(lost), len(written))
		e.writer.forget(a.name, lost)
	}
	clear(e.announced)
}
