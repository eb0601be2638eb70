package assessment

import (
	"fmt"
	"slices"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/repository"
)

// WALDamage is the damage that a run has found in one repository's WAL of a database.
type WALDamage struct {
	Repository, Database string
	Batches              []*repository.WALDamageError
	// UnreadSince is the time of the first batch that the storage has failed to return in two runs in a row, or zero.
	UnreadSince time.Time
}

// WALDamageRemedy is the advice for a WALDamage.
const WALDamageRemedy = "Check the storage's disk. To see to which times the database can be restored: requeen status"

// Summary returns a line that names the database and the repository.
func (d WALDamage) Summary() string {
	if len(d.Batches) == 0 {
		return fmt.Sprintf("Stored WAL of %s can't be read in repository %q", d.Database, d.Repository)
	}
	return fmt.Sprintf("Stored WAL of %s is damaged in repository %q", d.Database, d.Repository)
}

// Detail returns the extent of the damage, without the last full stop.
func (d WALDamage) Detail() string {
	if len(d.Batches) == 0 {
		return "The storage has again failed to return the WAL of " + words.Second(d.UnreadSince.UTC())
	}
	detail := "That affects " + words.Count(len(d.Batches), "batch", "batches")
	if slices.ContainsFunc(d.Batches, func(e *repository.WALDamageError) bool { return e.Unrecorded != nil }) {
		detail += ". The damage could not be recorded in the repository"
	}
	return detail
}

// AddWALDamage records a finding, and warns of it.
func (l *DamageLog) AddWALDamage(d WALDamage) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.walFindings = append(l.walFindings, d)
	l.ws.ScreenOf(l.ws.Err).Diagnostics(diag.Diagnostics{{Severity: diag.Warning, Code: diag.SourcesDamaged,
		Summary: d.Summary(), Detail: d.Detail() + ".", Remedy: WALDamageRemedy}})
}

// WALFindings returns a copy of the findings in the WAL so far.
func (l *DamageLog) WALFindings() []WALDamage {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.walFindings)
}
