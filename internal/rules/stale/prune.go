package stale

import (
	"slices"

	"github.com/requeen/requeen/internal/rules/keeping"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
)

// prunes compares what is still to be removed with what is there. That somebody else
// removed a part of it is no matter; that it is needed now is.
func (c *comparison) prunes() {
	for _, s := range c.plan.Steps {
		if s.Kind != document.PruneBackups || c.ran(s) {
			continue
		}
		r := c.st.Repository(s.Repository)
		if r == nil || r.Looked != state.Present {
			c.add(RepositoryGone, "", "Repository %q can't be read any more", s.Repository)
			continue
		}
		now, err := keeping.PruneNow(c.plan, s, c.st)
		switch {
		case err != nil:
			c.add(BackupNeeded, "", "The backups that step %d deletes can't be checked again: %v", s.ID, err)
		case c.brings(s): // the step judges again once it is there
		case now.Newest == "":
			c.add(BackupNeeded, "", "Repository %q has no verified %q backup any more, and step %d deletes backups there", s.Repository, s.Backup, s.ID)
		case now.Last:
			c.add(BackupNeeded, "", "Backup %s is now the newest verified %q backup, and step %d deletes it", now.Newest, s.Backup, s.ID)
		}
	}
}

// brings tells whether the plan is still to bring a newer backup where a prune step of it
// removes: what is the newest there now need not be it then.
func (c *comparison) brings(prune document.Step) bool {
	return slices.ContainsFunc(c.plan.Steps, func(s document.Step) bool {
		return s.ID < prune.ID && s.Backup == prune.Backup && s.Repository == prune.Repository && !s.OfRecovery() &&
			(s.Kind == document.CopyBackup || s.Kind == document.Verify) && !c.ran(s)
	})
}
