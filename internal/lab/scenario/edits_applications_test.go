//go:build lab

package scenario

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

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

// The images of the applications. The bad one lacks the program.
const goodImage, badImage = "localhost/journal:1", "localhost/journal:2"

// journalApplication is a service or a container that answers. With a mount it takes writes.
type journalApplication struct {
	name, mount, constraint string
	replicas                int // of one without a mount, each on a node of its own
	isContainer             bool
}

var (
	ledgerService  = journalApplication{name: "ledger", mount: "type=volume,source=ledger", constraint: "node.labels.db==true"}
	uploadsService = journalApplication{name: "uploads", mount: "type=bind,source=/srv/uploads", constraint: "node.hostname==w1"}
	inboxService   = journalApplication{name: "inbox", mount: "type=volume,source=inbox", constraint: "node.role==worker"}
	// freeServices fit every node, and untiedServices more than one.
	freeServices        = []journalApplication{{name: "notes", mount: "type=volume,source=notes"}, {name: "photos", mount: "type=bind,source=/srv/photos"}}
	untiedServices      = append([]journalApplication{inboxService, {name: "accounts", mount: "type=volume,source=accounts", constraint: "node.role==manager"}}, freeServices...)
	dataServices        = append([]journalApplication{ledgerService, uploadsService}, untiedServices...)
	journalApplications = slices.Concat(dataServices, []journalApplication{{name: "wiki", mount: "type=volume,source=wiki", isContainer: true}})
)

var (
	gateway               = journalApplication{name: "gateway", replicas: 1}
	replicaPair           = journalApplication{name: "pair", replicas: 2, constraint: "node.role==worker"}
	statelessApplications = []journalApplication{gateway, replicaPair}
	allApplications       = slices.Concat(journalApplications, statelessApplications)
)

func (a journalApplication) port() string {
	return strconv.Itoa(8100 + slices.Index(allApplications, a))
}

// wanted returns on how many hosts it answers, unless it is scaled.
func (a journalApplication) wanted() int { return max(a.replicas, 1) }

// directory returns where a host has its data under the live name.
func (a journalApplication) directory() string {
	if path, isBind := strings.CutPrefix(a.mount, "type=bind,source="); isBind {
		return path
	}
	return "/var/lib/docker/volumes/" + a.name + "/_data"
}

// isTied reports whether its own constraint fits only one node.
func (a journalApplication) isTied() bool {
	return a.constraint != "" && !strings.HasPrefix(a.constraint, "node.role")
}

// deploys starts the applications in place of the lab's own. The label db and the container are on the host that was added last.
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
	e.on("m1", fmt.Sprintf("docker import /var/lib/docker/root.tar %[1]s && tar -c /etc/hostname | docker import - %[2]s && docker save -o /var/lib/docker/journal.tar %[1]s %[2]s", goodImage, badImage))
	e.image, err = os.ReadFile(e.lab.Disk("m1", "journal.tar"))
	must(e.t, err)
	for _, host := range append(slices.Clone(e.members), "w1", worker) {
		e.prepares(host)
	}
	const create = "docker service create --quiet --detach --no-resolve-image --dns 127.0.0.1 --restart-delay 1s --stop-grace-period 3s --name "
	script := []string{"docker service ls --quiet | xargs -r docker service rm", "docker node update --label-add db=true " + worker,
		create + "front --replicas 2 " + goodImage + " serve", create + "agent --mode global " + goodImage + " serve"}
	for _, a := range allApplications {
		options := fmt.Sprintf("%s --mount %s,target=/data", a.name, a.mount)
		if a.mount == "" {
			options = fmt.Sprintf("%s --replicas %d --replicas-max-per-node 1", a.name, a.replicas)
		}
		if a.isContainer {
			e.on(worker, fmt.Sprintf("docker run --detach --dns 127.0.0.1 --restart always --publish %s:80 --name %s %s serve", a.port(), options, goodImage))
			continue
		}
		if a.constraint != "" {
			options += " --constraint " + a.constraint
		}
		script = append(script, fmt.Sprintf("%s%s --publish mode=host,published=%s,target=80 %s serve", create, options, a.port(), goodImage))
	}
	e.on("m1", strings.Join(script, " && "))
}

// prepares gives a host the image and the empty directories, as a team's provisioning does.
func (e *editedSwarm) prepares(host string) {
	must(e.t, os.WriteFile(e.lab.Disk(host, "journal.tar"), e.image, 0o600))
	e.on(host, "docker load -qi /var/lib/docker/journal.tar && mkdir -p /srv/uploads /srv/photos")
	e.writer.setHost(e.address(host), true)
}
