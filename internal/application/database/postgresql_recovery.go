package database

import (
	"encoding/hex"
	"fmt"
	"strconv"
	"strings"
	"time"
)

// RecoveryFileName is the name of the file in pg_wal that holds a Recovery. It is written after the stored WAL, because
// its content depends on that WAL.
const RecoveryFileName = "requeen_recovery"

// Recovery says how the stored WAL in pg_wal is replayed. The replay fails if it ends earlier.
type Recovery struct {
	Timeline int    // Timeline is the one that the replay follows.
	Stop     uint64 // Stop is the position of the first record that is not replayed, or 0.
	End      uint64 // End is the position that a replay without a Stop has to reach.
	Settings WALSettings
	// Tablespaces are the directories of the tablespaces that the WAL creates. The server's user has to own them.
	Tablespaces []string
	// UnfinishedDrops may have begun before Stop, and have not committed by then. The replay fails if one of them has
	// left a database unusable.
	UnfinishedDrops []Drop
	// UndoneCommit is the end of the COMMIT PREPARED record at exactly the target, or nil. It ends with the ID of the
	// transaction, and perhaps with its name. The replay rolls that transaction back.
	UndoneCommit []byte
}

// Drop is a transaction that may drop a database.
type Drop struct {
	XID      uint32
	Database uint32 // Database is that database's OID, or 0 if it is not known.
	// SafeTarget is a time up to which a replay ends before the transaction's first record, or zero if none is known.
	SafeTarget time.Time
}

// WALSettings holds the settings whose changes a server writes to its WAL.
type WALSettings struct {
	// HaveChanged reports that the WAL has such a change. Otherwise the base backup's settings apply.
	HaveChanged bool
	// HighestLimits holds the highest value of each of the limitNames.
	HighestLimits [len(limitNames)]uint32
	// These are the last values of wal_level, wal_log_hints and track_commit_timestamp.
	IsLogical, LogsHints, TracksCommitTimes bool
}

// limitNames lists the limits in the order of their WAL record.
var limitNames = [...]string{
	"max_connections", "max_worker_processes", "max_wal_senders", "max_prepared_transactions", "max_locks_per_transaction",
}

// File returns the content of the file RecoveryFileName, which the function recorded of the script reads.
func (r Recovery) File() []byte {
	file := fmt.Appendf(nil, "timeline %d\n", r.Timeline)
	if r.Stop != 0 {
		file = fmt.Appendf(file, "stop %X/%X\n", r.Stop>>32, uint32(r.Stop))
	} else {
		file = fmt.Appendf(file, "end %d\n", r.End)
	}
	for _, drop := range r.UnfinishedDrops {
		file = fmt.Appendf(file, "drop %d %d", drop.XID, drop.Database)
		if !drop.SafeTarget.IsZero() {
			file = fmt.Appendf(file, " %s", drop.SafeTarget.UTC().Format(time.RFC3339))
		}
		file = append(file, '\n')
	}
	if len(r.UndoneCommit) > 0 {
		file = fmt.Appendf(file, "undone %x\n", r.UndoneCommit)
	}
	if s := r.Settings; s.HaveChanged {
		for i, name := range limitNames {
			file = fmt.Appendf(file, "%s %d\n", name, s.HighestLimits[i])
		}
		level := "replica"
		if s.IsLogical {
			level = "logical"
		}
		file = fmt.Appendf(file, "wal_level %s\nwal_log_hints %t\ntrack_commit_timestamp %t\n", level, s.LogsHints, s.TracksCommitTimes)
	}
	return file
}

// ReplayResult is the output of a TimelineStart.Command that has replayed stored WAL.
type ReplayResult struct {
	Timeline int
	// InvalidDatabases names the databases that an interrupted DROP DATABASE had left unusable on the original server too.
	// With a target, they are those that were unusable in the base backup already.
	InvalidDatabases []string
	// HasUnloggedTables reports that the replay has left some tables empty, because the WAL lacks their rows.
	HasUnloggedTables bool
	// PreparedTransactions were prepared at the end of the replay.
	PreparedTransactions []PreparedTransaction
}

// PreparedTransaction is a transaction between the two phases of its commit.
type PreparedTransaction struct {
	// Name and Database are empty if the server could not be asked.
	Name, Database string
	// IsRolledBack reports that it is the transaction of Recovery.UndoneCommit. Any other is still pending.
	IsRolledBack bool
}

// parsePreparedTransaction parses the words "pending" or "undone", the name and the database, both in hexadecimal.
func parsePreparedTransaction(text string) PreparedTransaction {
	outcome, text, _ := strings.Cut(text, " ")
	name, database, _ := strings.Cut(text, " ")
	decode := func(digits string) string {
		decoded, _ := hex.DecodeString(digits)
		return string(decoded)
	}
	return PreparedTransaction{Name: decode(name), Database: decode(database), IsRolledBack: outcome == "undone"}
}

// ParseReplayResult parses that output. isReplayed is false if the command has not started a timeline.
func ParseReplayResult(output string) (result ReplayResult, isReplayed bool) {
	for line := range strings.Lines(output) {
		line = strings.TrimSuffix(line, "\n")
		if name, isInvalid := strings.CutPrefix(line, "invalid "); isInvalid {
			result.InvalidDatabases = append(result.InvalidDatabases, name)
		} else if prepared, isPrepared := strings.CutPrefix(line, "prepared "); isPrepared {
			result.PreparedTransactions = append(result.PreparedTransactions, parsePreparedTransaction(prepared))
		} else if line == "unlogged" {
			result.HasUnloggedTables = true
		} else {
			result.Timeline, _ = strconv.Atoi(line)
		}
	}
	return result, result.Timeline > 0
}
