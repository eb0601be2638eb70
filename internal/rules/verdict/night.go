package verdict

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
)

// Night is the end of a backup block's run, as messages and the heartbeat see it.
type Night struct {
	Cluster, Block string
	Report         Report
	Flaws          []Flaw // the block's alarms, and those of the run itself
	// Warnings are sent once. They are no alarm, and their end is no news.
	Warnings []state.Problem
	// Unjudged reports that the run has made no backup. It does not know then whether earlier flaws have ended.
	Unjudged bool
	// IsSkipped reports that the run found a fresh backup. Suspect data may have been restored since, so they cause no message.
	IsSkipped bool
	Now       time.Time
}

// Other returns a flaw of no application. name stays the same from night to night.
func Other(name, block, cause, remedy string) Flaw {
	return Flaw{Kind: Kind(name), Block: block, cause: cause, remedy: remedy}
}

// Unloaded returns the night of a run that could not load its configuration. Only its history knows applications.
func Unloaded(cluster, block, cause, remedy string, now time.Time) Night {
	r := Report{unread: map[string]bool{block: true}}
	return Night{Cluster: cluster, Block: block, Report: r, Flaws: []Flaw{r.Failed(block, cause, remedy)}, Unjudged: true, Now: now}
}

// IsWhole reports whether no application has a flaw and no backup has vanished. Only then is the heartbeat sent.
func (n Night) IsWhole() bool {
	return !n.Unjudged && !slices.ContainsFunc(n.Flaws, func(f Flaw) bool { return f.State != "" || f.Kind == Vanished })
}

// History is what the runs of a block on one machine leave for the next one.
type History struct {
	// Troubles are the parts of flaws that were reported and have not ended, by their keys.
	Troubles map[string]Trouble `json:"troubles,omitempty"`
	// Trouble is set by releases that have no Troubles, after a run with any.
	Trouble string `json:"trouble,omitempty"`
	// Warned are the texts of the warnings that were sent.
	Warned []string `json:"warned,omitempty"`
	// Applications and LastGood are for a run that can't read the repository.
	Applications []string  `json:"applications,omitempty"`
	LastGood     time.Time `json:"last_good,omitzero"`
}

// Trouble is a part of a flaw that was reported.
type Trouble struct {
	Text         string    `json:"text"`
	Applications []string  `json:"applications,omitempty"`
	Since        time.Time `json:"since"`
	ReportedAt   time.Time `json:"reported_at"`
	isDamage     bool      // of an ended trouble: its key is of NewDamage
}

// A trouble is repeated after as long as it had lasted at its last message, within these bounds. They are a little
// short of whole days, since nights differ in length.
const (
	shortestSilence = 20 * time.Hour
	longestSilence  = 13*24*time.Hour + shortestSilence
)

// isDue reports whether a flaw that was reported is to be repeated.
func (t Trouble) isDue(now time.Time) bool {
	silence := min(t.ReportedAt.Sub(t.Since)+shortestSilence, longestSilence)
	return now.Sub(t.ReportedAt) >= silence || now.Before(t.ReportedAt)
}

// News is what a night has to say.
type News struct {
	Night
	// IsDue reports whether a flaw is new, is to be repeated, or has ended.
	IsDue bool
	Ended []Trouble
	// After is the history for the next run, once the message has arrived.
	After History
	fresh int // how many of the flaws nobody has heard of
}

// News compares a night with the history of its block. The flaws that are new come first in it.
func (n Night) News(before History) News {
	out := News{Night: n, After: History{Troubles: map[string]Trouble{}, Applications: n.Report.byBlock[n.Block]}}
	if out.After.LastGood = n.Report.AsOf(out.After.Applications); len(out.After.Applications) == 0 {
		out.After.LastGood = n.Report.newest[n.Block]
	}
	if n.Report.unread[n.Block] || n.Unjudged && len(out.After.Applications) == 0 {
		out.After.Applications = before.Applications
	}
	if n.Report.unread[n.Block] {
		out.After.LastGood = before.LastGood
	}
	var fresh, known []Flaw
	for _, f := range n.Flaws {
		if f.Kind == Overdue && len(f.Applications) == 0 {
			f.Applications = out.After.Applications
		}
		isNew := false
		for _, key := range f.Keys() {
			t := before.Troubles[key]
			isNew = isNew || t.ReportedAt.IsZero()
			out.IsDue = out.IsDue || t.isDue(n.Now) && (f.Kind != Suspect || !n.IsSkipped)
			t.Text, t.Applications, t.Since = f.Reason(), f.Applications, cmp.Or(t.Since, n.Now)
			out.After.Troubles[key] = t
		}
		if isNew {
			fresh = append(fresh, f)
		} else {
			known = append(known, f)
		}
	}
	out.Flaws, out.fresh = append(fresh, known...), len(fresh)
	for _, key := range slices.Sorted(maps.Keys(before.Troubles)) {
		switch _, lasts := out.After.Troubles[key]; {
		case lasts:
		case n.Unjudged:
			out.After.Troubles[key] = before.Troubles[key]
		default:
			t := before.Troubles[key]
			t.isDamage = strings.HasPrefix(key, string(NewDamage)+" ")
			out.Ended = append(out.Ended, t)
		}
	}
	if before.Trouble != "" && len(n.Flaws) == 0 {
		out.Ended = append(out.Ended, Trouble{Text: "the trouble of the last run", Applications: out.After.Applications})
	}
	if isFirstRunHere := before.LastGood.IsZero() && len(before.Applications)+len(before.Troubles)+len(before.Warned) == 0; isFirstRunHere {
		before.Warned = n.earlierChanges()
	}
	out.Warnings = lists.Filter(n.Warnings, func(w state.Problem) bool { return !slices.Contains(before.Warned, w.Text) })
	out.After.Warned = slices.Concat(before.Warned, lists.Map(out.Warnings, func(w state.Problem) string { return w.Text }))
	if out.IsDue = out.IsDue || len(out.Ended)+len(out.Warnings) > 0; out.IsDue {
		out.markReported()
	}
	return out
}

// earlierChanges returns the texts of the changes that runs on earlier days have found, and so have reported.
func (n Night) earlierChanges() (texts []string) {
	for _, c := range n.Report.DatedChanges(n.Block) {
		if n.Report.newest[n.Block].Sub(c.At) > shortestSilence {
			texts = append(texts, c.Text)
		}
	}
	return texts
}

func (n News) markReported() {
	for _, f := range n.Flaws {
		for _, key := range f.Keys() {
			t := n.After.Troubles[key]
			t.ReportedAt = n.Now
			n.After.Troubles[key] = t
		}
	}
}

// Undelivered returns the history for the next run where the message has reached nobody. That run reports the
// flaws again, or their end.
func (n News) Undelivered(before History) History {
	h := n.After
	h.Troubles, h.Trouble, h.Warned = maps.Clone(h.Troubles), before.Trouble, before.Warned
	for key, t := range h.Troubles {
		t.ReportedAt = before.Troubles[key].ReportedAt
		h.Troubles[key] = t
	}
	for key, t := range before.Troubles {
		if _, lasts := h.Troubles[key]; !lasts {
			h.Troubles[key] = t
		}
	}
	return h
}

// protectedAgain returns the applications of the ended troubles that are protected now.
func (n News) protectedAgain() (names []string) {
	for _, a := range n.Report.Applications {
		if a.State == Protected && slices.ContainsFunc(n.Ended, func(t Trouble) bool { return slices.Contains(t.Applications, a.Name) }) {
			names = lists.AppendNew(names, a.Name)
		}
	}
	return names
}
