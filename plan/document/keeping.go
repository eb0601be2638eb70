package document

import (
	"strings"
	"time"

	"github.com/requeen/requeen/internal/rules/retention"
)

// Prune is what a prune step removes, and what of the same block stays.
type Prune struct {
	// Rules are the block's keep as it was planned by: the step judges by them again
	// before it removes anything.
	Rules KeepRules `json:"rules"`
	// Remove are the backups that go, oldest first; a run removes no other.
	Remove []Judged `json:"remove"`
	// Keep are the backups that stay, newest first, without those that are another
	// block's, another swarm's or a recovery's.
	Keep []Judged `json:"keep"`
}

// KeepRules are how many backups stay, as the keep block has it.
type KeepRules = retention.KeepRules

// Judged is a backup with the reason why it goes or stays.
type Judged struct {
	ID      string    `json:"id"`       // the backup's ID
	TakenAt time.Time `json:"taken_at"` // when its engine had stopped
	Reason  string    `json:"reason"`
}

// Why is the reason for a reader who knows whether the backup goes or stays.
func (j Judged) Why() string {
	return strings.TrimPrefix(strings.TrimPrefix(j.Reason, retention.Removed), retention.Kept)
}

// RetainedByStorage begins the reason of a backup that stays only since its storage lets nobody delete it.
const RetainedByStorage = "the retention policy of its storage keeps it"

// Short is the reason in a few words, the same for backups that go or stay for the same; "" for one that goes
// since no rule covers it.
func (j Judged) Short() string {
	if strings.HasPrefix(j.Reason, RetainedByStorage) {
		return RetainedByStorage
	}
	return retention.ShortenReason(j.Reason)
}

// Copying is what a copy step copies.
type Copying struct {
	From string `json:"from"` // the repository that holds it
	// ID is the backup's; empty where it is the one that the plan makes.
	ID string `json:"id,omitempty"`
}

// Schedule is what a schedule step puts on its node, or an unschedule step takes away.
// It names the values that go along and holds none.
type Schedule struct {
	Backup       string `json:"backup"`                  // the backup block's label
	At           string `json:"at,omitempty"`            // HH:MM, on every day or on those before it: Mon,Thu 03:10
	TimeZone     string `json:"time_zone,omitempty"`     // of At; empty for the host's
	EverySeconds int64  `json:"every_seconds,omitempty"` // from one run to the next
	// WALEverySeconds is the interval of the timer that stores the WAL. It is absent without a point_in_time block.
	WALEverySeconds int64 `json:"wal_every_seconds,omitempty"`
	// FreshSeconds is how old a backup may be for a run to make no other.
	FreshSeconds int64 `json:"fresh_seconds,omitempty"`
	// Environment are the names of the environment variables whose values go along,
	// where they are at hand.
	Environment []string `json:"environment,omitempty"`
	// Exported are those of them that the run gives to what it calls, as credentials of
	// a repository.
	Exported []string `json:"exported,omitempty"`
	// Files are the configuration's files, by their names in its directory.
	Files    []string `json:"files,omitempty"`
	SignKey  bool     `json:"sign_key,omitempty"` // the sign_key of its repositories goes along
	Textfile string   `json:"textfile,omitempty"` // where runs leave their metrics
	// Credentials says where the storage credentials come from. Those that it does not name are new on the host, and
	// come from the shell that applies the plan.
	Credentials *Credentials `json:"credentials,omitempty"`
	// Access is the login of an authorize or revoke step.
	Access *Access `json:"access,omitempty"`
	// Declared is the digest of all that, of the configuration, and of the version.
	Declared string `json:"declared,omitempty"`
	// Helpers are the systems of other nodes whose programs go along, such as linux/arm64.
	Helpers []string `json:"helpers,omitempty"`
}
