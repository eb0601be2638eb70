package diag

import (
	"fmt"
	"strings"
)

// classMeanings explain the classes of codes.
var classMeanings = []struct {
	class   Class
	meaning string
}{
	{Refusal, "The plan can't reach a goal, or a run can't start. Other goals are not affected."},
	{Destructive, "Must be approved, by digest, by code, or by typing the cluster's name."},
	{Hazard, "A risk to consider. It must be approved too if it belongs to a destructive step, as RQ188 may."},
	{Notice, "For information only."},
}

// Guide returns the full text of every code, in Markdown.
func Guide() string {
	var b strings.Builder
	b.WriteString("# RQ codes\n\n")
	for _, c := range classMeanings {
		fmt.Fprintf(&b, "- **%s**: %s\n", c.class, c.meaning)
	}
	for _, c := range Codes() {
		fmt.Fprintf(&b, "\n## %s: %s\n\n*%s.* %s\n\n**What to do:** %s\n", c.ID, c.Title, c.Class, c.Meaning, c.Remedy)
	}
	return b.String()
}
