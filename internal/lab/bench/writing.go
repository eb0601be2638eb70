package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// quickToMake is data with as many files as mixed, whose large files take little time to make and to compress.
var quickToMake = []dataKind{{"noise", 86, inFiles(128<<20, noise)}, {"small", 14, smallFiles}}

const (
	// The first night by hand is not measured, so it takes the shortest way into the same repository.
	firstNightByHand = "export RESTIC_PASSWORD=bench RESTIC_REPOSITORY=/var/lib/docker/by-hand; restic -q init && cd " + volumeOnHost +
		" && restic -q backup --compression off ."
	pausedByHand = "c=$(docker ps -q --filter name=app.); docker pause $c && " + backUpByHand + " && docker unpause $c"
)

// writer is an application that writes all the time, alone in a lab, with the configuration of init.
type writer struct {
	*application
	config, repository string // directories
}

// writers measures the sections about an application that writes all the time.
func (b *bench) writers(ctx context.Context, keep func(Section) error) error {
	return errors.Join(
		b.failed(sectionStandstill, b.writer(ctx, sectionStandstill, keep, (*writer).measureStandstill)),
		b.failed(sectionWriting, b.writer(ctx, sectionWriting, keep, (*writer).measureSecondNight)))
}

func (b *bench) writer(ctx context.Context, section string, keep func(Section) error, measure func(*writer, context.Context, *report) error) error {
	if !b.wants(section) || ctx.Err() != nil {
		return nil
	}
	s, err := b.upAlone(ctx, labWriter)
	if s != nil {
		defer s.down()
	}
	if err != nil {
		return err
	}
	w := &writer{application: &application{swarm: s, name: "app", data: s.lab.Disk("m1", "volumes", "app", "_data")}, repository: filepath.Join(s.dir, "repository")}
	if err := errors.Join(w.start(ctx, "src=app"), os.Mkdir(w.repository, 0o700)); err != nil {
		return err
	}
	if _, err := s.lab.Run(ctx, "m1", allowSFTP); err != nil {
		return err
	}
	if w.config, err = s.initialize(ctx, "file://"+w.repository); err != nil {
		return err
	}
	return s.report(section, keep, func(r *report) error { return measure(w, ctx, r) })
}

// whileWriting returns the seconds of a step during which the application writes, and of its longest standstill.
func (w *writer) whileWriting(ctx context.Context, name string, step func() error) (took, standstill float64, err error) {
	standstill, err = w.unavailable(ctx, func() (err error) {
		took, err = w.seconds(name, step)
		return err
	})
	if err == nil {
		w.say("  the application stood still for %.2f s", standstill)
	}
	return took, standstill, err
}

func (w *writer) byRequeen(ctx context.Context, name string) (took, standstill float64, err error) {
	took, standstill, err = w.whileWriting(ctx, name+" by requeen", func() error {
		_, err := w.requeen(ctx, w.config, nil, "apply", "-auto-approve", "-backup")
		return err
	})
	if err != nil {
		return 0, 0, err
	}
	return took, standstill, checkOneMoment(w.repository)
}

func (w *writer) byHand(ctx context.Context, name, script string) (took, standstill float64, err error) {
	return w.whileWriting(ctx, name+" by hand", func() error { return w.onHost(ctx, script) })
}

// measureStandstill measures how long the application stands still beside many files.
func (w *writer) measureStandstill(ctx context.Context, r *report) error {
	system, err := w.lab.Run(ctx, "m1", "findmnt -no FSTYPE -T "+volumeOnHost)
	if err != nil {
		return err
	}
	w.say("writing %d files", w.amounts.files)
	if err := tinyFiles(w.data, w.amounts.files); err != nil {
		return err
	}
	row := func(night string, standstills []float64) Row {
		return compared(fmt.Sprintf("%d files on %s: longest standstill in %s", w.amounts.files, strings.TrimSpace(system), night), "s", standstills,
			"the aim", slices.Repeat([]float64{1}, len(standstills)), &Bound{Max: 1, Below: true})
	}
	_, first, err := w.byRequeen(ctx, "first night of many files")
	if err != nil {
		return err
	}
	r.add(row("the first night", []float64{first}))
	if _, _, err := w.byHand(ctx, "first night of many files", firstNightByHand); err != nil {
		return err
	}
	var ours, other []float64
	for range w.rounds(3) {
		_, later, err := w.byRequeen(ctx, "later night of many files")
		if err != nil {
			return err
		}
		_, paused, err := w.byHand(ctx, "later night of many files", pausedByHand)
		if err != nil {
			return err
		}
		ours, other = append(ours, later), append(other, paused)
	}
	later := row("a later night", ours)
	r.add(later, compared(later.What, "s", ours, "restic in `docker pause`", other, nil))
	return nil
}

// tinyFiles writes files of one line, in directories of a hundred.
func tinyFiles(dir string, count int) error {
	for i := range count {
		below := filepath.Join(dir, "files", fmt.Sprintf("%04d", i/100))
		if i%100 == 0 {
			if err := os.MkdirAll(below, 0o700); err != nil {
				return err
			}
		}
		if err := os.WriteFile(filepath.Join(below, fmt.Sprintf("%02d", i%100)), fmt.Appendln(nil, "file", i), 0o600); err != nil {
			return err
		}
	}
	return nil
}

// measureSecondNight measures the second night of a large volume.
func (w *writer) measureSecondNight(ctx context.Context, r *report) error {
	w.size, w.kinds = w.amounts.writing, quickToMake
	if err := needRoom(w.dir, w.size*3); err != nil {
		return err
	}
	if err := w.fill(); err != nil {
		return err
	}
	if _, _, err := w.byRequeen(ctx, "first night of a large volume"); err != nil {
		return err
	}
	if _, _, err := w.byHand(ctx, "first night of a large volume", firstNightByHand); err != nil {
		return err
	}
	var ours, other []float64
	for range w.rounds(3) {
		if err := w.change(); err != nil {
			return err
		}
		took, _, err := w.byRequeen(ctx, "second night of a large volume")
		if err != nil {
			return err
		}
		restic, _, err := w.byHand(ctx, "second night of a large volume", backUpByHand)
		if err != nil {
			return err
		}
		ours, other = append(ours, took), append(other, restic)
	}
	r.add(compared(gigabytes(w.size)+": second night, 1 % changed", "s", ours, "restic, without a pause", other, &Bound{Max: 2}))
	return nil
}
