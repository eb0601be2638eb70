package apply

import (
	"slices"

	"github.com/requeen/requeen/internal/diag"
)

// Accepts reports whether the approval covers the suspect copy of a source that was reported last. RQ191:SOURCE
// covers that source. A code without a source covers each one that was reported, and no other.
func (a Approval) Accepts(source string) bool {
	return slices.ContainsFunc(a.Codes, func(code string) bool {
		return code == diag.DataShrunk+":"+source || code == diag.DataShrunk || code == diag.SuspectBackup
	})
}
