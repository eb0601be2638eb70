package selection

import (
	"github.com/requeen/requeen/internal/base/cmdline"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
)

// ApproveLossFlag returns the flag that lets services start without the given sources.
func ApproveLossFlag(sources []string) string {
	codes := lists.Map(sources, func(id string) string { return diag.DataLeftBehind + ":" + id })
	return cmdline.Approve(codes...)
}

// GiveUpFlags returns the flags that leave sources out of a plan, and let their services start without them.
func GiveUpFlags(sources []string) string {
	return cmdline.Exclude(sources...) + " " + ApproveLossFlag(sources)
}

// GiveUpCommand returns the apply command with GiveUpFlags.
func GiveUpCommand(sources []string) string { return "requeen apply " + GiveUpFlags(sources) }
