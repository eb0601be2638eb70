package cluster

import (
	"cmp"
	"strings"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/goaltext"
)

// UnmetError returns the error for an unmet goal. Its summary says what is wrong.
func UnmetError(u Unmet) diag.Diagnostic {
	headline, detail := goaltext.SplitHeadlineAndDetail(u.Reason)
	if goaltext.DescribesUnplannedWork(u.Goal) {
		detail = strings.TrimSpace(detail + " " + goaltext.NotPlannedMessage(u.Goal))
	}
	row, _ := diag.Lookup(u.Code)
	return diag.Diagnostic{
		Severity: diag.Error, Code: u.Code, Node: u.Node,
		Summary: cmp.Or(headline, row.Title), Detail: detail, Remedy: u.Remedy,
	}
}
