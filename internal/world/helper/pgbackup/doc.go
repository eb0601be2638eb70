// Package pgbackup makes a base backup of a running PostgreSQL primary with the low-level backup API. It runs on the
// server's host, and copies no table itself. Its caller takes these steps:
//
//  1. Start reserves the WAL with a temporary replication slot if one is free, and starts a non-exclusive backup.
//  2. The caller reads the data directory, except for the files that match Backup.ExcludePatterns. Files may
//     change, shrink or vanish meanwhile.
//  3. Stop ends the backup, and returns the files that make the copy consistent.
//  4. The caller reads the WAL files that Stop has listed from the server's own WAL directory.
//  5. VerifyWAL checks that the WAL was complete until now, and Close releases the slot.
//
// The slot and the backup belong to one session, so the server discards both if this process dies.
package pgbackup
