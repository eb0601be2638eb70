package view

import (
	"cmp"
	"slices"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/output/layout"
	"github.com/requeen/requeen/plan/document"
)

// describeProtectionChange returns a clause if the configuration changes how well the data is protected, or "".
func describeProtectionChange(p *document.Plan) string {
	switch {
	case p.LessensProtection():
		return "the configuration gives less protection"
	case slices.ContainsFunc(p.Protection, func(c document.ProtectionChange) bool { return !c.OldUnknown }):
		return "the configuration changes the protection"
	}
	return ""
}

// protectionDiff returns the changes of backup settings that reduce protection if isLess is true, and all other such
// changes if it is false.
func protectionDiff(p *document.Plan, isLess bool) (diff layout.Diff) {
	changes := lists.Filter(p.Protection, func(c document.ProtectionChange) bool { return c.Less == isLess })
	for _, block := range words.GroupBy(changes, func(c document.ProtectionChange) string { return c.Backup }) {
		// A pull request's comment keeps or omits a change as a whole, so no change may be very long.
		for some := range slices.Chunk(block, maxListedNames) {
			attributes := lists.Map(some, protectionAttribute)
			diff = append(diff, changeOf(layout.Update, kindWithQuotedName("backup", some[0].Backup), "", attributes...))
		}
	}
	return diff
}

func protectionAttribute(c document.ProtectionChange) layout.Attribute {
	a := layout.Attribute{Name: c.Setting, Old: cmp.Or(words.List(c.Old), "none"), New: cmp.Or(words.List(c.New), "none")}
	if c.OldUnknown {
		a.Old = "(not known)"
	}
	if c.Effect != "" {
		a.New += "  # " + c.Effect
	}
	return a
}
