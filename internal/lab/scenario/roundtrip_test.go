//go:build lab

package scenario

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/lab"
	"github.com/requeen/requeen/internal/testing/seed"
)

// roundTrip is one server, or a manager and a worker, with drawn applications, and the configuration that init writes.
type roundTrip struct {
	*shop
	subjects, all []*drawnApplication
	day, release  int
	excludes      bool // the backups leave out every directory named media
}

// TestRoundTrip requires that each container sees after an episode what it saw at the backup.
func TestRoundTrip(t *testing.T) {
	s := &roundTrip{shop: &shop{swarm: newSwarm(t, lab.Options{Name: "trip", Suite: "current", Managers: 1}), manager: "m1"}}
	subjects, bystanders := drawApplications(seed.Value())
	s.subjects, s.all = subjects, slices.Concat(subjects, bystanders)
	for _, a := range subjects {
		t.Logf("%s: %v", a.name, a.shapes)
	}
	must(t, s.lab.DeployBox(s.ctx, func(line string) { t.Log(line) }))
	must(t, s.lab.ImportDatabaseImages(s.ctx, s.manager))
	s.on(s.manager, panelsScript)
	s.deploys(s.all)
	s.initialisesIncrementally()

	for i, e := range []episode{{"rollback", s.rollsBack}, {"drill", s.drills}, {"other volume", s.fillsOthers}, {"deletion", s.bringsBack}, {"recovery", s.recovers}, {"move", s.moves}} {
		if isRare := slices.Contains([]string{"other volume", "deletion", "move"}, e.name); isRare && !torture() {
			continue
		}
		t.Run(e.name, func(t *testing.T) {
			s.t = t
			s.setsExclusions(i == 0 || (seed.Value()+i)%2 == 0)
			s.plays(t, e)
		})
	}
}

func (s *roundTrip) initialisesIncrementally() {
	s.does("init", "-name", s.lab.Name(), "-out", "written", "-from", "ssh://root@"+s.address(s.manager), "-repository", "file://"+s.repository(), "-identity", s.identity())
	s.adopts("written/cluster.rq.hcl")
}

// episode follows a day's work and its backup.
type episode struct {
	name string
	run  func(backedUp facts)
}

func (s *roundTrip) plays(t *testing.T, e episode) {
	s.t = t
	backedUp := s.works()
	s.applies(0, "-backup")
	if torture() && s.worker == "" {
		s.accountsForAllData(map[string]string{"m1": s.manager})
	}
	e.run(backedUp)
}

func (s *roundTrip) setsExclusions(excludes bool) {
	block := map[bool]string{false: initApplications, true: "\n  applications {\n    exclude_files = [\"media\"]\n  }"}
	s.edit(block[s.excludes], block[excludes])
	s.excludes = excludes
}

// restored returns the facts after a restore: those of the backup, and the current ones of the files that it left out.
func (s *roundTrip) restored(backedUp, current facts) facts {
	if !s.excludes {
		return backedUp
	}
	return backedUp.with("/media", current)
}

func (s *roundTrip) onServer(script string) (string, error) {
	return s.lab.Run(s.ctx, s.manager, script)
}

// observes returns the facts of all hosts.
func (s *roundTrip) observes() (facts, error) {
	seen, err := observeFacts(s.onServer, s.all)
	if err != nil || s.worker == "" {
		return seen, err
	}
	ofWorker, err := observeFacts(func(script string) (string, error) { return s.lab.Run(s.ctx, s.worker, script) }, s.all)
	maps.Copy(seen, ofWorker.with(`/migration\d+\.sql`, nil)) // no backed-up directory holds the project's folder
	return seen, err
}

// deploys makes the next release of some applications.
func (s *roundTrip) deploys(applications []*drawnApplication) {
	s.release++
	scripts, hosts := map[string]string{}, map[string]string{}
	for _, a := range applications {
		scripts[a.name], hosts[a.name] = a.deployment(s.t, s.release), s.manager
		if a.isOnWorker && a.form == asProject {
			hosts[a.name] = s.worker
		}
	}
	s.atOnce(namesOf(applications), func(name string) error {
		_, err := s.lab.Run(s.ctx, hosts[name], insists+scripts[name])
		return err
	})
	s.succeeds(s.manager, `! docker service ls | grep ' 0/' && ! docker service inspect $(docker service ls -q) | grep '"updating"'`)
	s.settled()
}

// awaits observes until judge finds no fault, and reports the faults that stay.
func (s *roundTrip) awaits(limit time.Duration, observe func() (facts, error), judge func(facts) []string) (seen facts) {
	s.t.Helper()
	var faults []string
	if lab.WaitFor(s.ctx, limit, "the facts", func() (bool, error) {
		var err error
		if seen, err = observe(); err != nil { // a task's container was removed meanwhile
			faults = []string{err.Error()}
		} else {
			faults = judge(seen)
		}
		return len(faults) == 0, nil
	}) != nil {
		s.t.Errorf("%d facts are wrong:\n%s", len(faults), strings.Join(faults[:min(len(faults), 150)], "\n"))
	}
	return seen
}

// settled returns the facts once every part is there and answers, so that no comparison is one of two failures.
func (s *roundTrip) settled() facts {
	s.t.Helper()
	isSettled := false
	seen := s.awaits(90*time.Second, s.observes, func(seen facts) (faults []string) {
		for key, value := range seen {
			if strings.Contains(value, noAnswer) {
				faults = append(faults, key+": no answer")
			}
		}
		for _, a := range s.all {
			for _, p := range a.parts {
				if key := a.name + "/" + p.name; seen[key+" state"] == "" || (seen[key+" hostname"] == "") != p.isOneShot {
					faults = append(faults, key+" is "+seen[key+" state"])
				}
			}
		}
		isSettled = len(faults) == 0
		return faults
	})
	if !isSettled {
		s.t.FailNow()
	}
	return seen
}

// works changes the data of all applications, and returns the facts.
func (s *roundTrip) works() facts {
	s.t.Helper()
	s.day++
	s.on(cmp.Or(s.worker, s.manager), fmt.Sprintf("day=%d\n%s", s.day, workScript))
	seen := s.settled()
	for key := range seen.with("^aside/", nil) {
		if name, dir, isData := strings.Cut(key, " mount /files/"); isData && seen[fmt.Sprintf("%s content /files/%s/day%d", name, dir, s.day)] == "" {
			s.t.Fatalf("the day's work in %s is not observed", key)
		}
	}
	return seen
}

// has compares the server with the wanted facts. A database may need a moment to open its port.
func (s *roundTrip) has(want facts) facts {
	s.t.Helper()
	return s.awaits(20*time.Second, s.observes, want.differences)
}

// leftOthersRunning requires that only containers whose part matches a pattern were started since some facts.
func (s *roundTrip) leftOthersRunning(pattern string, before facts) {
	s.t.Helper()
	s.awaits(10*time.Second, s.observes, func(seen facts) (faults []string) {
		for key, value := range before.with(pattern+"|^aside/", nil) {
			if strings.HasSuffix(key, " start") && seen[key] != value {
				faults = append(faults, key+" has changed")
			}
		}
		return faults
	})
}

func namesOf(applications []*drawnApplication) (names []string) {
	for _, a := range applications {
		names = append(names, a.name)
	}
	return names
}

// ofSubjects is the pattern for the subjects' facts, also for their folders and the proxies' ways to them.
func (s *roundTrip) ofSubjects() string { return strings.Join(namesOf(s.subjects), "|") }

func (s *roundTrip) onlySubjects() string {
	var names []string
	for _, a := range s.subjects {
		for _, p := range a.parts {
			if a.form == asServices || p.name == a.name {
				names = append(names, "application."+p.name)
			}
		}
	}
	return "-only=" + strings.Join(names, ",")
}

var printedCommand = regexp.MustCompile(`(?m)^ +((?:requeen|docker) .*)$`)

// types runs the commands that stand on lines of their own, and then the tasks that those leave.
func (s *roundTrip) types(lines string) {
	s.t.Helper()
	for _, match := range printedCommand.FindAllStringSubmatch(lines, -1) {
		out, err := exec.Command("sh", "-fc", `printf '%s\n' `+match[1]).Output()
		must(s.t, err)
		switch words := strings.Split(strings.TrimSpace(string(out)), "\n"); {
		case words[0] == "docker":
			s.on(cmp.Or(s.worker, s.manager), match[1]) // the containers are there
		case words[1] == "apply":
			s.finishes(s.applies(0, words[2:]...))
		default:
			s.does(words[1:]...)
		}
	}
}

// finishes types the required commands of a run's last lines.
func (s *roundTrip) finishes(r result) {
	s.t.Helper()
	lines, _, _ := strings.Cut(r.stdout, "To undo the ")
	_, tasks, _ := strings.Cut(lines, "Left to do")
	s.types(tasks)
}

func (s *roundTrip) rollsBack(backedUp facts) {
	s.deploys(s.subjects)
	bad := s.works()
	_, lastLines, _ := strings.Cut(s.applies(0, "-restore=latest", s.onlySubjects()).stdout, "Optional:")
	tasks, undo, _ := strings.Cut(lastLines, "To undo the rollback:")
	s.types(tasks)
	s.has(bad.with(s.ofSubjects(), s.restored(backedUp, bad)))
	s.types(undo)
	s.does("host", "cleanup", "-without-copy", "-auto-approve")
	s.has(bad)
	s.leftOthersRunning(s.ofSubjects(), bad)
}

// fillsOthers restores a volume and a folder into those of the bystanders.
func (s *roundTrip) fillsOthers(backedUp facts) {
	now, from, to := s.works(), s.subjects[0], s.all[len(s.all)-1]
	s.finishes(s.applies(0, "-restore=latest",
		fmt.Sprintf("-only=volume.%s_data=%s_data,directory.%s/files/uploads=%s/files/uploads", from.name, to.name, from.dir(), to.dir())))
	renamed, rename := facts{}, strings.NewReplacer(from.dir(), to.dir(), from.name, to.name)
	for key, value := range (facts{}).with(from.name, backedUp) {
		renamed[rename.Replace(key)] = rename.Replace(value)
	}
	s.has(now.with(to.name+`( (file|link|content) )?/files/(data|uploads)`, s.restored(renamed, now)))
	s.leftOthersRunning(to.name, now)
}

func (s *roundTrip) bringsBack(backedUp facts) {
	now := s.works()
	for _, a := range s.subjects {
		s.succeeds(s.manager, a.deletion())
	}
	for range 2 {
		s.does("backup", "run", "state")
	}
	r := s.applies(0, "-restore=latest", s.onlySubjects())
	s.leftOthersRunning(s.ofSubjects(), backedUp)
	s.finishes(r)
	s.has(now.with(s.ofSubjects(), s.restored(backedUp, nil)))
}

func (s *roundTrip) recovers(backedUp facts) {
	must(s.t, s.lab.Break(s.ctx, s.manager, lab.Destroy, lab.BreakOptions{}))
	n, err := s.lab.AddNode(s.ctx, "manager")
	must(s.t, err)
	s.manager, s.members = n.Name, []string{n.Name}
	must(s.t, os.RemoveAll(s.journal))
	must(s.t, os.Remove(filepath.Join(s.dir, "lab.rq.hcl")))
	s.does("backup", "get", "-config", "-out", "recovered", "-url", "file://"+s.repository(), "-identity", s.identity(), "-host", "m1=ssh://root@"+n.Address)
	s.adopts("recovered/lab.rq.hcl")
	r := s.applies(0)
	s.prints(r, "hostname: '")
	s.finishes(r)
	s.has(s.restored(backedUp, nil))
}

func (s *roundTrip) moves(facts) {
	next := s.declaresSuccessor()
	s.applies(0)
	last := s.works()
	command := slices.Clone(cutOver)
	if s.excludes {
		command = append(command, "-approve=RQ151") // the excluded files stay behind
	}
	r := s.does(command...)
	s.manager, s.members = next, []string{next}
	s.finishes(r)
	s.has(s.restored(last, nil))
}

func (s *roundTrip) drills(backedUp facts) {
	now := s.works()
	for i, a := range s.subjects {
		if i == 0 || torture() && a.canBeDrilled() {
			s.drillsOne(a, s.restored(backedUp, nil))
		}
	}
	s.has(now)
	s.leftOthersRunning("^$", now)
}

// drillsOne compares the data in a test copy. Its definitions are adapted to the sandbox.
func (s *roundTrip) drillsOne(a *drawnApplication, backedUp facts) {
	cmd := s.command(nil, "backup", "drill", "-only=application."+a.name, "-keep", "-json")
	cmd.Stderr, cmd.SysProcAttr = os.Stderr, &syscall.SysProcAttr{Setpgid: true}
	out, err := cmd.StdoutPipe()
	must(s.t, err)
	must(s.t, cmd.Start())
	defer func() {
		must(s.t, syscall.Kill(-cmd.Process.Pid, syscall.SIGINT))
		must(s.t, cmd.Wait())
	}()
	var line struct{ Result, Reason string }
	must(s.t, json.NewDecoder(out).Decode(&line))
	if line.Result != "proved" {
		s.t.Fatalf("the drill of %s: %+v", a.name, line)
	}
	data := "^" + a.name + `/\S+ (file|link|content|rows|image|reaches)|^` + a.name + `/\S+-broker hostname`
	if a.form == asServices { // only the site and its databases are drilled
		data = "^" + a.name + "/(" + a.name + ` (file|link|content|image)|\S+ rows)`
	}
	inSandbox := func(script string) (string, error) {
		return s.onServer(`nsenter -a -t "$(pgrep -nf '^[^ ]*dockerd --host=unix:///run/sandbox')" sh -c ` +
			singleQuoted("export DOCKER_HOST=unix://$(echo /run/sandbox-*/engine.sock)\n"+script))
	}
	s.awaits(20*time.Second, func() (facts, error) { return observeFacts(inSandbox, s.all) }, func(seen facts) []string {
		return seen.with(data, backedUp).with("/ballast", nil).differences(seen) // the panel's own files are not fetched
	})
}
