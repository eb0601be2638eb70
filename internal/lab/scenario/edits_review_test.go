//go:build lab

package scenario

import (
	"cmp"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/lab"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/schema"
)

// reviewedPlan is a plan file.
type reviewedPlan struct {
	plan.Plan
	Digest string `json:"digest"`
	file   []byte
}

// removal matches the sentences that ask to remove a node block.
var removal = regexp.MustCompile(`Remove the block of ([\w-]+)(, unless| from| again)`)

// restoreCommand matches the restore for a service whose home is lost.
var restoreCommand = regexp.MustCompile(`(?:requeen plan|` + string(bringData) + `[^:]*: requeen apply) (-restore=.*)`)

// converges applies the edited configuration, and types what requeen prints, until a plan has nothing to do.
func (e *editedSwarm) converges() {
	e.t.Helper()
	e.convergesBy(e.cutsOver)
}

func (e *editedSwarm) convergesBy(cutOver func()) {
	e.t.Helper()
	var afterMove []string
	for range 12 {
		p, printed := e.plans()
		refusal := lists.Find(p.Unmet, func(u plan.Unmet) bool { return u.HCL != "" })
		left := lists.Find(p.Applications, func(f plan.Forecast) bool { return f.Outcome == document.Unmanaged })
		restores := restoreCommand.FindAllStringSubmatch(strings.Join(lists.Map(p.Applications, func(f plan.Forecast) string { return f.Remedy }), "\n"), -1)
		switch {
		case refusal.HCL != "":
			e.followsForecast(p, 1)
			if !strings.Contains(oneLine(printed), oneLine(refusal.HCL)) {
				e.t.Errorf("the plan does not print its node blocks:\n%s", refusal.HCL)
			}
			e.writesBlocks(refusal.HCL)
			for _, match := range removal.FindAllStringSubmatch(refusal.Remedy, -1) {
				if match[2] == " again" {
					afterMove = append(afterMove, match[1])
				} else {
					e.removesBlock(match[1])
				}
			}
		case left.Name != "": // a container is taken along as its remedy says
			e.writesBlocks(e.removed[left.Before[0]])
			taker := lists.Find(e.blocks(""), func(n schema.Node) bool { return n.Name != left.Before[0] })
			e.setsTakes(taker.Name, append(taker.Takes, left.Application))
			afterMove = append(afterMove, left.Before[0])
		case len(restores) > 0: // the swarm has started these services empty, before any edit
			e.followsForecast(p, 1)
			for i, match := range restores {
				p, _ = e.plans(strings.Fields(match[1])...)
				e.followsForecast(p, min(len(restores)-1-i, 1)) // each apply fails while another service lacks its data
			}
		case p.Move != nil:
			e.followsForecast(p, 0)
			cutOver()
		case len(p.Steps) > 0:
			e.followsForecast(p, 0)
		case len(afterMove) > 0:
			e.removesBlock(afterMove[0])
			afterMove = afterMove[1:]
		case len(p.Unmet) > 0:
			e.t.Fatalf("goals stay unmet: %+v", p.Unmet)
		default:
			return
		}
	}
	e.t.Fatal("the plans do not come to an end")
}

func oneLine(text string) string { return strings.Join(strings.Fields(text), " ") }

// plans writes a plan file, and returns it with the text that a reviewer reads.
func (e *editedSwarm) plans(flags ...string) (p reviewedPlan, printed string) {
	e.t.Helper()
	_ = os.Remove(filepath.Join(e.dir, "edit.plan"))
	printed = e.run(append([]string{"plan", "-out", "edit.plan"}, flags...)...).both()
	text, err := os.ReadFile(filepath.Join(e.dir, "edit.plan"))
	must(e.t, err)
	must(e.t, json.Unmarshal(text, &p))
	p.file = text
	return p, printed
}

// applies approves a plan file by its digest, as a job does.
func (e *editedSwarm) applies(p reviewedPlan, env ...string) result {
	e.t.Helper()
	must(e.t, os.WriteFile(filepath.Join(e.dir, "edit.plan"), p.file, 0o600))
	e.expected.approve(p)
	return e.runWith(env, "apply", "-input=false", "-lock-timeout=5m", "-digest", p.Digest, "edit.plan")
}

func (e *editedSwarm) cutsOver() {
	p, _ := e.plans("-cut-over")
	for _, match := range removal.FindAllStringSubmatch(oneLine(e.followsForecast(p, 0).stdout), -1) {
		e.removesBlock(match[1])
	}
}

// placement has the running tasks of each service, as "HOST TASK". HOST is the lab's name.
type placement map[string][]string

// tasksScript prints the name of each service and the address of each node after their IDs, and then the tasks.
const tasksScript = `services=$(timeout 10 docker service ls -q) && nodes=$(timeout 10 docker node ls -q) &&
	timeout 10 docker service inspect --format '{{.ID}} {{.Spec.Name}}' $services &&
	timeout 10 docker node inspect --format '{{.ID}} {{if .ManagerStatus}}{{.ManagerStatus.Addr}}{{else}}{{.Status.Addr}}{{end}}' $nodes &&
	timeout 10 docker service ps --no-resolve --filter desired-state=running --format '{{.Name}} {{.Node}} {{.ID}} {{.CurrentState}}' $services`

func (e *editedSwarm) placement() (placement, error) {
	hosts, err := e.lab.Nodes()
	must(e.t, err)
	for _, n := range e.blocks("manager") {
		var out string
		if out, err = e.lab.Run(e.ctx, e.hostOf(n), tasksScript); err == nil {
			return parsePlacement(out, hosts), nil
		}
	}
	return nil, err
}

func parsePlacement(out string, hosts []lab.Node) placement {
	tasks, names := placement{}, map[string]string{}
	for line := range strings.Lines(out) {
		switch f := strings.Fields(line); {
		case len(f) == 2:
			address, _, _ := strings.Cut(f[1], ":")
			names[f[0]] = cmp.Or(lists.Find(hosts, func(h lab.Node) bool { return h.Address == address }).Name, f[1])
		case len(f) > 3 && f[3] == "Running":
			id, _, _ := strings.Cut(f[0], ".")
			tasks[names[id]] = lists.Set(append(tasks[names[id]], cmp.Or(names[f[1]], f[1])+" "+f[2]))
		}
	}
	return tasks
}

// followsForecast applies a plan by its digest, and requires that the services end as it has said.
func (e *editedSwarm) followsForecast(p reviewedPlan, status int) result {
	e.t.Helper()
	before, _ := e.placement() // there is none without a quorum
	r := e.applies(p)
	if r.status != status {
		e.t.Fatalf("apply: exit %d, want %d", r.status, status)
	}
	var faults []string
	if lab.WaitFor(e.ctx, 45*time.Second, "the forecast", func() (bool, error) {
		after, err := e.placement()
		faults = e.departures(p, before, after)
		return err == nil && len(faults) == 0, nil
	}) != nil {
		e.t.Fatalf("the forecast was wrong:\n%s", strings.Join(faults, "\n"))
	}
	return r
}

// departures returns the services that do not run as a plan has forecast.
func (e *editedSwarm) departures(p reviewedPlan, before, after placement) (faults []string) {
	hosts := map[string]string{}
	for _, n := range e.blocks("") {
		hosts[n.Name] = e.hostOf(n)
	}
	for name, tasks := range before {
		isListed := slices.ContainsFunc(p.Applications, func(f plan.Forecast) bool { return f.Name == name && !f.Refused })
		if hasEnded := func(task string) bool { return !slices.Contains(after[name], task) }; !isListed && slices.ContainsFunc(tasks, hasEnded) {
			faults = append(faults, fmt.Sprintf("%s was to be untouched, but %v has become %v", name, tasks, after[name]))
		}
	}
	for _, f := range lists.Filter(p.Applications, func(f plan.Forecast) bool { return !f.Refused && !f.Container }) {
		isElsewhere := func(task string) bool {
			return !slices.ContainsFunc(f.After, func(name string) bool { return strings.HasPrefix(task, cmp.Or(hosts[name], name)+" ") })
		}
		isMissing := len(f.After) > 0 && len(after[f.Name]) == 0 && !e.expected.isIdle(f.Name)
		if isMissing || slices.ContainsFunc(after[f.Name], isElsewhere) {
			faults = append(faults, fmt.Sprintf("%s was to run on %v (%s), but has %v", f.Name, f.After, f.Outcome, after[f.Name]))
		}
	}
	return faults
}
