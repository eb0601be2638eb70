package cli

import (
	"fmt"
	"strings"

	"github.com/agext/levenshtein"

	"github.com/requeen/requeen/internal/diag"
)

// checkLatest refuses a word that is no backup's ID and was probably meant to be latest. before is what
// stands in front of it where it is typed.
func checkLatest(typed, before string) error {
	if typed == "latest" || levenshtein.Distance(strings.ToLower(typed), "latest", nil) > 2 {
		return nil
	}
	return diag.Diagnostic{Severity: diag.Error, Summary: fmt.Sprintf("There is no backup %q", typed),
		Detail: "Nothing was done.", Remedy: fmt.Sprintf("Did you mean %slatest?", before)}
}
