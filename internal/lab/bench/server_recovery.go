package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/requeen/requeen/internal/lab"
)

const (
	headlineRow = "from an empty host until all 20 applications answer"

	// The name sorts before those of the other applications, so that no order by name favours them.
	mediaName     = "album"
	mediaPort     = 8200
	mediaFileSize = 16_000_000
)

// measureRecovery recovers the server by both sides in turn.
func (s *server) measureRecovery(ctx context.Context, r *report) error {
	r.notes = append(r.notes, s.describe())
	if _, err := s.firstNight(ctx); err != nil {
		return err
	}
	var script []float64
	for range s.rounds(3) {
		took, err := s.recovery(ctx, "recovery by the script", func(ctx context.Context) error {
			return s.byScript(ctx, "recover; restore_swarm "+s.address("m1"))
		})
		if err != nil {
			return err
		}
		script = append(script, took)
		if err := s.plainRecovery(ctx); err != nil {
			return err
		}
	}
	r.add(compared(headlineRow, "s", s.recovered, theScript, script, &Bound{Max: 1}))
	return nil
}

func (s *server) plainRecovery(ctx context.Context) error {
	took, err := s.recovery(ctx, "recovery by requeen", s.planAndApply)
	if err == nil {
		s.recovered = append(s.recovered, took)
	}
	return err
}

func (s *server) planAndApply(ctx context.Context) error {
	return s.byRequeen(ctx, &loss{dir: s.config})
}

// recovery destroys the host, and returns after how many seconds of a way all applications answer. It fails unless
// they then have the content of before.
func (s *server) recovery(ctx context.Context, name string, way func(context.Context) error) (float64, error) {
	want, err := s.lab.ServerChecksums(ctx, s.shape)
	if err != nil {
		return 0, err
	}
	if err := s.replaceHosts(ctx); err != nil {
		return 0, err
	}
	if err := s.script(ctx, s.config, "rm -rf state cache; sync"); err != nil {
		return 0, err
	}
	if err := s.calm(ctx, calmIn); err != nil {
		return 0, err
	}
	var took time.Duration
	err = s.logged(name, func() (err error) {
		took, err = s.timeUntil(ctx, "all applications to answer", way, s.allAnswer(name))
		return err
	})
	if err != nil {
		return 0, err
	}
	if err := s.lab.WaitServer(ctx, s.shape); err != nil {
		return 0, err
	}
	var have string
	_ = s.eventually(ctx, time.Minute, "the checksums", func() bool { // a new cluster may replace tasks that have answered
		have, err = s.lab.ServerChecksums(ctx, s.shape)
		return err == nil
	})
	if err == nil && have != want {
		err = fmt.Errorf("%s: the applications had\n%s\nand have\n%s", name, want, have)
	}
	return rounded(took.Seconds()), err
}

// allAnswer returns a condition that holds once each application has counted all of its data. It asks only one
// application that does not answer yet, since the recovery needs the processors.
func (s *server) allAnswer(name string) func(context.Context) bool {
	waiting, begin := s.shape.Applications(), time.Now()
	return func(ctx context.Context) bool {
		for ; len(waiting) > 0; waiting = waiting[1:] {
			if page, _ := s.lab.Page(ctx, lab.ServerNode, waiting[0].Port); page != waiting[0].Page() {
				return false
			}
		}
		s.say("%s: all applications answer after %.2f s", name, time.Since(begin).Seconds())
		return true
	}
}

// measureMedia recovers the server with one more application, which has a large volume.
func (s *server) measureMedia(ctx context.Context, r *report) error {
	r.notes = append(r.notes, s.describe())
	if err := needRoom(s.dir, s.amounts.media*5/2); err != nil {
		return err
	}
	if len(s.recovered) == 0 {
		if _, err := s.backUp(ctx, "night without media"); err != nil {
			return err
		}
		if err := s.plainRecovery(ctx); err != nil {
			return err
		}
	}
	page, err := s.deployMedia(ctx)
	if err != nil {
		return err
	}
	if _, err := s.backUp(ctx, "night with media"); err != nil {
		return err
	}
	took, err := s.recovery(ctx, "recovery with media", func(ctx context.Context) error { return s.recoverUntil(ctx, page) })
	if err != nil {
		return err
	}
	if have, err := contentOf(s.mediaDir()); err != nil || have != s.amounts.media {
		return errors.Join(err, fmt.Errorf("%d of %d bytes of the media are back", have, s.amounts.media))
	}
	r.add(compared(fmt.Sprintf("until the others answer, beside a volume of %s", gigabytes(s.amounts.media)), "s", []float64{took},
		"without that volume", []float64{spreadOf(s.recovered).Median}, &Bound{Max: 1.2}))
	return nil
}

func (s *server) mediaDir() string { return s.lab.Disk("m1", "volumes", mediaName, "_data", "media") }

// deployMedia starts the application with the large volume, and returns its page.
func (s *server) deployMedia(ctx context.Context) (string, error) {
	s.say("writing %s of media", gigabytes(s.amounts.media))
	if err := os.MkdirAll(s.mediaDir(), 0o755); err != nil {
		return "", err
	}
	if err := inFiles(mediaFileSize, noise)(s.mediaDir(), s.amounts.media); err != nil {
		return "", err
	}
	files, err := filepath.Glob(filepath.Join(s.mediaDir(), "*"))
	if err != nil {
		return "", err
	}
	applications := s.shape.Applications()
	image := applications[len(applications)-1].Image // of one without a database
	if _, err := s.lab.Run(ctx, "m1", fmt.Sprintf(`docker service create -dq --no-resolve-image --name %s --mount src=%[1]s,dst=/srv --stop-signal KILL \
--publish mode=host,target=%[2]d,published=%[2]d %[3]s httpd -f -p %[2]d -h /www`, mediaName, mediaPort, image)); err != nil {
		return "", err
	}
	s.others++
	page := fmt.Sprintf("files: %d\n", len(files))
	return page, s.lab.WaitPage(ctx, "m1", mediaPort, page)
}

// recoverUntil recovers until the media's application answers. It then ends requeen, which would read all media
// again for the new cluster's first backup.
func (s *server) recoverUntil(ctx context.Context, page string) error {
	run, stop := context.WithCancel(ctx)
	defer stop()
	begin, answered := time.Now(), make(chan bool, 1)
	go func() {
		err := s.eventually(run, time.Hour, "the media", func() bool {
			have, _ := s.lab.Page(run, "m1", mediaPort)
			return have == page
		})
		if err == nil {
			s.say("the media's application answers after %.2f s", time.Since(begin).Seconds())
			err = s.lab.WaitServer(run, s.shape)
		}
		answered <- err == nil
		stop()
	}()
	err := s.planAndApply(run)
	stop()
	if <-answered {
		return nil
	}
	if err != nil {
		return err
	}
	return s.lab.WaitPage(ctx, "m1", mediaPort, page)
}
