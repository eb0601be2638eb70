package assessment

import (
	"fmt"
	"slices"
	"sync"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/command/operation/workspace"
	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/state"
)

// DamageLog collects and prints what runs find out about the storage of repositories. It is safe for concurrent use.
type DamageLog struct {
	ws *workspace.Workspace

	mu          sync.Mutex
	findings    []repository.ResticDamageFinding
	walFindings []WALDamage
}

// InstallRepositoryCallbacks changes the options of repositories, so that they report damage to the log, and wait for a
// storage that is unavailable until interrupted is closed.
func (l *DamageLog) InstallRepositoryCallbacks(repositories map[string]repository.Options, interrupted <-chan struct{}) {
	for name, options := range repositories {
		options.OnDamage = l.add
		options.Outage = &repository.Outage{Interrupt: interrupted, OnBeginOrEnd: func(news string) {
			l.mu.Lock()
			defer l.mu.Unlock()
			l.ws.Noticef("The storage of repository %q %s.\n", name, diag.Hide(news))
		}}
		repositories[name] = options
	}
}

// add records a finding, and warns once for each node and repository.
func (l *DamageLog) add(f repository.ResticDamageFinding) {
	l.mu.Lock()
	defer l.mu.Unlock()
	isReported := slices.ContainsFunc(l.findings, func(o repository.ResticDamageFinding) bool {
		return DamageSummary(o) == DamageSummary(f)
	})
	l.findings = append(l.findings, f)
	if !isReported {
		l.ws.ScreenOf(l.ws.Err).Diagnostics(diag.Diagnostics{{Severity: diag.Warning, Code: diag.SourcesDamaged,
			Summary: DamageSummary(f), Detail: DamageDetail(f) + ".", Remedy: diag.Remedy(diag.SourcesDamaged)}})
	}
}

// Findings returns a copy of the findings so far.
func (l *DamageLog) Findings() []repository.ResticDamageFinding {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.findings)
}

// DamageSummary returns a line that names the node and the repository of a finding.
func DamageSummary(f repository.ResticDamageFinding) string {
	return fmt.Sprintf("Stored data of %s is damaged in repository %q", f.Node, f.ResticName)
}

// DamageDetail returns the cause of a finding and what it has destroyed, without the last full stop.
func DamageDetail(f repository.ResticDamageFinding) string {
	var sources []string
	for _, d := range f.DamageByBackupID {
		sources = lists.AppendIfAbsent(sources, d.Sources...)
	}
	slices.Sort(sources)
	cost := "No backup has lost data"
	if len(sources) > 0 {
		cost = fmt.Sprintf("That affects %s in %s",
			words.Few(sources, 3), words.Count(len(f.DamageByBackupID), "backup", "backups"))
	} else if f.IsScanPartial {
		cost = "No loss was found so far"
	}
	if f.ManifestUpdateErr != nil {
		cost += ". The damage could not be recorded in the repository"
	}
	if f.IsScanPartial {
		cost += ". Only part of the data was read. To check a whole backup: requeen backup verify ID -read-all"
	}
	return words.Sentence(words.Capital(f.Cause)) + " " + cost
}

// markDamagedBackups marks the damaged backups in an observation that is older than the findings.
func markDamagedBackups(st *state.State, findings []repository.ResticDamageFinding) {
	for _, f := range findings {
		r := st.Repository(f.ResticName)
		if r == nil {
			continue
		}
		r.Backups = slices.Clone(r.Backups)
		for i := range r.Backups {
			r.Backups[i].AddDamage(f.DamageByBackupID[r.Backups[i].ID])
		}
	}
}
