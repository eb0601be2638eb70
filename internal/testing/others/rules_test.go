package others

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/report/status"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/applytest"
	"github.com/requeen/requeen/plan/document"
)

// snapshot is what of the world can't be had back once it is gone.
type snapshot struct {
	holds map[string]string // what is in each place of data
	kept  map[string]source // the newest copy of each source in each repository
}

// source is a copy of one source.
type source struct {
	backup string
	taken  time.Time
}

func (s *scene) look() snapshot {
	now := snapshot{holds: map[string]string{}, kept: map[string]source{}}
	for key, p := range s.w.Places {
		now.holds[key] = p.Holds
	}
	for name, list := range s.w.Kept() {
		for _, b := range list {
			if b.Kind != state.KindRegular || b.Verified == "" {
				continue
			}
			now.take(name+" "+b.Backup+" swarm", b)
			for _, d := range b.Data {
				if !d.Missing {
					now.take(name+" "+b.Backup+" "+d.ID(), b)
				}
			}
		}
	}
	return now
}

func (n *snapshot) take(key string, b state.Backup) {
	if b.TakenAt.After(n.kept[key].taken) {
		n.kept[key] = source{b.ID, b.TakenAt}
	}
}

// called is at every call of a port: it judges what the call before has done, and lets the
// other actor act when it is his turn.
func (s *scene) called(c applytest.Call) error {
	s.holds = s.holds || c.Stage == applytest.After && (c.Port == "Hold" || c.Port == "Fence")
	if c.Stage == applytest.Before {
		if s.met {
			s.over()
		}
		s.met = s.soon != nil
	}
	if c.Port == "Save" { // an upload tries again by itself
		defer s.over()
	}
	if len(s.working) == 0 {
		return nil
	}
	if c.Stage == applytest.After {
		if c.Port == "Observe" && s.awaited != nil {
			s.working[len(s.working)-1].sawDown = s.w.NotRunning()
		}
		s.breakWeb(c.Port)
		s.judge(c)
		s.owes(c)
		s.waits()
	}
	if len(s.working) > 1 || s.act == nil {
		return nil
	}
	s.where = fmt.Sprintf("step %d, %s %s %s", s.working[0].step, c.Stage, c.Port, c.Node)
	s.places = append(s.places, s.where)
	if s.calls++; s.calls != s.at {
		return nil
	}
	act := s.act
	s.act = nil
	s.tell("at %s", s.where)
	act()
	s.was = s.look()
	if s.cut {
		panic(cut{})
	}
	return nil
}

// over ends what lasts for one call.
func (s *scene) over() {
	if s.soon != nil {
		s.soon()
		s.soon = nil
	}
}

// heldDown is for how long a run may keep a service from running that it can't finish what
// it does for. Reading and unpacking take no time in this world.
const heldDown = 30 * time.Minute

// waits notes since when a run keeps services down.
func (s *scene) waits() {
	now, r := s.w.Clock.Now(), s.working[len(s.working)-1]
	for name := range s.wanted {
		a := s.w.Apps[name]
		if a == nil || a.Scale > 0 {
			delete(r.down, name)
		} else if r.down[name].IsZero() {
			r.down[name] = now
		} else if now.Sub(r.down[name]) > heldDown {
			s.fail("a service is held down for too long: %s at step %d of %q", name, r.step, r.p.Summary)
			r.down[name] = now.Add(1000 * time.Hour)
		}
	}
}

// destroys are the calls that change what the swarm or an application has.
var destroys = []string{"Fence", "Swap", "Force", "RestoreData", "Remove.manifest"}

// judge compares the world before and after a call.
func (s *scene) judge(c applytest.Call) {
	if !slices.Contains(destroys, c.Port) {
		return
	}
	r := s.working[len(s.working)-1]
	was, now := s.was, s.look()
	s.was = now
	for key, had := range was.kept {
		if has := now.kept[key]; has.taken.Before(had.taken) {
			s.fail("the newest copy is removed: of %s, in backup %s", key, had.backup)
		}
	}
	destroyed := ""
	for key, had := range was.holds {
		if had != "" && now.holds[key] != had {
			destroyed = "what is in " + key
		}
	}
	if c.Port == "Swap" || c.Port == "Force" || c.Port == "Fence" && !s.superseded(c.Node) {
		destroyed = "the swarm of " + c.Node
	}
	if destroyed == "" {
		return
	}
	if !r.approved {
		s.fail("destroyed without an approval that holds: %s by %s, of the plan %q", destroyed, c.Port, r.p.Summary)
	}
	if until := r.p.BegunUntil(); !r.begun && !until.IsZero() && s.w.Clock.Now().After(until.Add(10*time.Minute)) {
		s.fail("destroyed after the plan had expired: %s by %s", destroyed, c.Port)
	}
	r.begun = true
	s.restored = s.restored || c.Port == "Swap" && r.p.Recovery.Backup != ""
}

// superseded tells whether what a manager holds is of a swarm that was recovered since.
func (s *scene) superseded(node string) bool {
	sw := s.w.State().Swarm
	return sw != nil && sw.Epoch > s.w.Epoch(node)
}

// restored is a restore of data that has begun.
type restored struct {
	backup string
	keeps  bool              // what is in a place, and fills those that are empty
	was    map[string]string // what was in its places
}

// owes notes which data a run is to bring back, once it has taken their services or the
// swarm away.
func (s *scene) owes(c applytest.Call) {
	if c.Port != "Withhold" && c.Port != "Swap" {
		return
	}
	for _, step := range s.working[len(s.working)-1].p.Steps {
		if step.Kind != document.RestoreVolume {
			continue
		}
		r, key := step.DataRestore, step.Node+" "+step.DataRestore.Kind+"."+step.DataRestore.Name
		if s.owed[r.ID].was == nil {
			s.owed[r.ID] = restored{r.Backup, !r.Replace, map[string]string{}}
		}
		if _, noted := s.owed[r.ID].was[key]; !noted {
			s.owed[r.ID].was[key] = s.w.Places[key].Holds
		}
	}
}

// half tells which data of a restore are not back while others are, and which places it
// has left empty: an application must not find half of its data.
func (s *scene) half(r restored) (late []string) {
	came := false
	for key, was := range r.was {
		switch holds := s.w.Places[key].Holds; {
		case holds == r.backup:
			came = true
		case holds == "" || holds == was && !r.keeps:
			late = append(late, key)
		}
	}
	slices.Sort(late)
	return slices.DeleteFunc(late, func(key string) bool { return !came && s.w.Places[key].Holds != "" })
}

// owner is the service whose data are in a place.
func (s *scene) owner(key string) string {
	for name, a := range s.w.Apps {
		if a.Uses == key {
			return name
		}
	}
	return key
}

// serves tells what harm was done, once everybody has done what he was told to. Of what is
// still amiss the words of the last plan, or of the last failure, speak.
func (s *scene) serves(words string) {
	for _, v := range s.w.Violations() {
		s.fail("a rule of the world is broken: %s", v)
	}
	if s.w.State().Swarm == nil && strings.Contains(words, "recovery") {
		return // once it is back the next plan tells what it lacks
	}
	for _, name := range slices.Sorted(maps.Keys(s.wanted)) {
		a := s.w.Apps[name]
		switch {
		case strings.Contains(words, name):
		case a == nil:
			s.fail("a service is down: %s is gone", name)
		case a.Scale == 0:
			s.fail("a service is down: %s has the scale 0, its labels are %q and %q", name, a.Recorded, a.Waits)
		case a.Scale != s.wanted[name] && !s.restored:
			s.fail("a service has another scale: %s has %d, and is to have %d", name, a.Scale, s.wanted[name])
		}
	}
	for _, id := range slices.Sorted(maps.Keys(s.owed)) {
		for _, key := range s.half(s.owed[id]) {
			if _, source, _ := strings.Cut(key, " "); !strings.Contains(words, source) && !strings.Contains(words, s.owner(key)) {
				s.fail("data are still to come, and nothing says so: %s holds %q, and not what backup %s has", key, s.w.Places[key].Holds, s.owed[id].backup)
			}
		}
	}
}

// status are the findings of requeen status.
func (s *scene) status() (words string) {
	r, err := status.Judge(status.Input{Config: s.cfg, State: s.user("operator").look(), Now: s.w.Clock.Now(), ToolVersion: "test", Thresholds: status.Defaults()})
	if err != nil {
		s.fail("no status can be told: %v", err)
		return ""
	}
	for _, f := range r.Findings {
		words += f.Node + ": " + f.Text + "; "
	}
	return words
}

// tidy tells what is left behind that neither a plan nor the status speaks of.
func (s *scene) tidy(words string) {
	words += s.status()
	for _, name := range s.w.Held() {
		s.fail("a lock is left: of %s", name)
	}
	if s.w.State().Swarm == nil && strings.Contains(words, "To continue without ") {
		return // whether the swarm comes back without those data is for its owner to say
	}
	for _, h := range s.w.State().Hosts {
		awaitsSwarm := h.Hostname != h.Name && s.w.State().Swarm == nil // a new machine
		if !strings.Contains(words, h.Name) && !awaitsSwarm {
			s.well(h)
		}
	}
}

// well tells what is wrong with a host that no plan speaks of.
func (s *scene) well(h state.Host) {
	switch {
	case h.Looked != state.Present:
		s.fail("a host is gone, and nothing says so: %s", h.Name)
	case h.Service.ActiveState != "active" || h.Engine.LocalNodeState != "active":
		s.fail("an engine is down: %s is %s, its engine %s", h.Name, h.Service.ActiveState, h.Engine.LocalNodeState)
	case len(h.Service.Holds) > 0:
		s.fail("an engine is held: %s by %s", h.Name, h.Service.Holds[0])
	case len(h.Runs) > 0:
		s.fail("a run is left: %s on %s, %s", h.Runs[0].ID, h.Name, h.Runs[0].Phase)
	}
}

// story is what everybody did.
func (s *scene) story() string {
	var lines []string
	for _, line := range slices.Compact(s.log) {
		if len(line) > 600 {
			line = line[:600] + " …"
		}
		lines = append(lines, line)
	}
	return strings.Join(lines[:min(len(lines), 14)], "\n    ")
}
