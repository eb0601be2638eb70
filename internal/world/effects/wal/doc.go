// Package wal stores the write-ahead log of running PostgreSQL servers in repositories, and reads it for a replay.
//
// A permanent replication slot makes a server keep its WAL. Each run finishes the current segment, stores the new
// segments as a batch, and only then advances the slot. A run needs neither a manager nor a lock.
package wal
