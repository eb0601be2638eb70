package latest

import (
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/internal/selection"
)

// requestedPartNamesIn returns the parts that -only names, spelled as they are in b. In the backup that follows a
// rollback, stack.NAME is stored as application.NAME.
func (p *Finder) requestedPartNamesIn(b *state.Backup) []string {
	return lists.Map(p.requestedStoredNames(), func(part string) string {
		if name, isStack := strings.CutPrefix(part, "stack."); isStack && followsRollbackOf(b, name) {
			return selection.ApplicationPrefix + name
		}
		return part
	})
}

// followsRollbackOf reports whether b was made automatically after a rollback of the application.
func followsRollbackOf(b *state.Backup, application string) bool {
	return b.AfterRestore != nil && slices.Contains(b.AfterRestore.Parts, selection.ApplicationPrefix+application)
}

// requestsOnlyRestoredParts reports whether the request selects only parts of b that were restored just before b was
// made. Only then may "latest" resolve to b. The data that was not restored may still have been damaged at that time,
// so it has to come from the backup that was the latest one before.
func (p *Finder) requestsOnlyRestoredParts(b *state.Backup) bool {
	asked := lists.Filter(p.requestedStoredNames(), func(part string) bool {
		return !slices.Contains(b.AfterRestore.Parts, part)
	})
	asked = lists.Map(asked, p.containingSourceID)
	isWanted := func(id string) bool {
		return (len(p.In.Only) == 0 || state.AnyPatternMatchesID(asked, id)) && !state.AnyPatternMatchesID(p.In.Exclude, id)
	}
	return !slices.ContainsFunc(asked, selection.IsApplicationSelector) && !selection.BackupHasMatchingPart(withoutRestoredParts(b), isWanted)
}

// withoutRestoredParts returns a copy of b without the sources and containers that were restored just before b was
// made, and without copies that were left behind on other nodes.
func withoutRestoredParts(b *state.Backup) *state.Backup {
	rest := *b
	rest.Data = lists.Filter(b.Data, func(d state.BackupData) bool {
		isRolledBack := len(d.OtherApplications) == 0 && followsRollbackOf(b, d.Application)
		isRestored := slices.Contains(b.AfterRestore.Parts, d.ID()) ||
			slices.Contains(b.AfterRestore.Parts, d.ID()+"@"+d.Node)
		return !isRolledBack && !d.IsLeftBehind && !isRestored
	})
	rest.Containers = lists.Filter(b.Containers, func(c state.BackupContainer) bool {
		return !followsRollbackOf(b, c.Application)
	})
	return &rest
}
