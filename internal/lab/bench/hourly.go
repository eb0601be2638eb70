package main

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
)

const (
	manifestPattern     = "requeen/*/*/manifest.json"
	hourlyBackups       = 40 // about what the keep block of init retains
	hourlyRequests      = 100
	hourlyExtraDownload = 5e6 // bytes

	smallVolumes = `set -e
tar -ch /bin/sleep $(ldd /bin/sleep | grep -o '/[^ ]*\.so[^ ]*') 2>/dev/null | docker import - localhost/idle:1
for app in $(seq -f app%g 12); do
	set --
	for volume in ${app}_uploads1 ${app}_state1 ${app}_config1; do
		docker volume create $volume
		head -c 6000000 /dev/urandom | split -b 100000 - /var/lib/docker/volumes/$volume/_data/
		set -- "$@" --mount src=$volume,dst=/$volume
	done
	docker service create -dq --no-resolve-image --stop-signal KILL --name $app "$@" localhost/idle:1 /bin/sleep infinity
done`
	changeTwelveFiles = `for dir in $(ls -d /var/lib/docker/volumes/*_uploads1/_data | head -n 12); do head -c 100000 /dev/urandom >$dir/aa; done`
)

// measureHours measures the runs of an hourly schedule on small volumes.
func (s *server) measureHours(ctx context.Context, r *report) error {
	if _, err := s.lab.Run(ctx, "m1", smallVolumes); err != nil {
		return err
	}
	if err := errors.Join(s.lab.WaitServices(ctx, "m1"), s.fillHistory(ctx)); err != nil {
		return err
	}
	restic := fmt.Sprintf("%s RESTIC_PASSWORD=bench restic -q -r s3:http://%s/%s/script ", strings.Join(bucketEnv, " "), s.bucket.address, bucketName)
	backup := restic + "backup /var/lib/docker/volumes/*/_data"
	if err := s.onHost(ctx, restic+"init && "+backup); err != nil {
		return err
	}
	var ours hours
	var plain []float64
	for range s.rounds() {
		if err := s.hour(ctx, &ours); err != nil {
			return err
		}
		seconds, err := s.seconds("hour by restic", func() error { return s.onHost(ctx, backup) })
		if err != nil {
			return err
		}
		plain = append(plain, seconds)
	}
	r.add(compared("hourly run, 12 files changed", "s", ours.seconds, "`restic backup`", plain, &Bound{Max: 1.5}))
	return s.reportTraffic(r, ours)
}

// fillHistory installs the schedule without drills, backdates copies of the first backup, and has the day's upkeep done.
func (s *server) fillHistory(ctx context.Context) error {
	if err := s.installScheduleAt(ctx, "hourly", fmt.Sprintf(`/^  drill {/,/^  }/d; /^  keep {/,/^  }/c keep { last = %d }`, hourlyBackups)); err != nil {
		return err
	}
	if _, err := s.lab.Run(ctx, "m1", "systemctl stop 'requeen-schedule-*.timer'"); err != nil {
		return err
	}
	return errors.Join(s.addOlderBackups(), s.hour(ctx, new(hours)))
}

// onHost runs a command without ssh, whose login would add the same time to both sides and lower their ratio.
func (s *swarm) onHost(ctx context.Context, command string) error {
	_, err := s.lab.Run(ctx, "m1", command)
	return err
}

// hours has one value for each run.
type hours struct{ seconds, requests, requestAim, downloads, downloadAim, uploads, afterManifest []float64 }

// hour changes some files, and runs the schedule's command.
func (s *server) hour(ctx context.Context, h *hours) error {
	if _, err := s.lab.Run(ctx, "m1", changeTwelveFiles); err != nil {
		return err
	}
	s.bucket.uploaded.Store(0)
	s.bucket.downloaded.Store(0)
	c, err := s.costOf("hour by requeen", func() error {
		return s.keepCallLog(s.onHost(ctx, callLogOnHost+" "+scheduledBackup+" -last=/run/last"))
	})
	h.seconds, h.requests, h.requestAim = append(h.seconds, c.seconds), append(h.requests, c.requests), append(h.requestAim, hourlyRequests)
	h.downloads = append(h.downloads, float64(s.bucket.downloaded.Load()))
	h.uploads = append(h.uploads, float64(s.bucket.uploaded.Load()))
	h.afterManifest = append(h.afterManifest, float64(s.bucket.downloaded.Load()-s.bucket.beforeManifest.Load()))
	h.downloadAim = append(h.downloadAim, float64(s.bucket.uploaded.Load())+hourlyExtraDownload)
	return err
}

func (s *server) reportTraffic(r *report, h hours) error {
	if left, _ := filepath.Glob(filepath.Join(s.bucket.dir, manifestPattern)); len(left) != hourlyBackups {
		return fmt.Errorf("%d backups are left in place of %d, so not every run has deleted one", len(left), hourlyBackups)
	}
	r.add(compared("requests of an hourly run", "requests", h.requests, "the aim", h.requestAim, &Bound{Max: 1, Below: true}),
		compared("downloads of an hourly run", "bytes", h.downloads, "its uploads and 5 MB", h.downloadAim, &Bound{Max: 1}))
	return nil
}
