package simulator

import (
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
)

// serviceEvents are what people do with the docker command.
var serviceEvents = []event{
	{usage: "deploy NAME files|database|bind|share|cache|web|agent|cron tied|free|labelled HOST", weight: 3,
		needsManager: true, requires: canDeploy, run: (*Run).deploy},
	{usage: "redeploy SERVICE", weight: 4, needsManager: true, requires: isDeployed, run: func(r *Run, a arguments) {
		r.update(a.service, fmt.Sprint("--update-order stop-first --env-add RELEASE=", r.nextNumber()))
	}},
	{usage: "start-first SERVICE", weight: 1, needsManager: true, requires: isDeployed, run: func(r *Run, a arguments) {
		if r.update(a.service, "--update-order start-first"); a.service.kind == kindDatabase {
			r.harm()
		}
	}},
	{usage: "scale SERVICE 0|1|2", weight: 2, needsManager: true, requires: canScale, run: func(r *Run, a arguments) {
		a.service.replicas, _ = strconv.Atoi(a.words[0]) // one of the choices
		r.update(a.service, "--replicas "+a.words[0])
	}},
	{usage: "break SERVICE", weight: 1, needsManager: true, isHarmful: true, requires: isRunning, run: func(r *Run, a arguments) {
		a.service.isBroken = true
		r.update(a.service, "--update-order stop-first --env-add EXIT=1")
	}},
	{usage: "misplace SERVICE HOST", weight: 5, needsManager: true, requires: canMisplace, run: func(r *Run, a arguments) {
		r.constrain(a.service, "node.hostname=="+a.host.name)
	}},
	{usage: "tie-by-id SERVICE", needsManager: true, requires: hasOneTask, run: (*Run).tieByNodeID},
	{usage: "misplace-briefly SERVICE HOST", weight: 4, needsManager: true, requires: canMisplace, run: func(r *Run, a arguments) {
		home := r.tasksOf(a.service)[0].Host
		r.constrain(a.service, "node.hostname=="+a.host.name)
		r.settle()
		r.constrain(a.service, "node.hostname=="+home)
	}},
	{usage: "mirror SERVICE HOST", weight: 8, requires: canMirror, run: (*Run).mirror},
	{usage: "move-by-hand SERVICE HOST", weight: 4, needsManager: true, isHarmful: true, run: (*Run).moveByHand,
		requires: func(r *Run, a arguments) bool { return canMisplace(r, a) && hasVolume(r, a) }},
	{usage: "recreate-volume SERVICE", weight: 2, needsManager: true, requires: hasVolume, run: func(r *Run, a arguments) {
		r.removeVolume(a.service, "service scale --detach "+a.service.name+"=0")
		r.update(a.service, "--replicas 1")
	}},
	{usage: "prune-volume SERVICE", weight: 1, needsManager: true, isHarmful: true, requires: hasVolume, run: func(r *Run, a arguments) {
		a.service.replicas = 0
		r.removeVolume(a.service, "service scale --detach "+a.service.name+"=0")
	}},
	{usage: "empty-in-place SERVICE", needsManager: true, isHarmful: true, run: (*Run).emptyInPlace,
		requires: func(r *Run, a arguments) bool {
			return hasOwnData(r, a) && a.service.kind == kindDatabase && len(a.service.backedUp) > 0 && !a.service.hasOnlyDump
		}},
	{usage: "migrate-disk SERVICE", weight: 1, needsManager: true, requires: hasVolume, run: (*Run).migrateDisk},
	{usage: "deploy-afresh SERVICE HOST", weight: 1, needsManager: true, requires: canDeployAfresh, run: func(r *Run, a arguments) {
		s := a.service
		r.removeVolume(s, "service rm "+s.name)
		r.stopStoringWAL(s)
		r.stopDumping(s)
		r.services = slices.DeleteFunc(r.services, func(o *service) bool { return o == s })
		r.deploy(arguments{host: a.host, words: []string{s.name, s.kind, "tied"}})
		r.service(s.name).isAfresh = true
	}},
	{usage: "remove SERVICE", weight: 1, needsManager: true, requires: isDeployed, run: func(r *Run, a arguments) {
		a.service.isRemoved = true
		r.docker("service rm " + a.service.name)
		r.stopStoringWAL(a.service)
		r.stopDumping(a.service)
	}},
	{usage: "delete SERVICE", weight: 1, needsManager: true, isHarmful: true, requires: hasVolume, run: func(r *Run, a arguments) {
		a.service.isRemoved = true
		r.removeVolume(a.service, "service rm "+a.service.name)
	}},
	{usage: "docker TEXT", needsManager: true, isHarmful: true, run: func(r *Run, a arguments) { r.must(r.typeDocker(a.words)) }},
}

func isDeployed(_ *Run, a arguments) bool { return !a.service.isRemoved }
func isRunning(r *Run, a arguments) bool  { return len(r.tasksOf(a.service)) > 0 && isDeployed(r, a) }

func hasOneTask(r *Run, a arguments) bool {
	return len(r.tasksOf(a.service)) == 1 && a.service.replicas == 1 && a.service.kind != kindAgent && isDeployed(r, a)
}

func hasVolume(r *Run, a arguments) bool { return a.service.volume() != "" && hasOneTask(r, a) }

func canMisplace(r *Run, a arguments) bool {
	return hasOneTask(r, a) && takesTasks(r, a) && r.tasksOf(a.service)[0].Host != a.host.name
}

// canScale leaves out a second server on a database's volume, which no backup tool can make safe.
func canScale(r *Run, a arguments) bool {
	return isDeployed(r, a) && a.service.kind != kindAgent && (a.service.kind != kindDatabase || a.words[0] != "2")
}

func (r *Run) usesShare() bool {
	return slices.ContainsFunc(r.services, func(s *service) bool { return s.kind == kindShare })
}

func canDeploy(r *Run, a arguments) bool {
	if text, err := os.ReadFile(r.configurationFile()); err == nil && a.words[1] == kindCache {
		if !strings.Contains(string(text), allCaches) { // its loss would raise a true alarm
			return false
		}
	}
	return r.service(a.words[0]) == nil && isInSwarm(r, a) && (a.words[1] != kindShare || !r.usesShare())
}

// firstWrites is how many files a new service begins with.
const firstWrites = 5

// deploy starts a service on a host. A free one then loses its constraint, which restarts no task.
func (r *Run) deploy(a arguments) {
	s := &service{name: a.words[0], kind: a.words[1], replicas: 1, constraint: "node.hostname==" + a.host.name,
		writers: map[string]Task{}}
	r.services = append(r.services, s)
	for _, h := range r.hosts {
		r.provision(h)
	}
	if a.words[2] == "labelled" && s.kind != kindAgent {
		s.constraint = "node.labels." + s.name + "==true"
		r.docker("node update --label-add " + s.name + "=true " + a.host.name)
	}
	flags := "--constraint " + s.constraint
	switch {
	case s.kind == kindAgent:
		flags, s.constraint = "--mode global --mount type=bind,source=/var/log,target=/host,readonly", ""
	case s.kind == kindCron:
		flags += " --restart-delay 24h --env EXIT=0"
	case s.volume() != "":
		flags += " --mount source=" + s.volume() + ",target=/data"
	case s.directory() != "":
		flags += " --mount type=bind,source=" + s.directory() + ",target=/data"
	}
	r.docker(fmt.Sprintf("service create --detach --no-resolve-image --dns 127.0.0.1 --name %s %s %s",
		s.name, flags, r.backend.Image(s.kind == kindDatabase)))
	r.backend.Settle()
	for _, t := range r.tasksOf(s) {
		if s.directory() != "" {
			for range firstWrites {
				t.Files = append(t.Files, r.acknowledge(t))
			}
			r.backend.Write(t, t.Files[len(t.Files)-firstWrites:]...)
		}
	}
	if a.words[2] == "free" {
		r.constrain(s, "")
	}
}

func (r *Run) update(s *service, flags string) {
	r.docker("service update --detach " + flags + " " + s.name)
}

// constrain replaces a service's constraint.
func (r *Run) constrain(s *service, constraint string) {
	flags := "--update-order stop-first"
	for _, old := range append([]string{"node.labels." + s.name + "==true", s.constraint}, r.hostnameConstraints()...) {
		if old != "" && old != constraint {
			flags += " --constraint-rm " + old
		}
	}
	if s.constraint = constraint; constraint != "" {
		flags += " --constraint-add " + constraint
	}
	r.update(s, flags)
}

func (r *Run) hostnameConstraints() (list []string) {
	for _, h := range r.hosts {
		list = append(list, "node.hostname=="+h.name)
	}
	return list
}

// removeVolume ends a service's task by a docker command, and removes the volume that it had.
func (r *Run) removeVolume(s *service, stop string) {
	on := r.tasksOf(s)[0].Host
	r.docker(stop)
	r.backend.Settle()
	r.must(r.backend.Docker(on, "container", "prune", "--force"))
	stored, h := r.storedWrites(), r.host(on)
	r.backend.RemoveHolders(on) // an interrupted run leaves them, and Docker refuses to remove a volume that is in use
	r.must(r.backend.Docker(on, "volume", "rm", s.volume()))
	h.deleted = append(h.deleted, without(stored, r.storedWrites())...)
	r.forgetLostCopies()
}

// emptyInPlace deletes the files in a database's volume. Its next task initialises another database there.
func (r *Run) emptyInPlace(a arguments) {
	task, stored := r.tasksOf(a.service)[0], r.storedWrites()
	r.backend.Remove(task, task.Files...)
	r.host(task.Host).deleted = append(r.host(task.Host).deleted, without(stored, r.storedWrites())...)
	r.forgetLostCopies()
	r.update(a.service, "--update-order stop-first --force")
}

// canDeployAfresh requires that the service's volume is the only one of its name, so that it starts with a new one.
func canDeployAfresh(r *Run, a arguments) bool {
	if !hasVolume(r, a) || a.service.isExcluded || a.service.hasOnlyDump || !takesTasks(r, a) || len(r.harms) > 0 || r.countCopies(a.service) != 1 {
		return false
	}
	isElsewhere := r.tasksOf(a.service)[0].Host != a.host.name
	return !isElsewhere || r.backend.Docker(a.host.name, "volume", "inspect", a.service.volume()) != nil
}

// migrateDisk gives a service a new volume on the same host, with the same files.
func (r *Run) migrateDisk(a arguments) {
	s, on := a.service, r.tasksOf(a.service)[0].Host
	if r.isPermitted(FalseAlarm, breach{service: s}) {
		r.harm()
	}
	r.update(s, "--replicas 0")
	r.backend.Settle()
	r.backend.CopyDirectory(on, on, s.directory())
	r.update(s, "--replicas 1")
}

func (r *Run) moveByHand(a arguments) {
	s, from := a.service, r.tasksOf(a.service)[0].Host
	s.wasMovedByHand = true
	r.update(s, "--replicas 0")
	r.backend.Settle()
	r.must(r.backend.Docker(a.host.name, "volume", "create", s.volume()))
	r.backend.CopyDirectory(from, a.host.name, s.directory())
	r.constrain(s, "node.hostname=="+a.host.name)
	r.update(s, "--replicas 1")
}

// tieByNodeID ties a service to the ID of its node, as panels do.
func (r *Run) tieByNodeID(a arguments) {
	var report struct {
		Nodes []struct {
			Name string
			ID   string `json:"node_id"`
		}
	}
	r.must(json.Unmarshal([]byte(r.requeen(Fault{}, "status", "-json").Stdout), &report))
	on := r.tasksOf(a.service)[0].Host
	for _, n := range report.Nodes {
		if n.Name == on {
			r.constrain(a.service, "node.id=="+n.ID)
		}
	}
}
