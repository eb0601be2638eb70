package state

import "time"

// These constants are the values of Safety.Result.
const (
	SafetySafe      = "safe"      // the storage keeps backups that the credentials delete
	SafetyDeletable = "deletable" // the credentials can destroy backups permanently
	SafetyUnknown   = "unknown"   // the storage's protection could not be determined
)

// Safety records whether the backups in a repository would survive an attempt to delete them with one set of
// credentials.
type Safety struct {
	Result string `json:"result"` // "safe", "deletable" or "unknown"
	// Days is how many days a safe repository keeps a deleted file. It is absent if no rule expires old versions.
	Days   int    `json:"days,omitempty"`
	Reason string `json:"reason,omitempty"` // why the result is not "safe"
	// CheckedAt is when the storage was probed. It is absent if the storage was not probed.
	CheckedAt time.Time `json:"checked_at,omitzero"`
	// IsTransient reports that the probe failed or got no clear answer, so this result does not count as a change from
	// the previous one.
	IsTransient bool `json:"-"`
	// CanDeleteVersions reports that the bucket keeps old versions, and that the credentials may delete them.
	CanDeleteVersions bool `json:"-"`
}

// RiskToVersions returns a clause on why the credentials may undo a bucket's protection, or "" if they can't, or the
// bucket has none.
func (s Safety) RiskToVersions() string {
	switch {
	case s.CanDeleteVersions:
		return "can permanently delete its backups, including their old versions"
	case s.IsTransient:
		return "may be able to delete the old versions of its backups (" + s.Reason + ")"
	}
	return ""
}
