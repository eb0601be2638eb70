package main

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strings"

	"github.com/requeen/requeen/internal/lab/objectstore"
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

// hourly measures the runs of an hourly schedule, on small volumes and on the ordinary server.
func (b *bench) hourly(ctx context.Context, keep func(Section) error) error {
	section := func(name string, measure func(*server, context.Context, *report) error) (err error) {
		if !b.wants(name) {
			return nil
		}
		s := &server{shape: b.serverShape()}
		defer s.down()
		if s.swarm, err = b.upAlone(ctx, labHourly); err == nil {
			err = s.report(name, keep, func(r *report) error { return measure(s, ctx, r) })
		}
		return b.failed(name, err)
	}
	return errors.Join(section(sectionHourly, (*server).measureSmallHours), section(sectionServerHourly, (*server).measureServerHours))
}

func (s *server) measureSmallHours(ctx context.Context, r *report) error {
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
	for range s.rounds(5) {
		if err := s.hour(ctx, &ours); err != nil {
			return err
		}
		seconds, err := s.seconds("hour by restic", func() error { return s.onHost(ctx, backup) })
		if err != nil {
			return err
		}
		plain = append(plain, seconds)
	}
	r.add(compared("hourly run, 12 files changed", "s", ours.seconds, "`restic backup`", plain, &Bound{Max: 2.5}))
	return s.reportTraffic(r, ours)
}

func (s *server) measureServerHours(ctx context.Context, r *report) error {
	r.notes = append(r.notes, s.describe())
	if err := s.deploy(ctx); err != nil {
		return err
	}
	if err := s.fillHistory(ctx); err != nil {
		return err
	}
	var ours hours
	for range s.rounds(3) {
		if err := s.hour(ctx, &ours); err != nil {
			return err
		}
	}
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
	repository := filepath.Join(s.bucket.dir, "requeen")
	first, err := newestManifest(repository)
	for days := 1; days < hourlyBackups && err == nil; days++ {
		err = backdate(filepath.Join(repository, first.Cluster, first.ID), repository, days, nil)
	}
	if err != nil {
		return err
	}
	return errors.Join(objectstore.RecordETags(s.bucket.dir, filepath.Join(s.dir, "metadata", bucketName), manifestPattern), s.hour(ctx, new(hours)))
}

// onHost runs a command without ssh, whose login would add the same time to both sides and lower their ratio.
func (s *server) onHost(ctx context.Context, command string) error {
	_, err := s.lab.Run(ctx, "m1", command)
	return err
}

// hours has one value for each run.
type hours struct{ seconds, requests, requestAim, downloads, downloadAim []float64 }

// hour changes some files, and runs the schedule's command.
func (s *server) hour(ctx context.Context, h *hours) error {
	if _, err := s.lab.Run(ctx, "m1", changeTwelveFiles); err != nil {
		return err
	}
	s.bucket.uploaded.Store(0)
	s.bucket.downloaded.Store(0)
	c, err := s.costOf("hour by requeen", func() error {
		return s.onHost(ctx, scheduledNight+" -last=/run/last")
	})
	h.seconds, h.requests, h.requestAim = append(h.seconds, c.seconds), append(h.requests, c.requests), append(h.requestAim, hourlyRequests)
	h.downloads = append(h.downloads, float64(s.bucket.downloaded.Load()))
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
