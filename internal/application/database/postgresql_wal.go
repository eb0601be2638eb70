package database

import (
	_ "embed" // the script
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/base/words"
)

// WALSlotName is the name of the replication slot that keeps a server's WAL until requeen has stored it.
const WALSlotName = "requeen_wal"

// WALSlotEntry is that slot's directory, relative to the data directory.
const WALSlotEntry = "pg_replslot/" + WALSlotName

// OldestVersionWithSlotLimit is the first version of PostgreSQL that has max_slot_wal_keep_size.
const OldestVersionWithSlotLimit = 13

//go:embed postgresql_wal.sh
var walScript string

var walFunctions = Kind{Name: PostgreSQL, ShellFunctions: postgreSQLScript + walScript}

// WALClient talks to one running PostgreSQL server about its WAL. All positions are in bytes.
type WALClient struct {
	Directory string // Directory is the server's data directory in its container.
	// Run runs a command in that container, as the server's user.
	Run func(command []string, stdout io.Writer) error
}

// WALStatus holds a server's settings and the state of requeen's slot. A server before version 13 reports only its
// version, and a login that is no superuser's only that too.
type WALStatus struct {
	Version     int    `json:"version"`
	IsSuperuser bool   `json:"is_superuser"`
	IsStandby   bool   `json:"is_standby"`
	WALLevel    string `json:"wal_level"`
	Tablespaces int    `json:"tablespaces"`
	// KeepLimitBytes is max_slot_wal_keep_size, which is negative if there is no limit.
	KeepLimitBytes int64  `json:"keep_limit_bytes"`
	HasFreeSlot    bool   `json:"has_free_slot"` // HasFreeSlot counts requeen's own slot as free.
	SegmentBytes   uint64 `json:"segment_bytes"`
	SystemID       string `json:"system_id"` // SystemID holds the first bytes of pg_control, in hexadecimal.
	StartedAt      int64  `json:"started_at"`
	Timeline       int    `json:"timeline"`
	History        string `json:"history"` // History is the content of the timeline's history file.
	// KeptFrom is the position from which the slot keeps the WAL, or 0 if the slot is missing or invalid.
	KeptFrom uint64 `json:"kept_from"`
	// HasSlot is also set for a slot that the server has given up.
	HasSlot bool `json:"has_slot"`
	// OtherSlots names the server's other replication slots, except for temporary ones.
	OtherSlots []string `json:"other_slots"`
	// Libraries is shared_preload_libraries, which a replay of the server's WAL may need.
	Libraries         string `json:"libraries"`
	HasUnloggedTables bool   `json:"has_unlogged_tables"`
}

const (
	ownSlot      = "pg_replication_slots where slot_name = '" + WALSlotName + "'"
	walStatusSQL = `select current_setting('is_superuser') as is_superuser \gset
\if :is_superuser
select row_to_json(s) from (select
	current_setting('server_version_num')::int / 10000 as version, true as is_superuser, pg_is_in_recovery() as is_standby,
	current_setting('wal_level') as wal_level,
	(select count(*) from pg_tablespace where spcname not in ('pg_default', 'pg_global')) as tablespaces,
	(select setting::bigint * 1048576 from pg_settings where name = 'max_slot_wal_keep_size') as keep_limit_bytes,
	(select count(*) from pg_replication_slots where slot_name <> '` + WALSlotName + `')
		< current_setting('max_replication_slots')::int as has_free_slot,
	exists (select from ` + ownSlot + `) as has_slot,
	(select array_agg(slot_name order by slot_name) from pg_replication_slots
		where slot_name <> '` + WALSlotName + `' and not temporary) as other_slots,
	current_setting('shared_preload_libraries') as libraries,
	exists (select from pg_database d, pg_ls_dir('base/' || d.oid, true, false) file where file ~ '_init$') as has_unlogged_tables,
	pg_size_bytes(current_setting('wal_segment_size')) as segment_bytes,
	encode(pg_read_binary_file('global/pg_control', 0, 8), 'hex') as system_id,
	floor(extract(epoch from pg_postmaster_start_time()))::bigint as started_at,
	('x' || timeline)::bit(32)::int as timeline,
	encode(pg_read_binary_file('pg_wal/' || timeline || '.history', 0, 1048576, true), 'hex') as history,
	(select restart_lsn - '0/0' from ` + ownSlot + ` and wal_status <> 'lost') as kept_from
	from (select case when not pg_is_in_recovery() then left(pg_walfile_name(pg_current_wal_insert_lsn()), 8) end) t (timeline)) s;
\else
select json_build_object('version', current_setting('server_version_num')::int / 10000);
\endif
`
)

// query runs statements, and decodes the lines of JSON that they print into one Result.
func query[Result any](c WALClient, statements ...string) (result Result, _ error) {
	var output strings.Builder
	if err := c.Run(walFunctions.scriptCommand("wal_query", append([]string{c.Directory}, statements...)...), &output); err != nil {
		return result, err
	}
	if !strings.Contains(output.String(), "{") {
		return result, errors.New("psql has not answered")
	}
	for line := range strings.Lines(output.String()) {
		if !strings.HasPrefix(line, "{") {
			continue
		}
		if err := json.Unmarshal([]byte(line), &result); err != nil {
			return result, fmt.Errorf("the answer of psql can't be read: %w", err)
		}
	}
	return result, nil
}

// Status reads the server's settings. It changes nothing.
func (c WALClient) Status() (WALStatus, error) {
	status, err := query[WALStatus](c, walStatusSQL)
	history, decodeErr := hex.DecodeString(status.History)
	status.History = string(history)
	return status, errors.Join(err, decodeErr)
}

// Mark returns the mark that backups record for the server's data directory.
func (s WALStatus) Mark() string {
	identifier, _ := hex.DecodeString(s.SystemID)
	return instanceMark(identifier)
}

// Obstacle returns why requeen must not keep a replication slot on the server, as a clause, and the remedy. Both are ""
// if there is no obstacle.
func (s WALStatus) Obstacle() (cause, remedy string) {
	const otherwise = "Or remove it from the point_in_time block."
	switch {
	case s.Version < OldestVersionWithSlotLimit:
		return fmt.Sprintf("it has version %d, in which a replication slot can fill the disk", s.Version),
			"Upgrade it to PostgreSQL 13 or later. " + otherwise
	case !s.IsSuperuser:
		return "its container has no superuser's login",
			"Set POSTGRES_USER and POSTGRES_PASSWORD in its container to those of a superuser. " + otherwise
	case s.IsStandby:
		return "it is a standby", "Name its primary in the point_in_time block."
	case s.WALLevel == "minimal":
		return "its wal_level is minimal, so its WAL lacks data", "Set wal_level = replica, and restart it."
	case s.Tablespaces > 0:
		return "it has tablespaces, which a replay can't restore", "Move their tables to the default tablespace. " + otherwise
	case s.SegmentBytes > largestSegmentBytes:
		return "its WAL segments have 1 GiB, which is more than PostgreSQL can read as one value",
			"Shut it down cleanly, and give it smaller segments with pg_resetwal --wal-segsize. " + otherwise
	case s.KeepLimitBytes < 0:
		return "its max_slot_wal_keep_size is not set, so a replication slot could fill its disk",
			"Choose a size that fits into the free space of its disk." + OtherSlotsNotice(s.OtherSlots) +
				" The setting needs no restart. In psql, as a superuser: ALTER SYSTEM SET max_slot_wal_keep_size = '10GB'; SELECT pg_reload_conf();"
	case s.KeepLimitBytes < minimumKeptSegments*int64(s.SegmentBytes):
		return "its max_slot_wal_keep_size is too small to keep the WAL of one interval",
			fmt.Sprintf("Set max_slot_wal_keep_size to at least %dMB.", minimumKeptSegments*s.SegmentBytes>>20)
	case !s.HasFreeSlot:
		return "it has no free replication slot", "Raise max_replication_slots, and restart it."
	}
	return "", ""
}

// OtherSlotsNotice returns what max_slot_wal_keep_size means for a server's other replication slots, as sentences with a
// leading space. It returns "" if there are none.
func OtherSlotsNotice(slots []string) string {
	if len(slots) == 0 {
		return ""
	}
	return fmt.Sprintf(" The limit also applies to its %s %s. A standby or subscriber that falls further behind loses its "+
		"slot, and needs a new copy.", words.Plural(len(slots), "slot", "slots"), words.List(slots))
}

// SlotDroppedNotice names the likely cause if a running server loses requeen's replication slot.
const SlotDroppedNotice = "Its replication slot was dropped while the server kept running. Patroni does that unless " +
	"its ignore_slots names " + WALSlotName + "."

// largestSegmentBytes is the largest segment whose digest Reserve can ask for.
const largestSegmentBytes = 512 << 20

// minimumKeptSegments covers the last stored segment, the current one, and a switch by a backup in between.
const minimumKeptSegments = 4

// WALProgress describes what a server has written.
type WALProgress struct {
	Now int64 `json:"now"` // Now is the server's time, in seconds since 1970.
	// Snapshot stays the same until a transaction that has written anything ends. It is not older than Now.
	Snapshot string `json:"snapshot"`
	Position uint64 `json:"position"` // Position is where the server writes next.
	KeptFrom uint64 `json:"kept_from"`
	// Segments names the files in pg_wal that are segments, or are reserved for future ones.
	Segments []string `json:"segments"`
	// SHA256BySegment has the digests of those of the requested segments that the server still has.
	SHA256BySegment map[string]string `json:"digests"`
}

// Time returns Now as a time.
func (p WALProgress) Time() time.Time { return time.Unix(p.Now, 0).UTC() }

// Reserve creates the replication slot unless the server has a valid one, and then reports the server's progress with
// the digests of some segments.
func (c WALClient) Reserve(segments []string) (WALProgress, error) {
	return query[WALProgress](c,
		"select pg_drop_replication_slot(slot_name) from "+ownSlot+" and (wal_status = 'lost' or restart_lsn is null)",
		"select pg_create_physical_replication_slot('"+WALSlotName+"', true) where not exists (select from "+ownSlot+")",
		`select jsonb_build_object('now', floor(extract(epoch from now()))::bigint, 'snapshot', txid_current_snapshot()::text,
			'position', pg_current_wal_insert_lsn() - '0/0', 'kept_from', (select restart_lsn - '0/0' from `+ownSlot+`),
			'segments', (select jsonb_agg(name) from pg_ls_waldir() where name ~ '^[0-9A-F]{24}$'),
			'digests', (select jsonb_object_agg(name, encode(sha256(pg_read_binary_file('pg_wal/' || name, 0, size, true)), 'hex'))
				from pg_ls_waldir() where name = any ('{`+strings.Join(segments, ",")+`}')))`)
}

// Switch finishes the current segment. The result's Position lies in that segment or at its end. All commits before
// the result's Now lie before that position, and so does an empty transaction that commits after Now. A replay can only
// stop at a commit.
func (c WALClient) Switch() (WALProgress, error) {
	return query[WALProgress](c,
		"select jsonb_build_object('now', floor(extract(epoch from now()))::bigint, 'transaction', txid_current())",
		"select jsonb_build_object('snapshot', txid_current_snapshot()::text)",
		"select jsonb_build_object('position', pg_switch_wal() - '0/0')")
}

// Read writes finished segments to out. The output is valid only if the error is nil.
func (c WALClient) Read(segments []string, out io.Writer) error {
	return c.Run(walFunctions.scriptCommand("wal_files", append([]string{c.Directory}, segments...)...), out)
}

// Release lets the server remove its WAL before a position.
func (c WALClient) Release(position uint64) error {
	_, err := query[struct{}](c, fmt.Sprintf("select pg_replication_slot_advance(slot_name, greatest(restart_lsn, '%X/%X')) from %s"+
		" and restart_lsn is not null and not active", position>>32, uint32(position), ownSlot), "select '{}'")
	return err
}

// DropSlot drops the replication slot if it exists.
func (c WALClient) DropSlot() error {
	_, err := query[struct{}](c, "select pg_drop_replication_slot(slot_name) from "+ownSlot, "select '{}'")
	return err
}

// WALSegmentName returns the file name of the segment that contains a position.
func WALSegmentName(timeline int, position, segmentBytes uint64) string {
	return fmt.Sprintf("%08X%08X%08X", timeline, position>>32, position%(1<<32)/segmentBytes)
}

// WALHistoryName returns the name of a timeline's history file.
func WALHistoryName(timeline int) string { return fmt.Sprintf("%08X.history", timeline) }

var segmentNamePattern = regexp.MustCompile(`^([0-9A-F]{8})([0-9A-F]{8})([0-9A-F]{8})$`)

// ParseWALSegmentName returns the timeline and the start of a segment. isSegment is false for any other file.
func ParseWALSegmentName(name string, segmentBytes uint64) (timeline int, start uint64, isSegment bool) {
	const smallestSegment = 1 << 20
	parts := segmentNamePattern.FindStringSubmatch(name)
	if parts == nil || segmentBytes < smallestSegment {
		return 0, 0, false
	}
	number := func(digits string) uint64 {
		n, _ := strconv.ParseUint(digits, 16, 32)
		return n
	}
	return int(number(parts[1])), number(parts[2])<<32 + number(parts[3])*segmentBytes, true
}
