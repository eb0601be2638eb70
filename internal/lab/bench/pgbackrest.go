package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
)

// pgBackRest needs an archive_command, so it gets a copy of the database with a server of its own. That runs in a
// chroot of the service's image, where requeen does not find it.
const (
	peerRoot = "/var/lib/docker/peer"
	inPeer   = "env LC_ALL=C chroot --userspec=999:999 " + peerRoot + " "

	pgBackRest = inPeer + "/usr/bin/pgbackrest --stanza=bench "
	stopPeer   = "systemctl stop peer"
	startPeer  = "systemd-run -q --collect --unit=peer -p KillMode=mixed -p KillSignal=SIGINT " + inPeer +
		"/usr/lib/postgresql/15/bin/postgres -D /data -c listen_addresses= -c archive_mode=on " +
		"-c 'archive_command=/usr/bin/pgbackrest --stanza=bench archive-push %p'"

	createPeer = `set -e
rm -rf ` + peerRoot + `; mkdir ` + peerRoot + `; cd ` + peerRoot + `
container=$(docker create localhost/postgres:1 /start)
docker export $container | tar -x
docker rm $container
cp -a /dev/null /dev/urandom dev/
install -d -o 999 -g 999 dev/shm repository
cp -a ` + postgresData + ` data
echo 'local all all trust' >data/pg_hba.conf`

	copyPgBackRest = `cp -L --parents /usr/bin/pgbackrest $(ldd /usr/bin/pgbackrest | grep -o '/[^ ]*\.so[^ ]*') .`

	pgBackRestConfig = `[global]
repo1-path=/repository
repo1-cipher-type=aes-256-cbc
repo1-cipher-pass=bench
repo1-retention-full=1
compress-type=zst
process-max=2
start-fast=y
log-level-file=off
log-level-console=info

[bench]
pg1-path=/data
pg1-user=shop
`
)

// startPgBackRest copies the stopped database, starts the copy, and returns pgBackRest's name and version.
func (s *swarm) startPgBackRest(ctx context.Context) (string, error) {
	if err := s.onHost(ctx, createPeer); err != nil {
		return "", err
	}
	root := s.lab.Disk("m1", "peer")
	config := filepath.Join(root, "etc", "pgbackrest.conf")
	err := errors.Join(s.script(ctx, root, copyPgBackRest), os.WriteFile(config, []byte(pgBackRestConfig), 0o644))
	if err != nil {
		return "", err
	}
	if err := s.startPostgres(ctx, startPeer, peerSQL); err != nil {
		return "", err
	}
	version, err := s.lab.Run(ctx, "m1", pgBackRest+"stanza-create >/dev/null && "+inPeer+"/usr/bin/pgbackrest version")
	return strings.TrimSpace(version), err
}

func peerSQL(query string) string {
	return fmt.Sprintf("%s/bin/psql -U shop -d postgres -qAtc %q </dev/null", inPeer, query)
}

// runPgBackRest runs a command of pgBackRest, and keeps its output in the step's log.
func (s *swarm) runPgBackRest(ctx context.Context, args string) error {
	out, err := s.lab.Run(ctx, "m1", pgBackRest+args)
	_, _ = fmt.Fprintln(s.output, out)
	return err
}

// awaitArchiver waits until the copy's WAL is archived, so that this work slows neither side's backup.
func (s *swarm) awaitArchiver(ctx context.Context) error {
	return s.eventually(ctx, backIn, "pgBackRest to archive the WAL", func() bool {
		waiting, err := filepath.Glob(s.lab.Disk("m1", "peer", "data", "pg_wal", "archive_status", "*.ready"))
		return err == nil && len(waiting) == 0
	})
}
