package move

import (
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
)

// cutOverToResume returns the recorded cut-over that an approved plan continues, or nil if the plan starts a new one.
// It returns an error if the plan is stale or has expired. The plan that started a cut-over may continue it on any
// machine and at any time, unless that would lose data.
func cutOverToResume(p *document.Plan, digest string, record *state.Move, now time.Time) (*state.Move, error) {
	isOwn := record != nil && record.PlanDigest == digest
	switch {
	case isOwn && !losesDataIfContinued(record):
		return record, nil
	case isOwn:
		return nil, stalePlanError("The interrupted cut-over may lose data if it continues, so it needs a new approval")
	case now.After(p.BegunUntil()):
		return nil, expiredPlanError("Nothing was changed.")
	case !record.IsOpen() && p.Move.Continues == "":
		return nil, nil
	case record.IsOpen() && record.ID == p.Move.Continues:
		return record, nil
	}
	return nil, stalePlanError(moveChangedSummary)
}

// losesDataIfContinued reports whether continuing a cut-over would discard writes on the new nodes by returning to the
// old ones, or would start the new nodes without some of their data.
func losesDataIfContinued(m *state.Move) bool {
	switch m.Phase {
	case state.MoveReturning:
		return m.HasStarted
	case state.MoveStarting:
		return m.LacksData
	default:
		return false
	}
}

const moveChangedSummary = "The move has changed since the plan was made"

func stalePlanError(summary string) error {
	return diag.Diagnostic{Severity: diag.Error, Code: diag.PlanStale, Summary: summary,
		Detail: "Nothing was changed.", Remedy: "requeen plan -cut-over"}
}

func expiredPlanError(detail string) error {
	row, _ := diag.Lookup(diag.PlanExpired)
	return diag.Diagnostic{Severity: diag.Error, Code: row.ID, Summary: row.Title, Detail: detail,
		Remedy: "requeen plan -cut-over"}
}
