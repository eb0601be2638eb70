// Package assessment judges how well the applications are protected after a run. It combines the command's latest
// observation with the backups that were made since and the damage that was found, and contacts nothing.
package assessment

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/command/operation/observation"
	"github.com/requeen/requeen/internal/command/operation/workspace"
	"github.com/requeen/requeen/internal/report/advice"
	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/rules/verdict"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/schema"
)

// Assessor builds the Outcome of a command's runs.
type Assessor struct {
	// Damage collects the damaged data that the runs find in repositories.
	Damage *DamageLog

	ws       *workspace.Workspace
	checkers adviceCheckerCache
}

// NewAssessor returns an Assessor that knows of no damage yet.
func NewAssessor(ws *workspace.Workspace) *Assessor {
	return &Assessor{Damage: &DamageLog{ws: ws}, ws: ws}
}

// NewBackups are the backups that a run has made.
type NewBackups struct {
	Made []state.Backup
	// MissingSourcesByBackupID lists the sources that each backup lacks, by its ID.
	MissingSourcesByBackupID map[string][]ports.LeftOut
}

// HasRegularBackupOfBlock reports whether there is a new regular backup of a block.
func (n NewBackups) HasRegularBackupOfBlock(block string) bool {
	return slices.ContainsFunc(n.Made, func(b state.Backup) bool { return b.Backup == block && b.Kind == state.KindRegular })
}

// VerdictInput is all that a verdict on the applications' protection is based on.
type VerdictInput struct {
	NewBackups
	Config *schema.Config
	At     time.Time
	// LatestObservation is the newest observation, or nil.
	LatestObservation *state.State
	// LatestObservationWithData is the newest observation with the applications' data, or nil if none is up to date.
	LatestObservationWithData *state.State
	Damage                    []repository.ResticDamageFinding
	WALDamage                 []WALDamage

	checkers   *adviceCheckerCache // may be nil
	checkerKey checkerKey
}

// VerdictInput returns the input of a verdict. givenUp lists the data whose former copies the command gives up.
func (a *Assessor) VerdictInput(known observation.Knowledge, givenUp []string, backups NewBackups) VerdictInput {
	damage := a.Damage.Findings()
	ids := lists.Map(backups.Made, func(b state.Backup) string { return b.ID })
	return VerdictInput{
		NewBackups:                backups,
		Config:                    a.ws.Config(),
		At:                        a.ws.Now(),
		LatestObservation:         known.Latest,
		LatestObservationWithData: observation.WithFormerCopiesAbandoned(known.ObservationWithHostData(), givenUp),
		Damage:                    damage,
		WALDamage:                 a.Damage.WALFindings(),
		checkers:                  &a.checkers,
		checkerKey: checkerKey{
			a.ws.Config(), known.Latest, known.ObservationWithHostData(), fmt.Sprint(ids, givenUp, damage),
		},
	}
}

// Verdict is a report on the applications' protection, with the cluster that it is about.
type Verdict struct {
	verdict.Report
	Cluster *cluster.Cluster
}

// Verdict judges the newest observation, as if it already listed the new backups and the damage.
func (o VerdictInput) Verdict() Verdict {
	var st state.State
	if seen := cmp.Or(o.LatestObservationWithData, o.LatestObservation); seen != nil {
		st = *seen
	}
	newChecker := advice.NewCheckerForNow
	if o.LatestObservationWithData == nil { // then only the backups say which applications there are
		st.Swarm, newChecker = nil, advice.NewCheckerForAfterRun
	}
	st.Repositories = slices.Clone(st.Repositories)
	unread := map[string]string{}
	for _, b := range o.Made {
		if block := o.Config.Backup(b.Backup); block != nil {
			addBackupToObservation(&st, block.Places(), b)
		}
		for _, left := range o.MissingSourcesByBackupID[b.ID] {
			unread[left.Source] = left.Reason
		}
	}
	markDamagedBackups(&st, o.Damage)
	c, now := cluster.Join(o.Config, &st), o.At.UTC()
	c.Advisor = o.checkers.getOrStore(o.checkerKey, newChecker(plan.Input{Config: o.Config, State: &st, Now: now})).Refusal
	report := verdict.Judge(verdict.Input{
		Cluster: c, Needs: c.DueBackups.Needs(now, nil), Now: now,
		ReadErrorBySourceID: unread, AreCopiesUnobserved: len(o.Made) > 0,
	})
	return Verdict{report, c}
}

// addBackupToObservation lists a backup in the first of its block's repositories that could be read.
func addBackupToObservation(st *state.State, repositories []string, b state.Backup) {
	at := slices.IndexFunc(st.Repositories, func(r state.Repository) bool {
		return slices.Contains(repositories, r.Name) && r.Looked == state.Present
	})
	if at < 0 {
		others := lists.Filter(st.Repositories, func(r state.Repository) bool { return r.Name != repositories[0] })
		st.Repositories = slices.Insert(others, 0, state.Repository{Name: repositories[0], Looked: state.Present})
		at = 0
	}
	r := &st.Repositories[at]
	r.Backups = append([]state.Backup{b}, lists.Filter(r.Backups, func(o state.Backup) bool { return o.ID != b.ID })...)
}

// ErrorIfBackupSuspect returns the error for a new backup that is suspect, and so does not count (safety rule 16), or that
// has data of a host which went back to a snapshot. It returns nil for any other backup.
func ErrorIfBackupSuspect(b *state.Backup) error {
	if d := lists.Find(b.Data, func(d state.BackupData) bool { return d.Fork != nil }); d.Fork != nil && len(b.Suspect) == 0 {
		return diag.Diagnostic{Severity: diag.Error, Code: diag.HostForked,
			Summary: "Backup " + b.ID + " was made, but its data from " + d.Node + " does not become latest",
			Detail:  d.Node + " went back to a snapshot, or has a twin.", Remedy: diag.Remedy(diag.HostForked)}
	}
	if len(b.Suspect) == 0 {
		return nil
	}
	row, _ := diag.Lookup(diag.SuspectBackup)
	return diag.Diagnostic{Severity: diag.Error, Code: row.ID, Summary: "Backup " + b.ID + " was made, but is suspect",
		Detail: strings.Join(b.Suspect, "; ") + ". It does not count as a recent backup.", Remedy: row.Remedy}
}

// adviceCheckerCache holds the advice.Checker of the last verdict, so that the next one does not plan the
// same restores again.
type adviceCheckerCache struct {
	mu   sync.Mutex
	key  checkerKey
	last *advice.Checker
}

// checkerKey identifies the input of a verdict.
type checkerKey struct {
	config            *schema.Config
	seen, inventoried *state.State
	// learnedSinceObservations describes what the command has learned since those observations.
	learnedSinceObservations string
}

// getOrStore returns the cached checker for a key, and otherwise stores and returns fresh. The cache may be nil.
func (c *adviceCheckerCache) getOrStore(key checkerKey, fresh *advice.Checker) *advice.Checker {
	if c == nil {
		return fresh
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.last == nil || c.key != key {
		c.key, c.last = key, fresh
	}
	return c.last
}
