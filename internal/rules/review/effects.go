// Package review decides whether the approval of one plan covers another plan of the same request.
//
// An approval covers a plan's effects: what changes, what happens to each service, and what is lost. It does not cover
// the IDs, times and sizes in a plan, or due backups that stop nothing. The package does no I/O.
package review

import (
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/rules/health"
	"github.com/requeen/requeen/plan/document"
)

// Effects summarises what a plan does, and is what a reviewer approves. It contains no secrets.
type Effects struct {
	// Backup is the ID of the first backup from which the plan restores anything.
	Backup string `json:"backup,omitempty"`
	// BackupsAsOf is the time at which the backup to restore was chosen. When the same request is planned again,
	// backups that were stored later are ignored.
	BackupsAsOf time.Time `json:"backups_as_of,omitzero"`
	// ReplayTarget is the time to which the plan restores databases from their stored WAL.
	ReplayTarget time.Time `json:"replay_target,omitzero"`
	// Boots maps each node that the plan reboots to its boot ID. When the same request is planned again, a node that has
	// rebooted since is left alone.
	Boots   map[string]string `json:"boots,omitempty"`
	Changes []Change          `json:"changes,omitempty"`
	Impacts []Impact          `json:"impacts,omitempty"`
	// Approvals lists the RQ codes of the plan's destructive hazards, each of which needs an approval.
	Approvals []string `json:"approvals,omitempty"`
	// Losses holds a clause for each source or service that the plan destroys or gives up.
	Losses []string `json:"losses,omitempty"`
	// Interruptions holds a clause for everything that the plan's backups stop or run.
	Interruptions []string `json:"interruptions,omitempty"`
	// Deletions lists the backups that the plan prunes, as REPOSITORY/ID. The list changes as time passes, so Compare
	// and Digest ignore it. Instead, a run skips a prune that would delete a backup which is not listed.
	Deletions []string `json:"deletions,omitempty"`
	// Unmet lists the goals that the plan does not reach, each with its RQ code.
	Unmet []string `json:"unmet,omitempty"`
}

// Impact is what a plan does to one service or container.
type Impact struct {
	Name    string           `json:"name"`
	Outcome document.Outcome `json:"outcome"`
	// Data lists the IDs of the affected volumes and directories.
	Data []string `json:"data,omitempty"`
	// IsDown is set if no replica runs after the plan.
	IsDown bool `json:"is_down,omitempty"`
	// Missing is the largest number of replicas that may not be running after the plan.
	Missing int `json:"missing,omitempty"`
}

// EffectsOf returns the effects of a plan.
func EffectsOf(p *document.Plan) Effects {
	e := Effects{Backup: firstRestoredBackupID(p), Changes: changesOf(p), Approvals: requiredApprovalCodes(p),
		Losses: lossesOf(p)}
	e.Interruptions, e.Deletions = describeBackupInterruptions(p), prunedBackupKeys(p.Steps...)
	e.Boots, e.ReplayTarget = p.Boots(), p.ReplayTarget()
	if e.Backup != "" {
		e.BackupsAsOf = p.PlannedAt
		if p.Request != nil {
			e.BackupsAsOf = cmp.Or(p.Request.BackupsAsOf, p.PlannedAt)
		}
	}
	for _, f := range p.Applications {
		if repeatsExistingProblem(p, f) || len(e.Changes) == 0 {
			continue
		}
		impact := Impact{
			Name:    f.Name,
			Outcome: f.Outcome,
			Data:    lists.SortedUnique(f.Data),
			IsDown:  f.Outcome.IsTrouble() && len(f.After) == 0,
		}
		if f.Replicas != nil {
			impact.Missing = f.Replicas.Wanted - f.Replicas.Least
		}
		e.Impacts = append(e.Impacts, impact)
	}
	for _, u := range p.Unmet {
		e.Unmet = lists.AppendIfAbsent(e.Unmet, goalWithCode(u))
	}
	return e
}

// repeatsExistingProblem reports whether a forecast only repeats a problem that the service has without the plan.
func repeatsExistingProblem(p *document.Plan, f document.Forecast) bool {
	trouble := lists.Find(p.Troubles, func(t document.Trouble) bool { return t.Name == f.Name })
	// A crashing service that is between two tasks has an empty Before as well, so Before can't show this change.
	losesNode := trouble.State == string(health.Crashes) && len(f.After) == 0
	return trouble.Name != "" && f.Outcome.IsTrouble() && slices.Equal(f.Before, f.After) && !losesNode
}

// firstRestoredBackupID returns the ID of the first backup from which the plan restores anything, or "" if it restores
// nothing.
func firstRestoredBackupID(p *document.Plan) string {
	var ids []string
	if p.Recovery != nil {
		ids = append(ids, p.Recovery.Backup)
	}
	if p.Rollback != nil {
		ids = append(ids, p.Rollback.Backup)
	}
	for _, s := range p.Steps {
		if s.DataRestore != nil {
			ids = append(ids, s.DataRestore.Backup)
		}
		if s.Objects != nil {
			ids = append(ids, s.Objects.Backup)
		}
		ids = append(ids, lists.Map(s.Containers, func(c document.ContainerWork) string { return c.Backup })...)
	}
	return cmp.Or(ids...)
}

// requiredApprovalCodes returns the RQ codes of the plan's destructive hazards, except for those of routine steps.
func requiredApprovalCodes(p *document.Plan) (codes []string) {
	for _, h := range p.Hazards {
		step := lists.Find(p.Steps, func(s document.Step) bool { return s.ID == h.Step })
		row, _ := diag.Lookup(h.Code)
		if isOfRoutine := step.ID != 0 && isBackupOrAuxiliaryStep(step); row.Class == diag.Destructive && !isOfRoutine {
			codes = append(codes, h.Code)
		}
	}
	return lists.SortedUnique(codes)
}

// lossesOf returns a clause for each source that the plan gives up, and for each service that it removes or may not
// bring back.
func lossesOf(p *document.Plan) (losses []string) {
	givenUp := p.GivenUp
	if p.Move != nil {
		givenUp = slices.Concat(givenUp, p.Move.Losses)
	}
	for _, id := range givenUp {
		losses = append(losses, "gives up "+id)
	}
	for _, name := range p.RemovedServices {
		losses = append(losses, "removes the service "+name)
	}
	for _, s := range p.Services {
		if len(s.Problems) > 0 {
			losses = append(losses, "may not bring back the service "+s.Name)
		}
	}
	return lists.SortedUnique(losses)
}

// HasOnlyRoutineBackups reports whether the plan does nothing but routine backups.
func (e Effects) HasOnlyRoutineBackups() bool {
	return len(e.Changes)+len(e.Approvals)+len(e.Losses) == 0
}

// Digest returns a hash of the effects, which stays the same when an unchanged cluster is planned again.
func (e Effects) Digest() string {
	e.BackupsAsOf, e.Unmet, e.Deletions = time.Time{}, nil, nil
	e.Changes = slices.SortedFunc(slices.Values(e.Changes), func(a, b Change) int { return strings.Compare(a.ID, b.ID) })
	return "sha256:" + jsonSHA256(e)
}

// jsonSHA256 returns the SHA-256 of the value's JSON encoding, in hexadecimal.
func jsonSHA256[T any](value T) string {
	text, _ := json.Marshal(value) // Encoding strings, numbers and times never fails.
	return fmt.Sprintf("%x", sha256.Sum256(text))
}
