package main

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/state"
)

const scheduledBackup = "sh /var/lib/requeen/schedules/*/files/command backup run state"

// installSchedule installs a nightly schedule that does not run by itself.
func (s *server) installSchedule(ctx context.Context) error {
	return s.installScheduleAt(ctx, time.Now().Add(12*time.Hour).Format("15:04"), "")
}

// installScheduleAt gives the host a current restic, and applies the configuration of init after a sed script has edited it.
func (s *server) installScheduleAt(ctx context.Context, schedule, edit string) (err error) {
	program := s.restic
	if program == "" {
		if program, err = s.tool(ctx, currentRestic); err != nil {
			return err
		}
	}
	if err := errors.Join(s.openBucket(ctx, &s.bucket), s.script(ctx, s.dir, "on m1 'cat >$(command -v restic)' <'"+program+"'")); err != nil {
		return err
	}
	s.env = append([]string{"RQ_RESTIC=" + program}, bucketEnv...)
	if s.config, err = s.initialize(ctx, s.url("requeen"), "-schedule", schedule); err == nil {
		err = s.script(ctx, s.config, "sed -i '"+edit+"' "+configFile)
	}
	if err == nil {
		_, err = s.requeen(ctx, s.config, nil, "apply", "-auto-approve")
	}
	return err
}

// measureManyFiles measures the pause and the host's memory in backups of many files, beside an application that writes.
func (s *server) measureManyFiles(ctx context.Context, r *report) error {
	app := &application{swarm: s.swarm, name: "app", data: s.lab.Disk("m1", "volumes", "app", "_data")}
	if err := errors.Join(app.start(ctx, "src=app"), s.installSchedule(ctx)); err != nil {
		return err
	}
	restic := fmt.Sprintf("%s RESTIC_PASSWORD=bench restic -q -r s3:http://%s/%s/script ", strings.Join(bucketEnv, " "), s.bucket.address, bucketName)
	version, err := s.lab.Run(ctx, "m1", restic+"init >/dev/null && restic version | cut -d ' ' -f 1,2")
	files, repository := s.amounts.files, filepath.Join(s.bucket.dir, "requeen")
	s.say("writing %d files", files)
	if err := errors.Join(err, tinyFiles(app.data, files)); err != nil {
		return err
	}
	r.notes = append(r.notes, "Both sides used "+strings.TrimSpace(version)+".")
	backUp := func(name, script string, pauses, peaks *[]float64) error {
		pause, err := app.unavailable(ctx, func() error {
			peak, err := s.peakMemory(func() error {
				return s.logged(name, func() error { return app.onHost(ctx, script) })
			})
			s.say("%s: %s", name, megabytes(int64(peak)))
			*peaks = append(*peaks, peak)
			return err
		})
		*pauses = append(*pauses, pause)
		return err
	}
	paused := "c=$(docker ps -q --filter name=app.); docker pause $c && " + restic + "backup " + volumeOnHost + " && docker unpause $c"
	var pause, memory sides
	for range max(2, s.rounds()) {
		if err := backUp("many files by requeen", scheduledBackup, &pause.ours, &memory.ours); err != nil {
			return err
		}
		m, err := newestManifest(repository)
		if held := m.Source(state.DataVolume + ".app"); held == nil || held.Files < int64(files) {
			return errors.Join(err, errors.New("the backup lacks files of the volume"))
		}
		if err := errors.Join(checkOneMoment(repository), backUp("many files by restic", paused, &pause.restic, &memory.restic)); err != nil {
			return err
		}
	}
	what := fmt.Sprintf("pause in a backup of %d files", files)
	r.add(compared(what, "s", pause.ours, "restic in `docker pause`", pause.restic, nil),
		compared(what, "s", pause.ours, "the aim", slices.Repeat([]float64{1}, len(pause.ours)), &Bound{Max: 1, Below: true}),
		compared("memory of the first backup", "bytes", memory.ours[:1], "restic", memory.restic[:1], &Bound{Max: 1.1}),
		compared("memory of the next backup", "bytes", memory.ours[1:], "restic", memory.restic[1:], &Bound{Max: 1.1}))
	return nil
}

// peakMemory returns how far the host's memory rises during a step.
func (s *swarm) peakMemory(step func() error) (float64, error) {
	idle, err := s.lab.Memory("m1")
	if err != nil {
		return 0, err
	}
	ended := make(chan error, 1)
	go func() { ended <- step() }()
	for peak := idle; ; {
		select {
		case err := <-ended:
			return float64(peak - idle), err
		case <-time.After(20 * time.Millisecond):
			now, _ := s.lab.Memory("m1") // fails only once the host is gone, and then the step does
			peak = max(peak, now)
		}
	}
}
