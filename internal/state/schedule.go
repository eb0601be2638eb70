package state

import (
	"fmt"
	"time"

	"github.com/requeen/requeen/internal/base/lists"
)

// HostSchedule is what requeen has put on a host so that a timer makes a backup there.
type HostSchedule struct {
	Cluster string `json:"cluster"` // the cluster block's label
	Backup  string `json:"backup"`  // the backup block's label
	// Declared is the digest of what it was put there for; empty where that can't be read.
	Declared string `json:"declared,omitempty"`
	Version  string `json:"version,omitempty"` // the version of the requeen that was put there
	// StoresIn is the URL of the repository in which its runs make backups; empty where that can't be read.
	StoresIn string `json:"stores_in,omitempty"`
	// Protection is that of the configuration that its runs use; absent where that can't be read.
	Protection *Protection `json:"protection,omitempty"`
	// Damage is what of it is not as it was put there; empty where all is.
	Damage string `json:"damage,omitempty"`
	// Timer is systemd's word for the timer: "active" where it is enabled and runs.
	Timer string `json:"timer,omitempty"`
	// SkippedDay is the next date on which the timer would not run, because it was made for another time zone than the
	// host has now. It is absent if there is no such date within a year, or if the host's zone can't be read.
	SkippedDay string `json:"skipped_day,omitempty"`
	// Rehearsal is why it does not count as rehearsed: "pending", "failed", "elsewhere" or "partial".
	// It is empty once the rehearsal has passed.
	Rehearsal string `json:"rehearsal,omitempty"`
	// TextfileProblem is why its last run could not write the metrics.
	TextfileProblem string `json:"textfile_problem,omitempty"`
	// Untried are the nodes that were down during a rehearsal that has passed.
	Untried []string `json:"-"`
	// Running tells that a run is under way.
	Running bool `json:"running,omitempty"`
	// Stale are the names of the values that are at hand here and are not those that
	// were put there, sorted.
	Stale []string `json:"stale,omitempty"`
	// Credentials are the sorted names of the storage credentials that are installed with it.
	Credentials []string `json:"credentials,omitempty"`
	// OtherCredentials are those of them that have another value on the observing machine. That is no drift.
	OtherCredentials []string `json:"other_credentials,omitempty"`
	// Seen are the directories in which its runs found or made a file:// repository.
	Seen []string `json:"seen,omitempty"`
	// Helpers are the other systems whose programs it has, such as linux/arm64.
	Helpers []string `json:"helpers,omitempty"`
	// Last is the newest run; absent where there was none.
	Last *ScheduledRun `json:"last,omitempty"`
	// Safety is what its own credentials can destroy, by a digest of each bucket's URL.
	Safety map[string]Safety `json:"safety,omitempty"`
	// Prints tell the values apart, by name: a random salt and the value's HMAC under it.
	// They are compared where the look was made, and are in no file.
	Prints map[string]string `json:"-"`
}

// The values of HostSchedule.Rehearsal.
const (
	RehearsalPending   = "pending"   // it is under way, or was interrupted
	RehearsalFailed    = "failed"    // runs are tried all the same
	RehearsalElsewhere = "elsewhere" // the host sees another repository, and runs store nothing
	RehearsalPartial   = "partial"   // a node that it had to leave out is back
)

// Unrehearsed returns why the schedule has not passed its rehearsal, or "" if it has.
func (s *HostSchedule) Unrehearsed() string {
	switch s.Rehearsal {
	case "":
		return ""
	case RehearsalPending:
		return "its preflight check has not finished"
	case RehearsalPartial:
		return "a node that was down during its preflight check is back"
	case RehearsalElsewhere:
		return "its preflight check found a different repository on that host"
	}
	return "its preflight check failed"
}

// Schedule is the host's schedule of a cluster's backup block, nil where it has none.
func (h *Host) Schedule(cluster, backup string) *HostSchedule {
	return lists.FindPointer(h.Schedules, func(s *HostSchedule) bool { return s.Cluster == cluster && s.Backup == backup })
}

// Sound reports whether the schedule is as it was put there, and its timer runs.
func (s *HostSchedule) Sound() bool { return s.Damage == "" && s.Timer == "active" }

// ScheduledRun is one run of a schedule, as it told of itself on its host.
type ScheduledRun struct {
	EndedAt time.Time `json:"ended_at"` // when it ended, by the host's clock
	OK      bool      `json:"ok"`       // whether it made its backup, or found a fresh one
	// Took is how long it took, in nanoseconds.
	Took time.Duration `json:"took_ns,omitempty"`
	// BackupID is the backup that a successful run made, or found fresh.
	BackupID string `json:"backup_id,omitempty"`
	// BackupAt is when that backup was taken.
	BackupAt time.Time `json:"backup_at,omitzero"`
}

// RemoveSchedule returns the command that removes a backup block's schedule from the host on which it is typed.
func RemoveSchedule(cluster, backup string) string {
	return fmt.Sprintf("systemctl disable --now requeen-schedule-%[1]s.timer && rm -r /etc/systemd/system/requeen-schedule-%[1]s.* /var/lib/requeen/schedules/%[1]s", cluster+":"+backup)
}

// StrayScheduleRemedy returns what to do about the schedule that made a backup on a host without a node block.
func StrayScheduleRemedy(b *Backup) string {
	return fmt.Sprintf("If %[1]s is gone or was only renamed, this warning clears by itself. If another node has taken its place, write replaces = [%[1]q] in that node's block. If %[1]s is still running, run this on it as root: %[2]s",
		b.ScheduledOn, RemoveSchedule(b.Cluster, b.Backup))
}
