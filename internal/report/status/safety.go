package status

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/schema"
)

// DeletionSafetyKey returns the key under which state.HostSchedule.Safety stores a repository's deletion-protection result. The
// key is a hash of the URL, because a result is valid for only one URL.
func DeletionSafetyKey(url string) string { return fmt.Sprintf("%.8x", sha256.Sum256([]byte(url))) }

// DeletionSafetyFromURLScheme returns the deletion protection that follows from a repository's URL scheme alone. The
// result is nil for S3, which has to be probed.
func DeletionSafetyFromURLScheme(url string) *state.Safety {
	switch scheme, _, _ := strings.Cut(url, ":"); scheme {
	case "s3":
		return nil
	case "file", "sftp":
		return &state.Safety{Result: state.SafetyDeletable, Reason: "requeen can't see snapshots"}
	}
	return unknownDeletionSafety("requeen probes only S3")
}

func unknownDeletionSafety(reason string) *state.Safety {
	return &state.Safety{Result: state.SafetyUnknown, Reason: reason}
}

// IsLessSafeFromDeletion reports whether a protects backups from deletion less well than b.
func IsLessSafeFromDeletion(a, b state.Safety) bool {
	rank := func(s state.Safety) int {
		return map[string]int{state.SafetyDeletable: -1, state.SafetySafe: cmp.Or(s.Days, math.MaxInt32)}[s.Result]
	}
	return rank(a) < rank(b)
}

// DescribeDeletionSafety describes how well backups are protected from deletion, such as "safe for 30 days".
func DescribeDeletionSafety(s state.Safety) string {
	text := "not known"
	switch {
	case s.Result == state.SafetyDeletable:
		text = "can be deleted from the server"
	case s.Result == state.SafetySafe && s.Days > 0:
		text = "safe for " + words.Count(s.Days, "day", "days")
	case s.Result == state.SafetySafe:
		text = "safe, but old versions never expire"
	}
	if s.Reason != "" {
		text += " (" + s.Reason + ")"
	}
	return text
}

// DeletionSafetyRemedy is the advice for a repository whose protection from deletion could be improved.
const DeletionSafetyRemedy = "See: requeen explain protect-bucket"

// DeletionSafetyLine returns a line that states whether a repository's backups would survive a break-in, with advice if needed.
// proviso is a condition to include in the line, or "" if the probe used the server's own key.
func DeletionSafetyLine(repository string, s state.Safety, proviso string) string {
	var line string
	switch s.Result {
	case state.SafetyDeletable:
		line = fmt.Sprintf("After a break-in, the backups in repository %q %s%s", repository, DescribeDeletionSafety(s), proviso)
	case state.SafetySafe: // the probe does not try to change the bucket's settings
		line = fmt.Sprintf("After a break-in, the backups in repository %q are %s%s. "+
			"A key that may change the bucket's settings can remove this protection",
			repository, DescribeDeletionSafety(s), proviso)
	default:
		line = fmt.Sprintf("Whether the backups in repository %q would survive a break-in is %s%s",
			repository, DescribeDeletionSafety(s), proviso)
	}
	if s.Days == 0 {
		line += ". " + DeletionSafetyRemedy
	}
	return line
}

// weakestDeletionSafety returns the weakest deletion protection that any schedule has measured for the named
// repository, or nil if the repository is not declared. This machine's key is not probed, because the schedules' keys
// may have other rights.
func (j *judge) weakestDeletionSafety(name string) (worst *state.Safety) {
	declared := j.in.Config.Repository(name)
	if declared == nil || declared.IsReadOnly {
		return nil
	}
	for _, b := range j.in.Config.Backups {
		if b.Schedule != nil && slices.Contains(b.Places(), name) {
			if s := j.lastProbedDeletionSafety(b, declared.URL); worst == nil || IsLessSafeFromDeletion(*s, *worst) {
				worst = s
			}
		}
	}
	return cmp.Or(DeletionSafetyFromURLScheme(declared.URL), worst, unknownDeletionSafety("no schedule uses this repository"))
}

// lastProbedDeletionSafety returns the deletion protection that a schedule last measured and stored on its host. The result is
// "unknown" if there is no measurement, or if the next one is two days late.
func (j *judge) lastProbedDeletionSafety(b schema.Backup, url string) *state.Safety {
	h := j.in.State.Host(b.Schedule.On)
	if h == nil || h.Looked != state.Present {
		return unknownDeletionSafety("the schedule's host could not be checked")
	}
	var s state.Safety
	found := false
	installed := h.Schedule(j.in.Config.Cluster.Name, b.Name)
	if installed != nil {
		s, found = installed.Safety[DeletionSafetyKey(url)]
	}
	if !found || installed.Damage != "" {
		return unknownDeletionSafety("the schedule has not tested its key yet")
	}
	if age := j.in.Now.Sub(s.CheckedAt.Add(-h.ClockSkew)); age < -time.Hour || age > b.Schedule.Period()+48*time.Hour {
		return unknownDeletionSafety("the schedule last tested its key on " + s.CheckedAt.Format(time.DateOnly))
	}
	return &s
}
