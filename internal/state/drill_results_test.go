package state

import (
	"slices"
	"testing"
	"time"
)

// TestADrillHoldsForTheCopies: of a backup that two repositories hold, what one drill found counts in both.
func TestADrillHoldsForTheCopies(t *testing.T) {
	at := time.Date(2026, 3, 1, 3, 0, 0, 0, time.UTC)
	bad := Drill{At: at, Node: "w1", Problem: "node n1 is not in the swarm"}
	damaged := Drill{At: at, Node: "w1", Problem: "volume.app: its bytes changed", Damaged: true}
	good := Drill{At: at.Add(time.Hour), Node: "w2"}
	untried := Drill{At: at.Add(time.Hour), Node: "w2", Untried: "w2 is down"}
	judged := Drill{At: at, Node: "w1", Problem: "volume.app: bad", Data: []DrillData{{Source: "volume.app", Files: 2, Unpacked: true, Problem: "bad"}}}
	unjudged := Drill{At: at.Add(time.Hour), Node: "w2", Data: []DrillData{{Source: "volume.app", Files: 2, Untried: "sqlite3 is not installed"}}}
	for name, c := range map[string]struct {
		here, there *Drill
		change      func(*Backup) // of the one that is there
		suspect     bool          // which that is then
	}{
		"a failed one":                {here: &bad, suspect: true},
		"a failed one after a good":   {here: &bad, there: &Drill{At: at.Add(-time.Hour)}, suspect: true},
		"a good one after a failed":   {here: &good, there: &bad},
		"a good one before a failed":  {here: &Drill{At: at.Add(-time.Hour)}, there: &bad, suspect: true},
		"one that could not be tried": {here: &untried, there: &bad, suspect: true},
		"a later one of less":         {here: &judged, there: &unjudged, suspect: true},
		"an object is damaged here":   {here: &damaged},
		"an object is damaged there":  {here: &good, there: &damaged, suspect: true},
		"it is another backup":        {here: &bad, change: func(b *Backup) { b.SwarmID = "s2" }},
	} {
		t.Run(name, func(t *testing.T) {
			one, two := Backup{ID: "b1", SwarmID: "s1"}, Backup{ID: "b1", SwarmID: "s1"}
			if one.Drilled(*c.here); c.there != nil {
				two.Drilled(*c.there)
			}
			if c.change != nil {
				c.change(&two)
			}
			all := []Repository{{Name: "nas", Backups: []Backup{one}}, {Name: "offsite", Backups: []Backup{two}}}
			PropagateDrillResults(all)
			if b := all[1].Backups[0]; (len(b.Suspect) > 0) != c.suspect {
				t.Errorf("suspect for %q, %+v", b.Suspect, b.Checked)
			}
		})
	}
}

// TestWhoCanTakeADoubtBack: data that a command found bad are good again once a command says so, and not for a host
// on which it is not installed.
func TestWhoCanTakeADoubtBack(t *testing.T) {
	at := time.Date(2026, 3, 1, 3, 0, 0, 0, time.UTC)
	judged := DrillData{Source: "volume.app", Files: 2, Unpacked: true, Problem: "the drill command ended with status 1"}
	unread := DrillData{Source: "volume.app", Problem: "its bytes changed"}
	for name, c := range map[string]struct {
		bad, then DrillData
		stays     bool
	}{
		"judged good":                {judged, DrillData{Source: "volume.app", Files: 2, Unpacked: true, Judged: true}, false},
		"no command any more":        {judged, DrillData{Source: "volume.app", Files: 2, Unpacked: true}, false},
		"the program is not there":   {judged, DrillData{Source: "volume.app", Files: 2, Unpacked: true, Untried: "sqlite3 is not installed"}, true},
		"no room, for the damage":    {unread, DrillData{Source: "volume.app", Files: 2, Untried: "no room"}, false},
		"no room, for the command":   {judged, DrillData{Source: "volume.app", Files: 2, Untried: "no room"}, true},
		"the storage did not answer": {unread, DrillData{Source: "volume.app", Untried: "the line is cut"}, true},
		"of others alone":            {judged, DrillData{Source: "volume.other", Files: 1}, true},
	} {
		b := Backup{Suspect: []string{"it holds far less than before"}}
		b.Drilled(Drill{At: at, Node: "w1", Problem: "volume.app: " + c.bad.Problem, Data: []DrillData{c.bad}})
		b.Drilled(Drill{At: at.Add(time.Hour), Node: "w2", Data: []DrillData{c.then}})
		if len(b.Suspect) != map[bool]int{true: 2, false: 1}[c.stays] || !slices.Contains(b.Suspect, "it holds far less than before") {
			t.Errorf("%s: suspect for %q", name, b.Suspect)
		}
	}
}

// TestADrillThatReadNotAllTakesNoDamageBack: a check found an object damaged, and then the failing disk does not even
// give it any more.
func TestADrillThatReadNotAllTakesNoDamageBack(t *testing.T) {
	at := time.Date(2026, 3, 1, 3, 0, 0, 0, time.UTC)
	for name, c := range map[string]struct {
		then  DrillData
		stays bool
	}{
		"read":     {DrillData{Source: "volume.app", Files: 2, Untried: "no room"}, false},
		"not read": {DrillData{Source: "volume.app", Untried: "input/output error"}, true},
	} {
		var b Backup
		b.Drilled(Drill{At: at, Node: "laptop", Problem: "data-app.tar.zst is damaged", Damaged: true})
		b.Drilled(Drill{At: at.Add(time.Hour), Node: "w1", Data: []DrillData{c.then}})
		if (len(b.Suspect) > 0) != c.stays {
			t.Errorf("%s: suspect for %q", name, b.Suspect)
		}
	}
}
