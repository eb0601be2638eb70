package diag

import (
	"fmt"
	"strings"
)

// classesMarkdown explains the classes of codes.
const classesMarkdown = `- **refusal**: the plan can't reach a goal, or a run can't start. Other goals are not affected.
- **destructive**: must be approved, by digest, by code, or by typing the cluster's name.
- **hazard**: a risk to consider. It must be approved too if it belongs to a destructive step, as RQ188 may.
- **notice**: for information only.
`

// Guide returns the full text of every code, in Markdown.
func Guide() string {
	var b strings.Builder
	b.WriteString("# RQ codes\n\n" + classesMarkdown)
	for _, c := range Codes() {
		fmt.Fprintf(&b, "\n## %s: %s\n\n*%s.* %s\n\n**What to do:** %s\n", c.ID, c.Title, c.Class, c.Meaning, c.Remedy)
	}
	return b.String()
}
