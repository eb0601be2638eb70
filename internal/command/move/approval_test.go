package move

import (
	"errors"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
)

func TestAPlanContinuesOnlyWhatWasApproved(t *testing.T) {
	const digest = "sha256:own"
	expires := time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)
	for name, c := range map[string]struct {
		record      *state.Move
		continues   string
		isLate      bool
		isContinued bool
		code        string
	}{
		"no record":                 {},
		"no record, late":           {isLate: true, code: diag.PlanExpired},
		"an earlier move":           {record: &state.Move{ID: "a", Phase: state.MoveDone}},
		"its own":                   {record: &state.Move{PlanDigest: digest, Phase: state.MoveRestoring}, isContinued: true},
		"its own, late":             {record: &state.Move{PlanDigest: digest, Phase: state.MoveStarting, HasStarted: true}, isLate: true, isContinued: true},
		"its own, before a backup":  {record: &state.Move{PlanDigest: digest, Phase: state.MoveDone}, isContinued: true},
		"its own, with new writes":  {record: &state.Move{PlanDigest: digest, Phase: state.MoveReturning, HasStarted: true}, code: diag.PlanStale},
		"its own, without data":     {record: &state.Move{PlanDigest: digest, Phase: state.MoveStarting, LacksData: true}, code: diag.PlanStale},
		"that of another plan":      {record: &state.Move{ID: "a", PlanDigest: "sha256:other", Phase: state.MoveRestoring}, code: diag.PlanStale},
		"the one that it names":     {record: &state.Move{ID: "a", Phase: state.MoveRestoring}, continues: "a", isContinued: true},
		"the named one, late":       {record: &state.Move{ID: "a", Phase: state.MoveRestoring}, continues: "a", isLate: true, code: diag.PlanExpired},
		"the named one is given up": {continues: "a", code: diag.PlanStale},
	} {
		now := expires
		if c.isLate {
			now = now.Add(time.Second)
		}
		open, err := cutOverToResume(&document.Plan{Expires: expires, Move: &document.Move{Continues: c.continues}}, digest, c.record, now)
		if refusal, _ := errors.AsType[diag.Diagnostic](err); refusal.Code != c.code || (open != nil) != c.isContinued {
			t.Errorf("%s: continues %+v, error %v", name, open, err)
		}
	}
}
