package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/state"
)

const (
	laterNightLimit = 300e6 // bytes
	scheduledNight  = "sh /var/lib/requeen/schedules/*/files/command backup run state"
)

// nightMemory measures what the nights of many files take of their host's memory.
func (b *bench) nightMemory(ctx context.Context, keep func(Section) error) error {
	if !b.wants(sectionNightMemory) {
		return nil
	}
	s := &server{}
	defer s.down()
	var err error
	if s.swarm, err = b.upAlone(ctx, labMemory); err == nil {
		err = s.report(sectionNightMemory, keep, func(r *report) error { return s.measureMemory(ctx, r) })
	}
	return b.failed(sectionNightMemory, err)
}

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
	if s.config, err = s.initialize(ctx, "s3://"+bucketName+"/requeen?endpoint=http://"+s.bucket.address, "-schedule", schedule); err == nil {
		err = s.script(ctx, s.config, "sed -i '"+edit+"' "+configFile)
	}
	if err == nil {
		_, err = s.requeen(ctx, s.config, nil, "apply", "-auto-approve")
	}
	return err
}

func (s *server) measureMemory(ctx context.Context, r *report) error {
	app := &application{swarm: s.swarm, name: "app", data: s.lab.Disk("m1", "volumes", "app", "_data")}
	if err := errors.Join(app.start(ctx, "src=app"), s.installSchedule(ctx)); err != nil {
		return err
	}
	restic := fmt.Sprintf("%s RESTIC_PASSWORD=bench restic -q -r s3:http://%s/%s/script ", strings.Join(bucketEnv, " "), s.bucket.address, bucketName)
	version, err := s.lab.Run(ctx, "m1", restic+"init >/dev/null && restic version | cut -d ' ' -f 1,2")
	files := s.amounts.memoryFiles
	s.say("writing %d files", files)
	if err := errors.Join(err, tinyFiles(app.data, files)); err != nil {
		return err
	}
	r.notes = append(r.notes, "Both sides used "+strings.TrimSpace(version)+".")
	for i, night := range []string{"first night", "later night"} {
		if err := os.WriteFile(filepath.Join(app.data, "changed"), []byte(night), 0o600); err != nil {
			return err
		}
		ours, err := s.peakMemory(ctx, app, night+" by requeen", scheduledNight)
		if err != nil {
			return err
		}
		m, err := newestManifest(filepath.Join(s.bucket.dir, "requeen"))
		if held := m.Source(state.DataVolume + ".app"); held == nil || held.Files < int64(files) {
			return errors.Join(err, errors.New("the backup lacks files of the volume"))
		}
		plain, err := s.peakMemory(ctx, app, night+" by restic", restic+"backup "+volumeOnHost)
		if err != nil {
			return err
		}
		what := fmt.Sprintf("%d files: memory of the %s", files, night)
		r.add(compared(what, "bytes", ours, "`restic backup`", plain, &Bound{Max: 1.1}))
		if i > 0 {
			r.add(compared(what, "bytes", ours, "the aim", []float64{laterNightLimit}, &Bound{Max: 1, Below: true}))
		}
	}
	return nil
}

// peakMemory runs a script on the host, and returns as one value how far the host's memory rose meanwhile.
func (s *server) peakMemory(ctx context.Context, app *application, name, script string) ([]float64, error) {
	idle, err := s.lab.Memory("m1")
	if err != nil {
		return nil, err
	}
	ended := make(chan error, 1)
	go func() { ended <- s.logged(name, func() error { return app.onHost(ctx, script) }) }()
	for peak := idle; ; {
		select {
		case err := <-ended:
			s.say("%s: %s", name, megabytes(peak-idle))
			return []float64{float64(peak - idle)}, err
		case <-time.After(20 * time.Millisecond):
			now, _ := s.lab.Memory("m1") // fails only once the host is gone, and then the script does
			peak = max(peak, now)
		}
	}
}
