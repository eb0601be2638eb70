package state

import (
	"regexp"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/lists"
)

// The thresholds of HasCollapsed.
const (
	collapseFloor  = 5 // an earlier count below it is too small for a share to mean anything
	collapseFactor = 5
)

// CountDoubt begins each reason for which a backup is suspect by its numbers of services or nodes. Signed manifests
// have no other mark for that, so the words never change.
const CountDoubt = "it holds "

// releasedCountDoubt matches the reason of releases up to 682e5215, which also counted unused secrets and configs.
// Its group is the ID of the backup that they compared with.
var releasedCountDoubt = regexp.MustCompile(`^it holds \d+ services, secrets and configs, backup (\S+) held \d+$`)

// HasCollapsed reports whether a count has fallen to less than a fifth.
func HasCollapsed(was, is int) bool { return was >= collapseFloor && is*collapseFactor < was }

// LooksEmptied reports whether a swarm has lost more than half of its services since an earlier count, and nearly all
// of its objects. Secrets and configs never count by themselves: Docker removes only those that no service uses.
func (o Objects) LooksEmptied(earlier Objects) bool {
	was, is := earlier.Services+earlier.Secrets+earlier.Configs, o.Services+o.Secrets+o.Configs
	return o.Services*2 < earlier.Services && (is == 0 || HasCollapsed(was, is))
}

// MayBeSuspectForUnusedObjects reports whether ClearUnusedObjectDoubts could change the backup.
func (b *Backup) MayBeSuspectForUnusedObjects() bool {
	return slices.ContainsFunc(b.Suspect, releasedCountDoubt.MatchString)
}

// ClearUnusedObjectDoubts withdraws the doubts that an earlier release had only because unused secrets or configs were
// removed. The list has the backups of one repository, the newest first. No manifest is rewritten.
func ClearUnusedObjectDoubts(list []Backup) {
	for i := range slices.Backward(list) {
		b := &list[i]
		if !b.MayBeSuspectForUnusedObjects() {
			continue
		}
		b.Suspect = lists.Filter(b.Suspect, func(reason string) bool {
			match := releasedCountDoubt.FindStringSubmatch(reason)
			return match == nil || looksEmptiedSince(b, match[1], list[i+1:])
		})
	}
}

// looksEmptiedSince compares a backup with an earlier one. Retention may delete that one as soon as the backup counts
// again. The newest earlier backup that counts then takes its place, so that the doubt does not return.
func looksEmptiedSince(b *Backup, id string, earlier []Backup) bool {
	baseline := lists.Pointer(earlier, func(o *Backup) bool { return o.ID == id && o.SwarmID == b.SwarmID })
	if baseline == nil {
		baseline = lists.Pointer(earlier, func(o *Backup) bool {
			return o.SwarmID == b.SwarmID && o.Problem == nil && len(o.Suspect) == 0 && o.Kind != KindImported
		})
	}
	if baseline == nil {
		return b.Raft.Objects.Services == 0
	}
	return b.Raft.Objects.LooksEmptied(baseline.Raft.Objects)
}

// DoubtSpares reports whether the reasons for which a backup is suspect leave its copy of a source untouched. Counts say
// nothing about data, and a drill names the sources that have failed. Every other reason suggests another swarm, or one
// that went back in time, whose volumes may have diverged.
func (b *Backup) DoubtSpares(source string) bool {
	return !slices.ContainsFunc(b.Suspect, func(reason string) bool {
		if strings.HasPrefix(reason, drillDoubt) || strings.HasPrefix(reason, checkDoubt) {
			return !b.drillSpares(source)
		}
		return !strings.HasPrefix(reason, CountDoubt)
	})
}

// drillSpares reports whether the last drill has failed for something else than a source.
func (b *Backup) drillSpares(source string) bool {
	if b.Checked == nil || b.Checked.Drill == nil {
		return false
	}
	result := lists.Find(b.Checked.Drill.Data, func(d DrillData) bool { return d.Source == source })
	wasRead := result.Files > 0
	return result.Problem == "" && (wasRead || !b.StoredDamaged())
}
