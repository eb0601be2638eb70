//go:build slow

package verdict_test

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/rules/verdict"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/seed"
	"github.com/requeen/requeen/plan"
)

// year is a server whose events are drawn. It knows by itself which applications are harmed.
type year struct {
	*server
	random *rand.Rand
	harms  map[*application]*harm
	// tonight are the applications that were harmed since the last night, and isCured reports that a harm has ended.
	tonight []*application
	isCured bool
	counts  map[string]int
	// warning begins the message that is expected tonight, and retained are the backups that have to stay.
	warning  string
	retained map[string]time.Time
}

// harm is a reason for an alarm.
type harm struct {
	// intact is the volume before a loss, and lastGoodCopyAt the backup that has it. Both are empty where nothing is lost.
	intact   *volume
	lastGood string
	isAway   bool // the service runs away from the home of its data
}

type event struct {
	name string
	// happen reports whether the event was possible. a is an application without harm.
	happen func(y *year, a *application) bool
}

var harmless = []event{
	{"deployment", func(y *year, _ *application) bool { return y.deployOn(pick(y, y.readableNodes())) != nil }},
	{"removal", func(y *year, a *application) bool {
		if len(y.applications) <= 4 {
			return false
		}
		y.applications = slices.DeleteFunc(y.applications, func(o *application) bool { return o == a })
		return y.expectOnce(a.name + " is gone")
	}},
	{"rotation", func(_ *year, a *application) bool {
		isLarge := a.data().logBytes > a.data().bytes
		a.data().logBytes = 0
		return isLarge
	}},
	{"some data deleted", func(_ *year, a *application) bool {
		a.data().files, a.data().bytes = max(a.data().files*9/10, 1), a.data().bytes*9/10
		return true
	}},
	{"reboot, after which a database stays down", func(_ *year, a *application) bool {
		a.isDown = a.isDatabase
		return a.isDown
	}},
	{"a database is up again", func(y *year, _ *application) bool {
		a := y.stopped()
		if a != nil {
			a.isDown = false
		}
		return a != nil
	}},
	{"a task moves with its data, and the new home is accepted", func(y *year, a *application) bool {
		hasMoved := y.move(a, a.data())
		if hasMoved {
			y.givenUp = append(y.givenUp, a.source())
		}
		return hasMoved
	}},
	{"a new node without tasks", func(y *year, _ *application) bool { return y.join() != "" }},
}

var harmful = []event{
	{"most data deleted", func(y *year, a *application) bool {
		v := a.data()
		if v.bytes < 4<<20 || v.files < 3 || a.isDatabase { // fewer files that shrink may be compacted, which is no alarm
			return false
		}
		y.lose(a)
		v.files, v.bytes, v.isIntact = v.files/20+1, v.bytes/20, false
		return true
	}},
	{"many small files deleted", func(y *year, a *application) bool {
		v := a.data()
		if v.files < 200 || v.bytes > 1<<20 || a.isDatabase {
			return false
		}
		y.lose(a)
		v.files, v.bytes, v.isIntact = v.files/20, v.bytes/20, false
		return true
	}},
	{"a database starts from nothing", func(y *year, a *application) bool { return a.isDatabase && y.restart(a) }},
	{"a database starts from nothing after nights in which it was down", func(y *year, _ *application) bool {
		a := y.stopped()
		return a != nil && y.restart(a)
	}},
	{"a task moves without its data", func(y *year, a *application) bool {
		before := *a.data()
		if before.bytes < 10<<10 || !y.move(a, y.start(a)) {
			return false
		}
		h := y.lose(a)
		h.intact, h.isAway = &before, true
		return true
	}},
	{"data on a node that nobody declared", func(y *year, _ *application) bool {
		undeclared := lists.Filter(y.joined, func(name string) bool { return y.cfg.Node(name) == nil })
		if len(undeclared) == 0 {
			return false
		}
		a := y.deployOn(undeclared[0])
		if a != nil {
			y.harm(a)
		}
		return a != nil
	}},
	{"a worker is off", func(y *year, a *application) bool {
		there := lists.Filter(y.applications, func(o *application) bool { return o.volumes[a.node] != nil })
		if !strings.HasPrefix(a.node, "w") || slices.ContainsFunc(there, func(o *application) bool { return y.harms[o] != nil }) {
			return false
		}
		y.isOff[a.node] = true
		for _, o := range there {
			if o.node == a.node { // an old copy is no reason for an alarm
				y.harm(o)
			}
		}
		return true
	}},
	{"a night without the managers", func(y *year, _ *application) bool {
		y.switchManagers(true)
		return true
	}},
}

func pick[T any](y *year, list []T) T { return list[y.random.IntN(len(list))] }

func (y *year) readableNodes() []string {
	return lists.Filter(append([]string{"m1", "m2", "w1"}, y.joined...), func(name string) bool { return y.cfg.Node(name) != nil && !y.isOff[name] })
}

func (y *year) deployOn(node string) *application {
	if len(y.applications) >= 10 {
		return nil
	}
	y.drawn++
	return y.deploy(fmt.Sprintf("app%03d", y.drawn), node, y.random.IntN(2) == 0, 500, pick(y, []int64{200 << 10, 30 << 20, 5 << 30}))
}

func (y *year) join() string {
	if len(y.joined) >= 3 {
		return ""
	}
	y.joined = append(y.joined, fmt.Sprint("w", len(y.joined)+2))
	return y.joined[len(y.joined)-1]
}

func (y *year) stopped() *application {
	if a := lists.FindPointer(y.applications, func(a **application) bool { return (*a).isDown && y.harms[*a] == nil }); a != nil {
		return *a
	}
	return nil
}

// move has an application's task start on a node that has no volume of it yet. The old volume stays.
func (y *year) move(a *application, data *volume) bool {
	node, moved := pick(y, y.readableNodes()), *data
	if a.volumes[node] != nil || a.isDown {
		return false
	}
	a.node, a.volumes[node] = node, &moved
	return true
}

func (y *year) restart(a *application) bool {
	y.lose(a)
	a.volumes[a.node], a.isDown = y.start(a), false
	return true
}

func (y *year) harm(a *application) *harm {
	y.harms[a], y.tonight = &harm{}, append(y.tonight, a)
	return y.harms[a]
}

func (y *year) lose(a *application) *harm {
	h, before := y.harm(a), *a.data()
	h.intact, h.lastGood = &before, y.backups[0].ID
	return h
}

// cure does what a message on an application advises.
func (y *year) cure(a *application) {
	h := y.harms[a]
	switch isDeclared := y.cfg.Node(a.node) != nil; {
	case h.intact != nil && (a.data().crashes || y.random.IntN(2) == 0):
		y.counts["restore"]++
		a.volumes[a.node] = h.intact
		if h.isAway {
			y.moveHome(a)
		}
	case h.isAway:
		y.counts["an accepted home"]++
		a.data().isIntact, y.givenUp = true, append(y.givenUp, a.source())
	case h.intact != nil:
		y.counts["approval"]++
		a.data().isIntact, y.accepted = true, append(y.accepted, a.source())
	case !isDeclared:
		y.counts["node add"]++
		y.declare(a.node)
		maps.DeleteFunc(y.harms, func(o *application, _ *harm) bool { return o.node == a.node })
	default:
		clear(y.isOff)
		maps.DeleteFunc(y.harms, func(o *application, h *harm) bool { return h.intact == nil && y.cfg.Node(o.node) != nil })
	}
	delete(y.harms, a)
	y.isCured = true
}

// moveHome makes the node of an application's task the home of its data, as a restore does.
func (y *year) moveHome(a *application) {
	home := lists.FindPointer(y.homes, func(d *state.DataHome) bool { return d.ID == a.source() })
	isInUse := func(host state.HomeHost) bool { return host.Name == a.node }
	home.Hosts, home.Others = lists.Filter(home.Others, isInUse), home.Hosts
	home.IsAccepted, home.Roles = false, nil
}

// day lets data grow, and draws a cure and an event. It returns the event's name.
func (y *year) day() string {
	var sound []*application
	for _, a := range y.applications {
		switch {
		case y.harms[a] == nil:
			sound = append(sound, a)
			a.data().logBytes += 8 << 20
			a.data().isLocked = false
		case y.random.IntN(12) == 0:
			y.cure(a)
		case a.data().orders > 0:
			a.data().orders += 5 // which ends no alarm
		}
	}
	// An event in the day of a cure could undo it unseen, and nobody approves or restores during a power cut.
	if len(sound) == 0 || y.isCured {
		return "a cure"
	}
	y.random.Shuffle(len(sound), func(i, k int) { sound[i], sound[k] = sound[k], sound[i] })
	candidates := sound[:1]
	e := pick(y, slices.Concat(harmless, harmlessToData))
	if y.random.IntN(4) == 0 {
		e, candidates = pick(y, slices.Concat(harmful, harmfulToRows)), sound
	} else if y.random.IntN(5) == 0 {
		e, candidates = pick(y, drops), sound
	}
	if a := lists.Find(sound, func(a *application) bool { return y.isCounted(a) && a.data().history < 900 }); a != nil {
		a.data().history = 900
		return "a table fills"
	}
	if !slices.ContainsFunc(candidates, func(a *application) bool { return e.happen(y, a) }) {
		return "nothing"
	}
	y.counts[e.name]++
	return e.name
}

func (y *year) checkMessage(news verdict.Notification) {
	title, lines := news.TitleAndBody()
	text := title + "\n" + strings.Join(lines, "\n")
	if y.isOff["m1"] {
		if !news.IsDue || news.ShouldSendHeartbeat() || !strings.Contains(title, "m1 can't be reached (ssh timed out)") {
			y.t.Fatalf("due %v:\n%s", news.IsDue, text)
		}
		return
	}
	for _, a := range y.tonight {
		if !news.IsDue || !slices.ContainsFunc(news.Flaws, func(f verdict.Flaw) bool { return slices.Contains(f.Applications, a.name) }) {
			y.t.Fatalf("no message on %s; due %v:\n%s", a.name, news.IsDue, text)
		}
	}
	isFirst := func(a *application) bool {
		first := news.Flaws[0].Applications
		return slices.Contains(first, a.name) && strings.HasPrefix(title, first[0])
	}
	if len(y.tonight) > 0 && !slices.ContainsFunc(y.tonight, isFirst) {
		y.t.Fatalf("the title does not begin with the harmed application:\n%s", text)
	}
	isQuiet := len(y.harms) == 0
	if isQuiet && news.IsDue != (y.isCured || y.warning != "") || news.ShouldSendHeartbeat() != isQuiet || y.isCured && len(news.EndedProblems) == 0 {
		y.t.Fatalf("%d harms, cured %v; due %v, heartbeat %v:\n%s", len(y.harms), y.isCured, news.IsDue, news.ShouldSendHeartbeat(), text)
	}
	if isQuiet && !y.isCured {
		y.counts["a quiet night"]++
	}
}

// checkCopies checks the verdict against the simulation, and against the repository after the night's prune.
func (y *year) checkCopies(r verdict.Report) {
	for _, a := range y.applications {
		v, h := lists.FindPointer(r.Applications, func(v *verdict.Application) bool { return v.Name == a.name }), y.harms[a]
		if v == nil || (v.State == verdict.Protected) != (h == nil) {
			y.t.Fatalf("%s has the harm %+v and the verdict %+v", a.name, h, v)
		}
		if v.AsOf.IsZero() && y.cfg.Node(a.node) == nil {
			continue
		}
		held := lists.FindPointer(v.Sources, func(c *verdict.Copy) bool { return c.Source == a.source() })
		b := lists.FindPointer(y.backups, func(b *state.Backup) bool { return held != nil && b.ID == held.BackupID })
		if b == nil || b.TakenAt.Before(v.AsOf) || !y.stored[b.ID+a.source()].isIntact {
			y.t.Fatalf("the repository has no intact copy for %+v", v)
		}
		if h == nil && y.stored[b.ID+a.source()] != *a.data() {
			y.t.Fatalf("%s is protected by other bytes than its own", a.name)
		}
		if h != nil && h.intact != nil {
			y.checkLatest(a, h, b)
		}
	}
}

// checkLatest checks that the copy from before a loss stays, and that latest means it.
func (y *year) checkLatest(a *application, h *harm, good *state.Backup) {
	p := y.plan(plan.Input{Restore: "latest", Only: []string{a.source()}})
	choice := "comes from the older backup "
	if h.isAway && y.stored[good.ID+a.source()] == *h.intact { // each night backs up the home's copy again
		h.lastGood = good.ID
		if good.ID == y.backups[0].ID {
			choice = "At the time of backup "
		}
	}
	if good.ID != h.lastGood || !strings.Contains(fmt.Sprintf("%+v", p.Hazards), choice+h.lastGood) {
		y.t.Fatalf("%s was last good in %s; the verdict has %s, and latest: %+v %+v", a.name, h.lastGood, good.ID, p.Hazards, p.Unmet)
	}
	if y.now.Sub(good.TakenAt).Hours() > 8*24 {
		y.counts["a loss that outlasts keep's days"]++
	}
}

func TestASimulatedYear(t *testing.T) {
	t.Parallel()
	seed.Report(t)
	counts, when := map[string]int{}, ""
	defer func() { t.Log(when, counts) }()
	for round := range 5 {
		y := &year{server: newServer(t), random: rand.New(rand.NewPCG(uint64(seed.Value()), uint64(round))), harms: map[*application]*harm{}, counts: counts, retained: map[string]time.Time{}}
		for range 5 {
			y.deployOn(pick(y, y.readableNodes()))
		}
		y.night()
		for day := range 365 {
			when = fmt.Sprintf("year %d, day %d: ", round, day)
			if y.isCured = y.isOff["m1"]; y.isCured {
				y.switchManagers(false)
			} else {
				when += y.day()
			}
			news := y.night()
			if y.checkMessage(news); !news.MadeNoBackup {
				y.checkCopies(news.Report)
			}
			y.checkChanges(news)
			y.tonight, y.warning = nil, ""
		}
	}
	wanted := []string{"restore", "approval", "node add", "the backup from before a change is deleted", "a quiet night", "a loss that outlasts keep's days"}
	for _, name := range append(wanted, lists.Map(slices.Concat(harmless, harmlessToData, drops, harmful, harmfulToRows), func(e event) string { return e.name })...) {
		if counts[name] == 0 {
			t.Errorf("never drawn: %s", name)
		}
	}
}
