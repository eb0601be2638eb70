package simulator

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/lists"
)

// serviceNames are words that no message of requeen contains.
var serviceNames = []string{"shop", "wiki", "blog", "forum", "chat", "photos"}

// faultTargets are the calls at which random search injects faults, with about how many of them one run makes.
var faultTargets = []Fault{{Nth: 300}, {Pattern: "POST", Nth: 12}, {Pattern: "POST /services", Nth: 4}, {Pattern: "POST /swarm", Nth: 5},
	{Pattern: "storage", Nth: 60}, {Pattern: "storage write", Nth: 10}, {Pattern: "RestoreData", Nth: 5}, {Pattern: "Guarded", Nth: 8},
	{Pattern: "/exec", Nth: 20}, {Pattern: "RestartStatus", Nth: 40}, {Pattern: "POST /nodes", Nth: 4}}

// drawer draws the lines of a script. It chooses among the hosts and services that the run has by then.
type drawer struct {
	*rand.Rand
	run *Run
	// favourite is the service that most events are about, since bugs need several events on one service.
	favourite string
}

func pick[T any](d drawer, choices ...T) T { return choices[d.IntN(len(choices))] }

// Explore draws and runs a cluster, its services, a configuration and some events, and ends with a check.
func (r *Run) Explore(seed uint64, length int, injectsFaults bool) error {
	d := drawer{Rand: rand.New(rand.NewPCG(seed, 0)), run: r, favourite: serviceNames[0]}
	if err := d.setUp(); err != nil {
		return err
	}
	// Each script leaves out most kinds of events, so that the others meet more often.
	pool := weighted(func(e event) bool { return e.verb() == "backup" || e.verb() == "store-wal" || d.IntN(3) == 0 })
	if !injectsFaults {
		pool = slices.DeleteFunc(pool, event.isFault)
	}
	for end := len(r.Script) + length; len(r.Script) < end; {
		choices := pool
		if usages := d.followUps(); usages != nil && d.IntN(3) > 0 {
			choices = narrowed(usages)
		}
		e := pick(d, choices...)
		if isRepeated := e.verb() == r.event; isRepeated && d.IntN(4) > 0 {
			continue
		}
		if err := r.doIfApplicable(d.line(e)); err != nil {
			return err
		}
	}
	return r.Replay([]string{"check"})
}

func (e event) isFault() bool {
	return slices.Contains([]string{"fail", "lose-reply", "kill"}, e.verb())
}

func weighted(isWanted func(event) bool) (pool []event) {
	for _, e := range lists.Filter(events, isWanted) {
		pool = append(pool, slices.Repeat([]event{e}, e.weight)...)
	}
	return pool
}

// narrowed returns a pool of some events. Each is given by its verb, or by a usage with fewer choices than its own.
func narrowed(usages []string) (pool []event) {
	for _, usage := range usages {
		verb, parameters, _ := strings.Cut(usage, " ")
		for _, e := range weighted(func(e event) bool { return e.verb() == verb }) {
			if parameters != "" {
				e.usage = usage
			}
			pool = append(pool, e)
		}
	}
	return pool
}

// restoreOfOlderDefinitions brings back constraints from before a move, with or without the data of that time.
const restoreOfOlderDefinitions = "restore first|middle only-swarm|only-swarm|swarm|service SERVICE"

// followUps returns the events that put the last ones to a test, or nil if all are equally good.
func (d drawer) followUps() []string {
	favourite := d.run.service(d.favourite)
	switch r := d.run; {
	case r.fault == failedBackup:
		return []string{"restore first|middle|noted source|database|application SERVICE"}
	case r.fault != Fault{}:
		return []string{"apply", "backup", "restore", "move", "rolling-reboot", "upgrade", "store-wal"}
	case r.event == "mishap" || r.event == "require-reboot":
		return []string{"rolling-reboot", "upgrade"}
	case (r.event == "rolling-reboot" || r.event == "upgrade") && r.last.Status != 0:
		return []string{"clone", "rolling-reboot", "redeploy", "check"}
	case r.event == "save-plan" || r.event == "plan-drain":
		return []string{"deploy", "remove", "redeploy", "scale"}
	case r.saved != nil && !slices.Contains(r.Script, "apply-saved"):
		return []string{"apply-saved"}
	case r.event == "configure" && favourite.storesWAL, r.event == "note-time", r.event == "lose-wal":
		return []string{"store-wal", "note-time"}
	case r.event == "store-wal":
		return []string{"restore noted source|database|application|swarm SERVICE", "restore", "note-time", "backup", "damage-wal",
			"fail-backup", "reinstall", "delete"}
	case r.event == "damage-wal" || r.event == "damage-backup":
		return []string{"store-wal", "backup", "reinstall", "restore"}
	case r.event == "restore" && favourite.storesWAL:
		return []string{"store-wal", "reinstall", "wipe-managers"}
	case r.event == "lose-records":
		return []string{"repair-by-hand", "restore-as-advised", "undeclare-volume", "rename"}
	case r.event == "repair-by-hand" || r.event == "restore-as-advised":
		return []string{"backup", "power-off", "reinstall", "wipe-managers", "status"}
	case r.event == "declare":
		return []string{"apply"}
	case r.event == "restore":
		return []string{"reinstall", "wipe-managers", "status"}
	case slices.Contains([]string{"reinstall", "wipe-managers", "lose-quorum", "replace"}, r.event):
		return []string{"check", "check", "check", "leave-out apply|apply|swarm SERVICE"}
	case r.event == "delete" || r.event == "prune-volume":
		return []string{"leave-out swarm|application|missing SERVICE", "restore", "backup"}
	case r.event == "leave-out":
		return []string{"backup", "restore", "give-up", "clone", "redeploy", "reinstall", "wipe-managers"}
	case r.event == "configure" && favourite.constraint == "" && len(r.hosts) > 3:
		return []string{"lose-quorum"}
	case r.event == "configure" && favourite.kind == kindBind:
		return []string{"mirror", "misplace-briefly"}
	case r.event == "move-by-hand":
		return []string{"accept"}
	case r.event == "accept" || r.event == "move":
		return []string{restoreOfOlderDefinitions, "backup"}
	case r.event == "recreate-volume" || r.event == "unused-secrets" || r.event == "exclude":
		return []string{"backup"}
	case r.event == "mirror":
		return []string{"check", "backup", "redeploy", "reboot", "misplace-briefly"}
	case r.event == "check" && favourite.mirror != notMirrored:
		return []string{"mirror", "misplace-briefly"}
	case r.event == "misplace-briefly" && favourite.kind == kindBind: // which may remove the container
		return []string{"scale SERVICE 0", "status"}
	case r.event == "redeploy" || r.dataProblem(favourite) != "":
		return []string{"backup", "restore", "accept"}
	case r.event == "backup" && len(r.backups) > 2:
		return []string{"restore middle source|application|service|swarm|only-swarm SERVICE", "reinstall", "wipe-managers",
			"damage-backup"}
	}
	return nil
}

func (r *Run) doIfApplicable(line string) error {
	if err := r.Do(line); !errors.Is(err, ErrNotApplicable) {
		return err
	}
	return nil
}

func (d drawer) setUp() error {
	shape := pick(d, "1 0", "1 1", "1 1", "1 2", "1 2", "3 1")
	if err := d.run.Do("hosts " + shape); err != nil {
		return err
	}
	kinds := []string{kindFiles, kindFiles, kindDatabase, kindDatabase, kindDatabase, kindBind, kindShare}
	var lines []string
	for _, name := range serviceNames[:1+d.IntN(3)] {
		lines = append(lines, fmt.Sprintf("deploy %s %s %s %s", name, pick(d, kinds...), pick(d, "tied", "free", "labelled"), d.argument("HOST")))
		kinds = []string{kindFiles, kindDatabase, kindCache, kindCache, kindWeb, kindAgent, kindCron}
	}
	if d.IntN(4) == 0 {
		lines = append(lines, "start-first "+d.favourite)
	}
	if d.IntN(3) == 0 { // which applies only to a bind mount
		lines = append(lines, "mirror "+d.favourite+" "+d.argument("HOST"))
	}
	if d.IntN(10) == 0 {
		lines = append(lines, "unused-secrets create")
	}
	configurations := []string{"init", "scheduled", "minimal", "live"}
	if shape == "3 1" { // it needs a follower
		configurations = append(configurations, "swarm-only", "swarm-only")
	}
	if strings.Contains(strings.Join(lines, " "), " "+kindDatabase+" ") {
		configurations = append(configurations, "point-in-time", "point-in-time", "point-in-time", "dumps", "only-dumps")
	}
	if d.IntN(3) == 0 {
		lines = append(lines, "enable-restic")
	}
	return d.run.Replay(append(lines, "configure "+pick(d, configurations...)))
}

func (d drawer) line(e event) string {
	if e.isFault() {
		target := pick(d, faultTargets...)
		return strings.TrimSpace(fmt.Sprintf("%s %d %s", e.verb(), 1+d.IntN(target.Nth), target.Pattern))
	}
	return strings.TrimSpace(e.verb() + " " + strings.Join(lists.Map(e.parameters(), d.argument), " "))
}

func (d drawer) argument(parameter string) string {
	switch parameter {
	case "SERVICE":
		return pick(d, d.favourite, pick(d, d.run.services...).name)
	case "HOST":
		anyHost := pick(d, d.run.hosts...).name
		if tasks := d.run.backend.Tasks(); len(tasks) > 0 {
			return pick(d, anyHost, pick(d, tasks...).Host)
		}
		return anyHost
	case "NAME":
		return pick(d, serviceNames...)
	case "TEXT":
		return ""
	}
	return pick(d, strings.Split(parameter, "|")...)
}

// Replay runs the lines that are applicable, up to the first error.
func (r *Run) Replay(lines []string) error {
	for _, line := range lines {
		do := r.doIfApplicable
		if strings.HasPrefix(line, "configure") { // All later lines need a configuration.
			do = r.Do
		}
		if err := do(line); err != nil {
			return err
		}
	}
	return r.predictionError()
}

// Shrink removes lines from a script until no single one can go. fails reports whether a script still shows the failure.
func Shrink(script []string, fails func([]string) bool) []string {
	for length := 0; length != len(script); {
		length = len(script)
		for i := len(script) - 2; i > 0; i-- {
			shorter := slices.Delete(slices.Clone(script), i, i+1)
			if !strings.HasPrefix(script[i], "configure") && fails(shorter) {
				script = shorter
			}
		}
	}
	return script
}
