package step

import (
	"errors"
	"testing"

	"github.com/requeen/requeen/apply/internal/runerr"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/plan/document"
)

func TestAFailureNamesTheNodeThatFailed(t *testing.T) {
	task := &Task{Step: document.Step{Kind: document.LoadImage, Node: "m1", With: []string{"w1", "w2"}}}
	for refusing, want := range map[string]string{"w2": "w2", "m1": "m1", "": "m1"} {
		refusal := diag.Diagnostic{Severity: diag.Error, Code: diag.RunTokenRefused, Node: refusing, Summary: "Refused"}
		err := task.WrapActionError(t.Context(), "Loading the image", errors.Join(refusal))
		failure, isRunError := errors.AsType[*runerr.RunError](err)
		if !isRunError || failure.Diag.Summary != "Loading the image failed on "+want || failure.Diag.Node != want {
			t.Errorf("after a refusal by %q: %v", refusing, err)
		}
	}
}
