package data

import (
	"testing"

	"github.com/requeen/requeen/internal/application/database"
	"github.com/requeen/requeen/internal/state"
)

func TestEachOmissionGetsOnlyItsOwnAdvice(t *testing.T) {
	for _, o := range database.KindByName(state.PostgreSQL).PossibleCopyOmissions {
		if got := omissionRemedy(state.Database{Kind: state.PostgreSQL, Lacks: o.Description}); got != remedyByOmissionWord[o.SurveyKeyword] {
			t.Errorf("without %s: %s", o.Description, got)
		}
	}
}
