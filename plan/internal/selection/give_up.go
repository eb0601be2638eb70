package selection

import (
	"strings"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
)

// ApproveLossFlag returns the flag that lets services start without the given sources.
func ApproveLossFlag(sources []string) string {
	codes := lists.Map(sources, func(id string) string { return diag.DataLeftBehind + ":" + id })
	return "-approve=" + words.Argument(strings.Join(codes, ","))
}

// GiveUpFlags returns the flags that leave sources out of a plan, and let their services start without them.
func GiveUpFlags(sources []string) string {
	return "-exclude=" + words.Argument(strings.Join(sources, ",")) + " " + ApproveLossFlag(sources)
}

// GiveUpCommand returns the apply command with GiveUpFlags.
func GiveUpCommand(sources []string) string { return "requeen apply " + GiveUpFlags(sources) }
