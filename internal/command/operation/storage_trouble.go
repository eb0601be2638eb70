package operation

import (
	"fmt"
	"slices"
	"sync"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/output/terminal"
	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/state"
)

// storageTrouble is what the runs of a command learn about their storages.
type storageTrouble struct {
	mu        sync.Mutex
	findings  []repository.Finding
	interrupt <-chan struct{} // of the current run
}

// watchStorages has a run wait for a storage that goes away, and report that and any damage.
func (s *Session) watchStorages(all map[string]repository.Options) {
	for name, o := range all {
		o.OnDamage = s.reportDamage
		o.Outage = &repository.Outage{Interrupt: s.storages.interrupt, Report: func(news string) {
			s.storages.mu.Lock()
			defer s.storages.mu.Unlock()
			s.Noticef("The storage of repository %q %s.\n", name, diag.Hide(news))
		}}
		all[name] = o
	}
}

func (s *Session) reportDamage(f repository.Finding) {
	s.storages.mu.Lock()
	defer s.storages.mu.Unlock()
	isReported := slices.ContainsFunc(s.storages.findings, func(o repository.Finding) bool { return DamageSummary(o) == DamageSummary(f) })
	if s.storages.findings = append(s.storages.findings, f); !isReported {
		terminal.ScreenOf(s.Err).Diagnostics(diag.Diagnostics{{Severity: diag.Warning, Code: diag.SourcesDamaged,
			Summary: DamageSummary(f), Detail: DamageDetail(f) + ".", Remedy: diag.Remedy(diag.SourcesDamaged)}})
	}
}

func DamageSummary(f repository.Finding) string {
	return fmt.Sprintf("Stored data of %s are damaged in repository %q", f.Node, f.Repository)
}

// DamageDetail returns the cause and the cost of damage, without the last full stop.
func DamageDetail(f repository.Finding) string {
	var sources []string
	for _, d := range f.Backups {
		sources = lists.AppendNew(sources, d.Sources...)
	}
	slices.Sort(sources)
	cost := "No backup has lost data"
	if len(sources) > 0 {
		cost = fmt.Sprintf("That affects %s in %s", words.Few(sources, 3), words.Count(len(f.Backups), "backup", "backups"))
	} else if f.IsPartial {
		cost = "No loss was found so far"
	}
	if f.Unrecorded != nil {
		cost += ". The repository did not take the marks"
	}
	if f.IsPartial {
		cost += ". Only a part of the data was read. To check all of a backup: requeen backup verify ID -read-all"
	}
	return words.Sentence(words.Capital(f.Cause)) + " " + cost
}

// addMarks enters the findings into an observation that is older than they are.
func (o Outcome) addMarks(st *state.State) {
	for _, f := range o.Damage {
		if r := st.Repository(f.Repository); r != nil {
			r.Backups = slices.Clone(r.Backups)
			for i := range r.Backups {
				r.Backups[i].AddDamage(f.Backups[r.Backups[i].ID])
			}
		}
	}
}
