package retention

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
)

// Held is a source of data that a backup holds, such as volume.pgdata, or one copy of it that counts for itself.
type Held struct {
	Source string
	// Node is where a copy was read whose place no newer one takes, "" of the source itself. Former tells that
	// another machine has the node's name now, and Machine which one it was, if there were several.
	Node    string
	Former  bool
	Machine string
	Good    bool // nobody has disturbed the copy, as it is with a newer one
}

func (h Held) String() string {
	text := h.Source
	if h.Node != "" {
		text += " as it was on "
		if h.Former {
			text += "the former "
		}
		text += h.Node
	}
	if h.Machine != "" {
		text += " (machine " + h.Machine + ")"
	}
	if h.Good {
		text = "a good copy of " + text
	}
	return text
}

// Item is a backup to be judged.
type Item struct {
	ID string
	At time.Time // when it was taken
	// Fault is why it counts for nothing, as a clause ("it is suspect"); "" where it
	// counts. What does not count takes no other's place (safety rule 16).
	Fault string
	// InUse is why it stays whatever the rules say, as a clause; "" where nothing
	// but the rules keeps it.
	InUse string
	// Holds is the data that it holds beside the swarm. The newest that holds any of it
	// stays, also where Fault has something against its swarm.
	Holds []Held
	// Doubtful tells that what it holds may be no good either.
	Doubtful bool
}

// With one of these a verdict's reason begins.
const (
	Kept    = "kept: "
	Removed = "removed: "
)

// Verdict says of one backup whether it stays, and why.
type Verdict struct {
	ID     string
	At     time.Time
	Keep   bool
	Counts bool   // it is verified and in doubt by nothing
	Reason string // begins with Kept or Removed
	// For is the data for whose sake alone it stays.
	For []Held
}

// Judge gives a verdict on each backup, newest first. Those that count are judged
// together. One that does not is judged alone against them, as if it counted: so it
// goes only when it would go were it good, and never because of another in doubt.
// Where none counts, all stay. The newest that counts always stays, and so does the
// newest that holds a source of data: of all, and of each period that a rule keeps.
func Judge(rules KeepRules, items []Item) ([]Verdict, error) {
	if err := rules.Check(); err != nil {
		return nil, err
	}
	zone, err := rules.location()
	if err != nil {
		return nil, err
	}
	list := slices.Clone(items)
	slices.SortStableFunc(list, func(a, b Item) int { return cmp.Or(b.At.Compare(a.At), cmp.Compare(b.ID, a.ID)) })
	j := judge{rules: rules, zone: zone, periods: rules.periods()}
	for _, it := range list {
		if it.Fault == "" {
			j.good = append(j.good, it)
		}
	}
	together, newest := j.all(j.good), holders(list)
	verdicts, good := make([]Verdict, 0, len(list)), 0
	for i, it := range list {
		var f finding
		switch {
		case it.Fault == "":
			f = together[good]
			if good == 0 {
				f.keeps = append([]string{newestVerifiedKeepReason}, f.keeps...)
			}
			good++
		case len(j.good) > 0:
			f = j.alone(it)
		default:
			f.keeps = []string{"no other counts either"}
		}
		f.sources = newestOf(list, i, newest)
		verdicts = append(verdicts, f.verdict(it))
	}
	return verdicts, nil
}

// holders give for each source of data the place of the newest good item that holds it
// in a list that is sorted, newest first.
func holders(list []Item) map[Held]int {
	newest := map[Held]int{}
	for i, it := range list {
		for _, source := range it.Holds {
			if _, newer := newest[source]; !newer && !it.Doubtful {
				newest[source] = i
			}
		}
	}
	return newest
}

// newestOf are the sources of which the item at a place is the newest holder, or would be
// were it good.
func newestOf(list []Item, at int, newest map[Held]int) (sources []Held) {
	for _, source := range list[at].Holds {
		if i, held := newest[source]; !held || i >= at {
			sources = append(sources, source)
		}
	}
	return sources
}

// judge is one run of Judge.
type judge struct {
	rules   KeepRules
	zone    *time.Location
	periods []period
	good    []Item // newest first
}

// finding is what the rules say of a backup: those that keep it, and why the others
// do not; and the sources of data that it is the newest holder of.
type finding struct {
	keeps, fails []string
	sources      []Held
	// fillsGap is the reason to keep it for data that the newer backups of a kept period lack.
	fillsGap string
}

// Names are what the data is called.
func Names(list []Held) []string {
	return lists.Map(list, Held.String)
}

// Sources are the sources of data of these names.
func Sources(names []string) []Held {
	return lists.Map(names, func(name string) Held { return Held{Source: name} })
}

func (f finding) verdict(it Item) Verdict {
	v := Verdict{ID: it.ID, At: it.At, Counts: it.Fault == ""}
	if it.InUse != "" {
		f.keeps = append(f.keeps, it.InUse)
	}
	if len(f.keeps) == 0 && len(f.sources) > 0 {
		v.For, f.keeps = f.sources, []string{"the newest that holds " + strings.Join(Names(f.sources), ", ")}
	}
	if len(f.keeps) == 0 && f.fillsGap != "" {
		f.keeps = []string{f.fillsGap}
	}
	v.Keep = len(f.keeps) > 0
	kept, failed := strings.Join(f.keeps, ", "), strings.Join(f.fails, "; ")
	switch {
	case v.Keep && v.Counts:
		v.Reason = Kept + kept
	case v.Keep:
		v.Reason = Kept + it.Fault + keptDespiteFaultSeparator + kept
	case v.Counts:
		v.Reason = Removed + failed
	default:
		v.Reason = Removed + it.Fault + removedWithFaultSeparator + failed
	}
	return v
}

// alone is what the rules would say of one that does not count if it did.
func (j *judge) alone(it Item) finding {
	at, _ := slices.BinarySearchFunc(j.good, it, func(a, b Item) int { return cmp.Or(b.At.Compare(a.At), cmp.Compare(b.ID, a.ID)) })
	return j.all(slices.Insert(slices.Clone(j.good), at, it))[at]
}

// all is what the rules say of backups that are sorted, newest first.
func (j *judge) all(list []Item) []finding {
	found := make([]finding, len(list))
	for i := range list {
		j.byPlace(list, i, &found[i])
	}
	for _, p := range j.periods {
		j.byPeriod(p, list, found)
		j.byPeriodAndSource(p, list, found)
	}
	return found
}

// byPlace is what the rules say that look at the place and the age alone.
func (j *judge) byPlace(list []Item, i int, f *finding) {
	if n := j.rules.Last; n > 0 {
		if i < n {
			f.keeps = append(f.keeps, fmt.Sprintf("one of the last %d", n))
		} else {
			f.fails = append(f.fails, fmt.Sprintf("last %d: %d are newer", n, i))
		}
	}
	if w := j.rules.within(); w > 0 {
		if list[0].At.Sub(list[i].At) < w {
			f.keeps = append(f.keeps, "within "+words.RoundSpan(w)+" of the newest")
		} else {
			f.fails = append(f.fails, "within: older than the newest by "+words.RoundSpan(w)+" or more")
		}
	}
}

// byPeriod keeps the newest of each of the newest periods that have one.
func (j *judge) byPeriod(p period, list []Item, found []finding) {
	if p.n == 0 {
		return
	}
	newest := map[string]string{} // the ID of the newest, by the period's key
	for i, it := range list {
		key, text := p.of(it.At.In(j.zone))
		id, seen := newest[key]
		switch {
		case seen:
			found[i].fails = append(found[i].fails, fmt.Sprintf("%s: the %s has the newer %s", p.name, text, id))
			continue
		case len(newest) < p.n:
			found[i].keeps = append(found[i].keeps, "newest of the "+text)
		default:
			found[i].fails = append(found[i].fails, fmt.Sprintf("%s: %d newer %s have one", p.name, len(newest), plurals[p.name]))
		}
		newest[key] = it.ID
	}
}

// byPeriodAndSource keeps the newest holder of each source in each period that byPeriod keeps.
// A period's newest backup may lack a source, or have no good copy of it.
func (j *judge) byPeriodAndSource(p period, list []Item, found []finding) {
	covered := map[string]map[Held]bool{} // by the period's key
	for i, it := range list {
		key, text := p.of(it.At.In(j.zone))
		if covered[key] == nil {
			if len(covered) == p.n {
				return
			}
			covered[key] = map[Held]bool{}
		}
		var lacking []Held
		for _, held := range it.Holds {
			if !covered[key][held] {
				covered[key][held], lacking = true, append(lacking, held)
			}
		}
		if len(lacking) > 0 {
			found[i].fillsGap = "the newest of the " + text + " that holds " + words.Few(Names(lacking), 8)
		}
	}
}

var plurals = map[string]string{"hourly": "hours", "daily": "days", "weekly": "weeks", "monthly": "months", "yearly": "years"}
