package schema

import (
	"fmt"
	"slices"
)

var copiesAttr = attrSpec{name: "copies", typ: "list of repositories' names",
	doc:    "Several repositories that all keep the backup. The backup counts once each of them has it, verified. requeen takes it once, stores it in the first repository that works, and copies it to the others. One that can't be reached gets its copy later, as long as the backup is younger than max_age. A restore uses the first repository that works. If their recipients differ, copying needs the identity of the repository with the stored backup, and scheduled runs have none.",
	misuse: []string{"a repository that is not declared, or that stands twice", "fewer than two", "with a schedule, other recipients than the first repository has: a warning"}}

// Places are the names of the repositories that hold the backup, in the order in
// which they are tried.
func (b *Backup) Places() []string {
	if len(b.Copies) > 0 {
		return b.Copies
	}
	return []string{b.Repository}
}

// HasPlace tells whether a repository is one of those.
func (b *Backup) HasPlace(name string) bool {
	return slices.Contains(b.Places(), name)
}

func (l *loader) readCopies(c *content, out *Backup, at *backupPlaces) {
	f := l.strs(c, "copies", scope{})
	const remedy = `Write repository = "…", or copies = ["…", "…"].`
	_, one := c.attrs["repository"]
	switch {
	case f.present && one:
		l.err(f.at, "Both repository and copies", "A backup is kept in one repository, or in each of copies.", "Keep one of the two.")
	case !f.present && !one && !c.meant["repository"] && !c.meant["copies"] && !l.brokenFile[c.def.Filename]:
		l.err(c.def, "Neither repository nor copies", fmt.Sprintf("%s does not say where it is kept.", c.title()), remedy)
	case f.ok && len(f.val) < 2:
		l.err(f.at, "Fewer than two copies", "copies names the repositories that all hold the backup.", remedy)
	}
	if !f.ok || one {
		return
	}
	seen := map[string]bool{}
	for i, name := range f.val {
		place := itemRange(c.attrs["copies"].Expr, i, len(f.val))
		if seen[name] {
			l.err(place, "Repository that stands twice", fmt.Sprintf("%q is named twice: two copies in one place are one.", name), "Remove one.")
			continue
		}
		seen[name] = true
		out.Copies, at.copies = append(out.Copies, name), append(at.copies, place)
	}
	if len(out.Copies) > 0 {
		out.Repository = out.Copies[0]
	}
}

// checkCopies looks whether the repositories of copies are declared.
func (l *loader) checkCopies(b Backup, at backupPlaces) {
	for i, name := range b.Copies {
		if len(l.repositoryBlocks(name)) == 0 && !l.broken {
			l.err(at.copies[i], "Unknown repository", fmt.Sprintf("No repository %q is declared.", name),
				l.suggestOr(name, l.repositoryLabels(), fmt.Sprintf("Declare it: repository %q { … }.", name)))
		}
	}
}
