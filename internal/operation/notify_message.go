package operation

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/notify"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/words"
)

// runReport is what a message says of one backup block.
type runReport struct {
	event    hookEvent
	before   notifyHistory
	lastGood time.Time // zero if none is known
	concerns []string  // what needs attention besides a failure
}

func (s *Session) runReport(e hookEvent, before notifyHistory) runReport {
	r := runReport{event: e, before: before}
	newest := e.made
	if newest == nil {
		newest = newestGood(s.seenBackups(e.Repository), e.Backup, "")
	}
	if newest != nil {
		r.lastGood = newest.TakenAt
	} else if e.drilled == "" { // else the noted one may be the one that is suspect now
		r.lastGood = before.LastGood
	}
	if newest != nil && e.Event == eventSucceeded {
		r.concerns = append(s.backupConcerns(newest), missingConcern(e)...)
	}
	if s.seen != nil && s.seen.Swarm != nil && !s.plannedHealthy {
		r.concerns = append(r.concerns, marginConcern(s.seen.Swarm.Nodes)...)
	}
	return r
}

// seenBackups returns the backups of a repository as the last observation has them.
func (s *Session) seenBackups(repository string) []state.Backup {
	if s.seen != nil {
		for _, r := range s.seen.Repositories {
			if r.Name == repository {
				return r.Backups
			}
		}
	}
	return nil
}

// newestGood returns the newest backup of a block that can be restored and has a good copy of each source, or nil.
func newestGood(list []state.Backup, block, except string) (newest *state.Backup) {
	for i := range list {
		b := &list[i]
		isGood := b.Backup == block && b.Kind == state.KindRegular && b.ID != except && canBeRestored(b)
		isWhole := !slices.ContainsFunc(b.Data, func(d state.BackupData) bool { return d.Missing || d.IsDoubtful() })
		if isGood && isWhole && (newest == nil || b.TakenAt.After(newest.TakenAt)) {
			newest = b
		}
	}
	return newest
}

// backupConcerns returns what speaks against parts of a backup that counts.
func (s *Session) backupConcerns(b *state.Backup) (list []string) {
	var shrunk []string
	for _, d := range b.Data {
		if d.ShrunkFrom > 0 {
			shrunk = append(shrunk, fmt.Sprintf("%s on %s (from %s to %s)", d.ID(), d.Node, words.Size(d.ShrunkFrom), words.Size(d.Bytes)))
		}
	}
	if len(shrunk) > 0 {
		list = append(list, fmt.Sprintf("Data have lost most of their size (%s): %s.", diag.DataShrunk, words.Some(shrunk)))
	}
	if b.Checked == nil || b.Checked.Drill == nil {
		return list
	}
	d := b.Checked.Drill.Public()
	if d.Untried != "" {
		return append(list, words.Sentence("The drill on "+d.Node+" could not run: "+d.Untried))
	}
	if ds := diag.From(drillFailed(s.cfg, *b, d)); len(ds) > 0 {
		list = append(list, words.Sentence("In the drill on "+d.Node+", "+ds[0].Summary))
	}
	return list
}

// missingConcern names the data that could not be read.
func missingConcern(e hookEvent) []string {
	var names []string
	for _, left := range e.unread {
		names = append(names, left.Source+" on "+left.Node)
	}
	if len(names) == 0 {
		return nil
	}
	return []string{"The backup lacks " + words.Some(names) + "."}
}

// marginConcern names the managers that are down, if the quorum would not survive one more. A
// swarm whose managers are all up has no concern, however few they are.
func marginConcern(nodes []state.SwarmNode) []string {
	var down []string
	voters := 0
	for i := range nodes {
		if n := &nodes[i]; n.Votes() {
			voters++
			if !n.Reachable() {
				down = append(down, cmp.Or(n.Hostname, n.ID))
			}
		}
	}
	if len(down) == 0 || voters-len(down) > voters/2+1 {
		return nil
	}
	return []string{fmt.Sprintf("%s %s down. If one more fails, the swarm loses its quorum.",
		words.Plural(len(down), "Manager ", "Managers ")+words.List(down), words.Plural(len(down), "is", "are"))}
}

func (r runReport) history() notifyHistory {
	h := notifyHistory{LastGood: r.lastGood}
	if r.event.Event == eventFailed {
		h.Trouble = troubleFailed
	} else if len(r.concerns) > 0 {
		h.Trouble = troubleAttention
	}
	return h
}

// isNews reports whether there is trouble, or the end of one.
func (r runReport) isNews() bool { return r.history().Trouble != "" || r.before.Trouble != "" }

// longestLine is how many characters of a line a phone gets. requeen status has the rest.
const longestLine = 300

func (r runReport) message(now time.Time) notify.Message {
	e := r.event
	var lines []string
	if e.Event == eventFailed {
		lines = append(lines, failureLine(e))
	} else if r.before.Trouble == troubleFailed {
		lines = append(lines, "The run before had failed. This one is good.")
	}
	lines = append(lines, r.concerns...)
	if r.lastGood.IsZero() {
		lines = append(lines, "Last good backup: none is known.")
	} else {
		lines = append(lines, "Last good backup: "+words.Span(max(now.Sub(r.lastGood), 0).Round(time.Second))+" ago.")
	}
	for i, line := range lines {
		if runes := []rune(diag.Hide(line)); len(runes) > longestLine {
			lines[i] = string(runes[:longestLine]) + "…"
		} else {
			lines[i] = string(runes)
		}
	}
	if r.history().Trouble != "" {
		lines = append(lines, "Next: "+nextStep(e.Remedy))
	}
	return notify.Message{Title: fmt.Sprintf("%s: backup %s %s", e.Cluster, e.Backup, r.verdict()), Lines: lines}
}

func (r runReport) verdict() string {
	switch {
	case r.event.drilled != "":
		return "failed its drill"
	case r.event.Event == eventFailed && r.event.made != nil:
		return "was made, but its run failed"
	case r.event.Event == eventFailed:
		return "failed"
	case len(r.concerns) > 0:
		return "needs attention"
	case r.before.Trouble == troubleFailed:
		return "works again"
	case r.before.Trouble != "":
		return "needs no more attention"
	}
	return "is good"
}

func failureLine(e hookEvent) string {
	cause := e.Error
	if _, reason, found := strings.Cut(cause, ". "); found && strings.HasPrefix(cause, notReached) { // the title says as much
		cause = reason
	}
	line := words.Sentence(diag.Diagnostic{Summary: cause}.Hidden().Summary)
	if e.Code != "" && !strings.Contains(line, e.Code) {
		line = e.Code + " " + line
	}
	if e.where != "" {
		line = "On " + e.where + ": " + line
	}
	return line
}

// nextStep returns a remedy that fits a phone. Half a command would be worse than none.
func nextStep(remedy string) string {
	if remedy == "" || len(remedy) > longestLine {
		return "requeen status"
	}
	remedy = diag.Diagnostic{Remedy: remedy}.Hidden().Remedy
	if !strings.Contains(remedy, "requeen ") {
		return words.Sentence(remedy) + " Then: requeen status"
	}
	return remedy
}
