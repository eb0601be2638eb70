package main

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"

	"github.com/requeen/requeen/internal/application/database"
)

// withPointInTime declares a schedule only because the block needs one. No run applies this configuration.
const withPointInTime = `backup "state" {
  schedule {
    at = "03:10"
    on = "m1"
  }
  point_in_time { databases = ["database.data_postgres"] }`

// walFigures describe one run of backup wal, and what pgBackRest has archived for the same changes.
type walFigures struct {
	seconds, memory, bytes, peerBytes float64
}

// measureWAL stores the WAL of a statement that runs on each server. first is the run before, which stores one segment.
func (p *postgresRun) measureWAL(ctx context.Context, statement string) (first, f walFigures, _ error) {
	config := filepath.Join(p.dir, "wal")
	text, err := os.ReadFile(filepath.Join(p.config, "lab.rq.hcl"))
	if err := errors.Join(err, os.MkdirAll(config, 0o700)); err != nil {
		return first, f, err
	}
	text = []byte(strings.Replace(string(text), `backup "state" {`, withPointInTime, 1))
	onEachServer := func(statement string) error {
		return errors.Join(p.onHost(ctx, serviceSQL(statement)), p.onHost(ctx, peerSQL(statement)))
	}
	err = inOrder(
		func() error { return os.WriteFile(filepath.Join(config, "lab.rq.hcl"), text, 0o600) },
		func() error { return onEachServer("alter system set max_slot_wal_keep_size = '10GB'") },
		func() error { return onEachServer("select pg_reload_conf()") },
		func() error { return p.storeWAL(ctx, config, &first) },
		func() error { return onEachServer(statement) },
		func() error { return p.storeWAL(ctx, config, &f) },
		func() error {
			return p.onHost(ctx, serviceSQL("select pg_drop_replication_slot('"+database.WALSlotName+"')"))
		},
	)
	f.bytes, f.peerBytes = f.bytes-first.bytes, f.peerBytes-first.peerBytes
	return first, f, err
}

// storeWAL lets pgBackRest archive all WAL of its server, and then runs backup wal. It records the sizes of both archives.
func (p *postgresRun) storeWAL(ctx context.Context, config string, f *walFigures) (err error) {
	if err := errors.Join(p.onHost(ctx, peerSQL("select pg_switch_wal()")), p.awaitArchiver(ctx)); err != nil {
		return err
	}
	var memory int64
	f.seconds, err = p.seconds("WAL by requeen", func() error {
		_, err := p.requeen(ctx, config, withRestic(&memory), "backup", "wal", "state")
		return err
	})
	ours, ourErr := contentOf(filepath.Join(p.config, "repository", p.lab.Name()+".wal"))
	peers, peerErr := contentOf(p.lab.Disk("m1", "peer", "repository", "archive"))
	f.memory, f.bytes, f.peerBytes = float64(memory), float64(ours), float64(peers)
	return errors.Join(err, ourErr, peerErr)
}
