package view

import (
	"slices"
	"testing"

	"github.com/requeen/requeen/plan/document"
)

func TestEveryKindHasAnActivity(t *testing.T) {
	for _, kind := range document.Kinds() {
		// A cut-over announces its own steps.
		if activities[kind] == "" && !slices.Contains(kind.Purposes(), document.ForMove) {
			t.Errorf("%s has no entry in activities", kind)
		}
	}
}
