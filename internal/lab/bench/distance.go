package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/parallel"
	"github.com/requeen/requeen/internal/lab/distance"
)

const (
	distantRoundTrip = 100 * time.Millisecond
	distanceMethod   = "One manager and one worker have ten services with 3 MB each, and PostgreSQL. Each round trip to a host or to the S3 server\n" +
		"takes 100 ms, also from a host to that server. requeen has the configuration of `requeen init`. The other way is a current restic,\n" +
		"which ssh starts on both hosts at once; it reads PostgreSQL's files without any preparation. Its restore stops and starts the\n" +
		"service too, but keeps no undo and does not watch whether the service stays up."
)

// distantHosts reaches a lab's hosts and its bucket through delayed links.
type distantHosts struct {
	*server
	network   distance.Network
	sshConfig string
	endpoint  string // of the bucket
}

// measureDistance measures the commands of somebody whose hosts and bucket are far away.
func (s *server) measureDistance(ctx context.Context, r *report) error {
	d := &distantHosts{server: s, sshConfig: filepath.Join(s.dir, "distant_ssh_config")}
	defer func() { _ = d.network.Close() }()
	if err := d.setUp(ctx); err != nil {
		return err
	}
	d.network.SetRoundTrip(distantRoundTrip)
	requeen := func(args ...string) func() error {
		return func() error {
			_, err := s.requeen(ctx, s.config, nil, args...)
			return err
		}
	}
	const volume = "/var/lib/docker/volumes/app0/_data"
	restore := "docker service scale app0=0 >/dev/null && " + d.restic("m1") + "restore latest:" + volume +
		" --delete --target " + volume + " && docker service scale -d app0=1"
	for _, row := range []struct {
		what, other string
		ours, plain func() error
	}{
		{"plan, 100 ms away", "`restic snapshots` through ssh", requeen("plan"),
			func() error { return d.ssh(ctx, "m1", d.restic("m1")+"snapshots") }},
		{"unchanged backup, 100 ms away", "restic through ssh", requeen("backup", "run", "state"),
			func() error { return d.backUpByHand(ctx) }},
		{"restore of 3 MB, 100 ms away", "restic through ssh",
			requeen("apply", "-auto-approve", "-approve=RQ135", "-restore=latest", "-only=volume.app0"),
			func() error { return d.ssh(ctx, "m1", restore) }},
	} {
		var ours, plain []float64
		for range s.rounds() {
			seconds, err := s.seconds(row.what, row.ours)
			if err != nil {
				return err
			}
			plainSeconds, err := s.seconds(row.what+", by restic", row.plain)
			if err := errors.Join(err, s.lab.WaitServices(ctx, "m1")); err != nil {
				return err
			}
			ours, plain = append(ours, seconds), append(plain, plainSeconds)
		}
		r.add(compared(row.what, "s", ours, row.other, plain, nil))
	}
	return nil
}

var distantNodes = []string{"m1", "w1"}

// setUp deploys the applications, and makes the first backups in both ways.
func (d *distantHosts) setUp(ctx context.Context) (err error) {
	program := d.server.restic
	if program == "" {
		if program, err = d.tool(ctx, currentRestic); err != nil {
			return err
		}
	}
	err = errors.Join(d.lab.DeployVolumes(ctx, 1, func(line string) { d.say("  %s", line) }), d.openBucket(ctx, &d.bucket))
	for _, node := range distantNodes {
		err = errors.Join(err, d.script(ctx, d.dir, "on "+node+" 'cat >$(command -v restic)' <'"+program+"'"))
	}
	if err != nil {
		return err
	}
	config, err := d.network.LinkHosts(d.lab.SSHConfig(), lists.Map(distantNodes, d.address)...)
	if err != nil {
		return err
	}
	here, _, _ := strings.Cut(d.bucket.address, ":")
	if d.endpoint, err = d.network.LinkStorage(here+":0", d.bucket.address); err != nil {
		return err
	}
	if err := os.WriteFile(d.sshConfig, []byte(config), 0o600); err != nil {
		return err
	}
	d.env = append([]string{"RQ_RESTIC=" + program, "RQ_SSH_CONFIG=" + d.sshConfig}, bucketEnv...)
	if d.config, err = d.initialize(ctx, strings.Replace(d.url("requeen"), d.bucket.address, d.endpoint, 1)); err != nil {
		return err
	}
	for _, args := range [][]string{{"apply", "-auto-approve"}, {"backup", "run", "state"}} {
		if _, err := d.requeen(ctx, d.config, nil, args...); err != nil {
			return err
		}
	}
	for _, node := range distantNodes {
		if err := d.ssh(ctx, node, d.restic(node)+"init"); err != nil {
			return err
		}
	}
	return d.backUpByHand(ctx)
}

// restic returns the beginning of a command for a node's own repository.
func (d *distantHosts) restic(node string) string {
	return fmt.Sprintf("%s RESTIC_PASSWORD=bench restic -q -r s3:http://%s/%s/script-%s ",
		strings.Join(bucketEnv, " "), d.endpoint, bucketName, node)
}

func (d *distantHosts) backUpByHand(ctx context.Context) error {
	return errors.Join(parallel.Map(distantNodes, parallel.Unlimited, func(node string) error {
		return d.ssh(ctx, node, d.restic(node)+"backup /var/lib/docker/volumes/*/_data")
	})...)
}

func (d *distantHosts) ssh(ctx context.Context, node, command string) error {
	out, err := exec.CommandContext(ctx, "ssh", "-F", d.sshConfig, "root@"+d.address(node), command).CombinedOutput()
	if err != nil {
		return fmt.Errorf("%s: %w\n%s", node, err, out)
	}
	return nil
}
