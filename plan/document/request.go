package document

import "time"

// Request is what a plan was asked for, so that apply can plan the same again. The plan's Targets belong to it.
type Request struct {
	Backup     bool     `json:"backup,omitempty"`      // the flag -backup
	Create     bool     `json:"create,omitempty"`      // the flag -create
	CutOver    bool     `json:"cut_over,omitempty"`    // the flag -cut-over
	SkipBackup bool     `json:"skip_backup,omitempty"` // the flag -skip-backup
	NoLock     bool     `json:"no_lock,omitempty"`     // the flag -lock=false
	Restore    string   `json:"restore,omitempty"`     // the value of -restore
	Onto       string   `json:"onto,omitempty"`        // the value of -onto
	Only       []string `json:"only,omitempty"`        // the values of -only
	Exclude    []string `json:"exclude,omitempty"`     // the values of -exclude
	Files      []string `json:"files,omitempty"`       // the values of -files
	// IsBackupUnopened reports that the swarm's restore was planned without opening its backup, as with -state.
	IsBackupUnopened bool `json:"is_backup_unopened,omitempty"`
	// Accepted are the data that approvals had given up when the plan was made.
	Accepted []string `json:"accepted,omitempty"`
	// BackupsAsOf is set if the plan ignores the backups that were stored after an earlier, reviewed plan.
	BackupsAsOf time.Time `json:"backups_as_of,omitzero"`
	// Generation is the number of configurations that had been applied to the swarm.
	Generation uint64 `json:"generation,omitempty"`
}
