package state

import (
	"regexp"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/lists"
)

// These constants are the thresholds of HasCountFallenBelowFifth.
const (
	minCountForCollapse = 5 // an earlier count below this is too small for a ratio to be meaningful
	collapseFactor      = 5 // a count has collapsed if it fell by more than this factor
)

// ObjectCountSuspicionPrefix is the prefix of each reason in Backup.Suspect that is based on the number of services or
// nodes. Signed manifests mark such reasons in no other way, so this text must never change.
const ObjectCountSuspicionPrefix = "it holds "

// legacyCountSuspicionPattern matches the reason for which releases up to 682e5215 marked a backup as suspect, when
// they also counted unused secrets and configs. It captures the ID of the backup that they compared with.
var legacyCountSuspicionPattern = regexp.MustCompile(`^it holds \d+ services, secrets and configs, backup (\S+) held \d+$`)

// HasCountFallenBelowFifth reports whether a count of at least 5 has fallen to less than a fifth.
func HasCountFallenBelowFifth(was, is int) bool {
	return was >= minCountForCollapse && is*collapseFactor < was
}

// HasLostMostServicesAndObjects reports whether the swarm has lost more than half of its services since an earlier
// count, and nearly all of its services, secrets and configs together. Losing only secrets and configs never counts,
// because Docker removes only those that no service uses.
func (o Objects) HasLostMostServicesAndObjects(earlier Objects) bool {
	if o.Services*2 >= earlier.Services {
		return false
	}
	was := earlier.Services + earlier.Secrets + earlier.Configs
	is := o.Services + o.Secrets + o.Configs
	return is == 0 || HasCountFallenBelowFifth(was, is)
}

// MayBeSuspectForUnusedObjects reports whether an earlier release marked the backup as suspect by a count that included
// unused secrets and configs. ClearUnusedObjectSuspicions re-evaluates such a reason.
func (b *Backup) MayBeSuspectForUnusedObjects() bool {
	return slices.ContainsFunc(b.Suspect, legacyCountSuspicionPattern.MatchString)
}

// ClearUnusedObjectSuspicions removes from Backup.Suspect the reasons that an earlier release recorded only because unused
// secrets or configs were deleted. list must hold the backups of one repository, newest first. It is modified in place,
// but no stored manifest is rewritten.
func ClearUnusedObjectSuspicions(list []Backup) {
	for i := range slices.Backward(list) {
		b := &list[i]
		if !b.MayBeSuspectForUnusedObjects() {
			continue
		}
		b.Suspect = lists.Filter(b.Suspect, func(reason string) bool {
			match := legacyCountSuspicionPattern.FindStringSubmatch(reason)
			return match == nil || swarmLooksEmptiedSince(b, match[1], list[i+1:])
		})
	}
}

// swarmLooksEmptiedSince reports whether the swarm in backup b looks emptied compared with the earlier backup that has
// the given ID. Retention may delete that backup as soon as b is no longer suspect. The comparison then uses the newest
// earlier backup that is not suspect, so that b does not become suspect again.
func swarmLooksEmptiedSince(b *Backup, id string, earlier []Backup) bool {
	baseline := lists.FindPointer(earlier, func(o *Backup) bool { return o.ID == id && o.SwarmID == b.SwarmID })
	if baseline == nil {
		baseline = lists.FindPointer(earlier, func(o *Backup) bool {
			isTrusted := o.Problem == nil && len(o.Suspect) == 0
			return o.SwarmID == b.SwarmID && isTrusted && o.Kind != KindImported
		})
	}
	if baseline == nil {
		return b.Raft.Objects.Services == 0
	}
	return b.Raft.Objects.HasLostMostServicesAndObjects(baseline.Raft.Objects)
}

// IsSourceUnaffectedBySuspicion reports whether the backup's copy of a source is unaffected by all reasons for which
// the backup is suspect. Object counts say nothing about data, and a drill names the sources that failed. Any other
// reason suggests a different swarm, or one that went back in time, whose volumes may have diverged.
func (b *Backup) IsSourceUnaffectedBySuspicion(source string) bool {
	return !slices.ContainsFunc(b.Suspect, func(reason string) bool {
		if strings.HasPrefix(reason, drillSuspicionPrefix) || strings.HasPrefix(reason, checkSuspicionPrefix) {
			return !b.isUnaffectedByDrillFailure(source)
		}
		return !strings.HasPrefix(reason, ObjectCountSuspicionPrefix)
	})
}

// isUnaffectedByDrillFailure reports whether the failure of the backup's last drill is known not to concern the given
// source.
func (b *Backup) isUnaffectedByDrillFailure(source string) bool {
	if b.Checked == nil || b.Checked.Drill == nil {
		return false
	}
	result := lists.Find(b.Checked.Drill.Data, func(d DrillData) bool { return d.Source == source })
	wasRead := result.Files > 0
	return result.Problem == "" && (wasRead || !b.StoredDamaged())
}
