package view

import (
	"fmt"

	"github.com/requeen/requeen/internal/base/egress"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/output/layout"
	"github.com/requeen/requeen/internal/report/status"
)

// statusOfCopy shows the age of a copy's data, which databases are masked, and what it may reach.
func statusOfCopy(r *status.Report) layout.Block {
	c := r.Copy
	if c == nil {
		return layout.UntitledSection()
	}
	var lines []layout.Block
	for _, group := range words.GroupBy(c.Data, func(a status.CopiedApplication) string { return a.Backup }) {
		names := lists.Map(group, func(a status.CopiedApplication) string { return a.Name })
		lines = append(lines, sentence("The data of %s is from backup %s, made %s ago.", words.Some(names), group[0].Backup,
			words.Span(r.ObservedAt.Sub(group[0].TakenAt))))
	}
	if len(c.Masked) > 0 {
		lines = append(lines, sentence("Masked: %s.", words.List(c.Masked)))
	}
	if len(c.Unproven) > 0 {
		lines = append(lines, sentence("The script has run, but the masking is not proven: %s.", words.List(c.Unproven)))
	}
	if len(c.Unmasked) > 0 {
		lines = append(lines, sentence("Not masked: %s.", words.List(c.Unmasked)))
	}
	return layout.UntitledSection(append(lines, layout.Paragraph{Text: describeReachOfCopy(c)})...)
}

func describeReachOfCopy(c *status.CopyStatus) string {
	if !c.IsSealInForce {
		return "Its containers may be able to connect to more than the copy_of block allows."
	}
	text := fmt.Sprintf("Its containers may connect to %s.", egress.Describe(c.AllowOutgoing))
	if len(c.AllowBypass) > 0 {
		text += " Allowed to bypass the seal: " + words.List(c.AllowBypass) + "."
	}
	return text
}
