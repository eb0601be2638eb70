package document

import "time"

// Request records the options with which a plan was made, so that apply can repeat the planning. The plan's Targets are
// also part of the request.
type Request struct {
	Backup     bool     `json:"backup,omitempty"`      // Backup reports that -backup was given.
	Create     bool     `json:"create,omitempty"`      // Create reports that -create was given.
	CutOver    bool     `json:"cut_over,omitempty"`    // CutOver reports that -cut-over was given.
	SkipBackup bool     `json:"skip_backup,omitempty"` // SkipBackup reports that -skip-backup was given.
	NoLock     bool     `json:"no_lock,omitempty"`     // NoLock reports that -lock=false was given.
	Restore    string   `json:"restore,omitempty"`     // Restore is the value of -restore.
	Onto       string   `json:"onto,omitempty"`        // Onto is the value of -onto.
	Only       []string `json:"only,omitempty"`        // Only are the values of -only.
	Exclude    []string `json:"exclude,omitempty"`     // Exclude are the values of -exclude.
	Files      []string `json:"files,omitempty"`       // Files are the values of -files.
	// ReplaceCredentials reports that -replace-credentials was given.
	ReplaceCredentials bool `json:"replace_credentials,omitempty"`
	// Reboot is the value of -reboot: all, required or cancel.
	Reboot RebootMode `json:"reboot,omitempty"`
	// EndedBoots maps each node that earlier runs of the same maintenance have rebooted to its boot ID from before.
	EndedBoots map[string]string `json:"ended_boots,omitempty"`
	// IsBackupUnopened reports that the swarm's restore was planned without opening its backup, as with -state.
	IsBackupUnopened bool `json:"is_backup_unopened,omitempty"`
	// Accepted lists the data whose loss had already been approved when the plan was made.
	Accepted []string `json:"accepted,omitempty"`
	// BackupsAsOf is set if the plan ignores backups that were stored after this time, to match an earlier, reviewed
	// plan.
	BackupsAsOf time.Time `json:"backups_as_of,omitzero"`
	// Generation is the number of configurations that had been applied to the swarm when the plan was made.
	Generation uint64 `json:"generation,omitempty"`
}
