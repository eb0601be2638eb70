package schema

import (
	"fmt"
	"slices"
)

var copiesAttr = attrSpec{name: "copies", typ: "list of repository names",
	doc:    "Several repositories that each store the backup. The backup counts once every one of them has a verified copy. requeen makes the backup once, stores it in the first repository that works, and copies it to the others. A repository that can't be reached gets its copy later, as long as the backup is younger than max_age. A restore uses the first repository that works. If the repositories have different recipients, copying needs the identity of the source repository, which scheduled runs don't have.",
	misuse: []string{"a repository that is not declared, or is listed twice", "fewer than two", "with a schedule, recipients that differ from those of the first repository (warning)"}}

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
		l.err(f.at, "Both repository and copies", "A backup block sets either repository or copies, not both.", "Keep one of the two.")
	case !f.present && !one && !c.meant["repository"] && !c.meant["copies"] && !l.brokenFile[c.def.Filename]:
		l.err(c.def, "Neither repository nor copies", fmt.Sprintf("%s does not name a repository.", c.title()), remedy)
	case f.ok && len(f.val) < 2:
		l.err(f.at, "Fewer than two copies", "copies must list at least two repositories.", remedy)
	}
	if !f.ok || one {
		return
	}
	seen := map[string]bool{}
	for i, name := range f.val {
		place := itemRange(c.attrs["copies"].Expr, i, len(f.val))
		if seen[name] {
			l.err(place, "Duplicate repository", fmt.Sprintf("Repository %q is listed twice in copies.", name), "Remove one.")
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
