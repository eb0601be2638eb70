package retention

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/requeen/requeen/internal/testing/seed"
)

func drawRules(t *rapid.T) KeepRules {
	count := func(name string, most int) int { return rapid.IntRange(0, most).Draw(t, name) }
	r := KeepRules{Last: count("last", 5), Hourly: count("hourly", 4), Daily: count("daily", 8), Weekly: count("weekly", 6),
		Monthly: count("monthly", 8), Yearly: count("yearly", 4), WithinSeconds: int64(count("within", 20)) * 24 * 3600,
		TimeZone: rapid.SampledFrom([]string{"", "Europe/Amsterdam", "America/New_York", "Asia/Kathmandu", "Australia/Lord_Howe", "Pacific/Apia", "Asia/Beirut"}).Draw(t, "zone")}
	if r.Check() != nil {
		r.Last = 1
	}
	return r
}

// drawn are the sources of data that backups may hold.
var drawn = []string{"volume.db", "volume.web", "directory.etc"}

// drawYears draws the backups of three years, oldest first: some in doubt, some
// after a pause, and each source read for a while, and not for another.
func drawYears(t *rapid.T) []Item {
	gaps := rapid.SliceOfN(rapid.SampledFrom([]int{1, 24, 24, 60, 96, 400}), 5, 20).Draw(t, "hours between")
	bad := rapid.IntRange(2, 30).Draw(t, "one in doubt of")
	spells := rapid.SliceOfN(rapid.IntRange(0, 7), 3, 9).Draw(t, "sources held for a while")
	var list []Item
	begin := time.Date(2024, 1, 1, 0, 30, 0, 0, time.UTC)
	for now, i := begin, 0; now.Before(begin.AddDate(3, 0, 0)); i++ {
		it := Item{ID: fmt.Sprintf("b%05d", i), At: now}
		if i%bad == bad-1 {
			it.Fault, it.Doubtful = "it is suspect", i%2 == 0
		}
		for k, source := range drawn {
			if spells[i/25%len(spells)]>>k&1 == 1 && (i+k)%4 > 0 {
				it.Holds = append(it.Holds, Held{Source: source})
			}
		}
		list = append(list, it)
		now = now.Add(time.Duration(gaps[i%len(gaps)]+20)*time.Hour + time.Duration(i%50)*time.Minute)
		if i%9 == 0 {
			now = now.Add(-20 * time.Hour) // two within hours
		}
	}
	return list
}

func split(t *rapid.T, rules KeepRules, items []Item) (stay []Item, verdicts []Verdict) {
	verdicts, err := Judge(rules, items)
	if err != nil {
		t.Fatal(err)
	}
	keep := map[string]bool{}
	for _, v := range verdicts {
		keep[v.ID] = v.Keep
	}
	for _, it := range items {
		if keep[it.ID] {
			stay = append(stay, it)
		}
	}
	return stay, verdicts
}

func same(a, b Item) bool { return a.ID == b.ID }

func among(list []Item, it Item) bool {
	return slices.ContainsFunc(list, func(o Item) bool { return same(o, it) })
}

// sourcesStay checks that no source of data loses the newest backup that holds it.
func sourcesStay(t *rapid.T, have, stay []Item) {
	for _, source := range drawn {
		for i := len(have) - 1; i >= 0; i-- {
			it := have[i]
			if !slices.Contains(it.Holds, Held{Source: source}) {
				continue
			}
			if !among(stay, it) {
				t.Fatalf("%s is gone, and is the newest that holds %s", it.ID, source)
			}
			if !it.Doubtful {
				break
			}
		}
	}
}

// bounded counts what the rules that count keep: within is measured from the newest that
// is not in doubt.
func bounded(t *rapid.T, rules KeepRules, verdicts []Verdict) {
	var newest time.Time
	for _, v := range verdicts {
		if v.Counts && v.At.After(newest) {
			newest = v.At
		}
	}
	most := 1 + len(drawn) // the newest, and the newest that holds each source
	for _, c := range rules.counts() {
		most += c.n
		if c.name != "last" {
			most += c.n * len(drawn) // each period's newest that holds each source
		}
	}
	kept := 0
	for _, v := range verdicts {
		if v.Keep && v.Counts && (rules.WithinSeconds == 0 || newest.Sub(v.At) >= rules.within()) {
			kept++
		}
	}
	if kept > most {
		t.Fatalf("%d stay, and the rules have room for %d", kept, most)
	}
}

// A new backup takes of each rule at most one from what that rule kept: the one that
// was the newest of its own period, or the one that the rule has no room for any more.
// No rule lets another's go.
func TestANewBackupTakesOnePlaceOfARule(t *testing.T) {
	note := seed.Require(t, "a backup that replaces another")
	seed.Check(t, func(t *rapid.T) {
		all := drawYears(t)
		for i := range all {
			all[i].Holds = nil // what they hold keeps them beside the rules
		}
		good := slices.DeleteFunc(all, func(it Item) bool { return it.Fault != "" })
		good = good[:min(120, len(good))]
		n := rapid.IntRange(1, len(good)-1).Draw(t, "how many")
		rules := drawRules(t)
		before, _ := split(t, rules, good[:n])
		after, _ := split(t, rules, good[:n+1])
		for _, one := range rules.each() {
			had, _ := split(t, one, good[:n])
			has, _ := split(t, one, good[:n+1])
			lost := 0
			for _, it := range had {
				if !among(has, it) {
					lost++
				}
				if among(has, it) && !among(after, it) {
					t.Fatalf("%+v keeps %s, and all rules together do not", one, it.ID)
				}
			}
			note(lost > 0)
			if lost > 1 && one.WithinSeconds == 0 {
				t.Fatalf("%+v lets %d go for one", one, lost)
			}
		}
		for _, it := range after {
			if it.ID != good[n].ID && !among(before, it) {
				t.Fatalf("%s is kept, and was not before", it.ID)
			}
		}
	})
}

// each gives every rule by itself.
func (r KeepRules) each() []KeepRules {
	var list []KeepRules
	for _, one := range []KeepRules{{Last: r.Last}, {Hourly: r.Hourly}, {Daily: r.Daily}, {Weekly: r.Weekly}, {Monthly: r.Monthly}, {Yearly: r.Yearly}, {WithinSeconds: int64((r.within()) / time.Second)}} {
		one.TimeZone = r.TimeZone
		if one.Check() == nil {
			list = append(list, one)
		}
	}
	return list
}

// One in doubt changes nothing for any other, wherever it stands.
func TestDoubtChangesNothing(t *testing.T) {
	note := seed.Require(t, "a backup in doubt beside a good one that is deleted")
	seed.Check(t, func(t *rapid.T) {
		rules, all := drawRules(t), drawYears(t)
		all = all[:min(60, len(all))]
		for i := range all {
			all[i].Doubtful = all[i].Fault != ""
		}
		good := slices.DeleteFunc(slices.Clone(all), func(it Item) bool { return it.Fault != "" })
		with, _ := split(t, rules, all)
		without, _ := split(t, rules, good)
		note(len(good) < len(all) && len(without) < len(good))
		with = slices.DeleteFunc(with, func(it Item) bool { return it.Fault != "" })
		if !slices.EqualFunc(with, without, same) {
			t.Fatalf("with those in doubt %d good ones stay, without %d", len(with), len(without))
		}
	})
}

// A period whose newest backup stays loses no source that one of its backups holds, nor that source's newest copy.
func TestAKeptPeriodKeepsEachSource(t *testing.T) {
	note := seed.Require(t, "a source in a kept period")
	seed.Check(t, func(t *rapid.T) {
		rules, all := drawRules(t), drawYears(t)
		good := slices.DeleteFunc(all[:min(120, len(all))], func(it Item) bool { return it.Fault != "" })
		stay, _ := split(t, rules, good)
		zone, _ := rules.location()
		for _, p := range rules.periods() {
			var keys []string // newest first
			newest := map[[2]string]Item{}
			for _, it := range good {
				key, _ := p.of(it.At.In(zone))
				if !slices.Contains(keys, key) {
					keys = slices.Insert(keys, 0, key)
				}
				for _, held := range it.Holds {
					newest[[2]string{key, held.Source}] = it
				}
			}
			for of, it := range newest {
				isKept := slices.Index(keys, of[0]) < p.n
				note(isKept)
				if isKept && !among(stay, it) {
					t.Fatalf("%s %d: %s is gone, the newest of %s that holds %s", p.name, p.n, it.ID, of[0], of[1])
				}
			}
		}
	})
}
