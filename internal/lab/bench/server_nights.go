package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"time"

	"github.com/requeen/requeen/internal/lab"
)

const (
	storageDelay = 40 * time.Millisecond
	requestLimit = 200 // in a night without changes
	littleData   = 2_000_000
)

// measureNights measures the first night, later ones, and the requests of a night without changes.
func (s *server) measureNights(ctx context.Context, r *report) error {
	r.notes = append(r.notes, s.describe())
	first, err := s.firstNight(ctx)
	if err != nil {
		return err
	}
	r.add(compared("first night", "s", []float64{first.ours.seconds}, theScript, []float64{first.script.seconds}, &Bound{Max: 2}))
	near := s.secondNights(ctx, r, "second night", 0)
	far := s.secondNights(ctx, r, "second night with 40 ms to the storage", storageDelay)
	if s.stale {
		return errors.Join(near, far)
	}
	idle, err := s.night(ctx, "night without changes", "night")
	if err == nil {
		const what = "requests in a night without changes"
		r.add(compared(what, "requests", []float64{idle.ours.requests}, "the aim", []float64{requestLimit}, &Bound{Max: 1, Below: true}),
			compared(what, "requests", []float64{idle.ours.requests}, theScript, []float64{idle.script.requests}, nil))
	}
	return errors.Join(near, far, err)
}

// secondNights changes 1 % of the data before each night, and delays each request to the storage.
func (s *server) secondNights(ctx context.Context, r *report, name string, delay time.Duration) error {
	s.bucket.delay.Store(int64(delay))
	defer s.bucket.delay.Store(0)
	var ours, script []float64
	for range s.rounds(3) {
		s.nights, s.stale = s.nights+1, true
		if err := s.lab.ChangeServer(ctx, s.shape, s.nights); err != nil {
			return err
		}
		n, err := s.night(ctx, name, "night")
		if err != nil {
			return err
		}
		ours, script = append(ours, n.ours.seconds), append(script, n.script.seconds)
	}
	r.add(compared(name+", 1 % changed", "s", ours, theScript, script, &Bound{Max: 3}))
	return nil
}

// serverStorage counts bytes and requests on a server with little data. No figure of it depends on the machine's load.
func (b *bench) serverStorage(ctx context.Context, keep func(Section) error) error {
	if !b.wants(sectionServerStorage) {
		return nil
	}
	s, err := b.upServer(ctx, labSources, lab.Server{Sources: b.amounts.sources, Bytes: littleData, Rows: 100})
	defer s.down()
	if err == nil {
		err = s.report(sectionServerStorage, keep, func(r *report) error {
			return errors.Join(s.measureImages(ctx, r), s.measureSources(ctx, r))
		})
	}
	return b.failed(sectionServerStorage, err)
}

var applicationsBlock = regexp.MustCompile(`(?m)^( *applications \{)(.*)\}$`)

// measureImages stores the images alone, in the empty bucket.
func (s *server) measureImages(ctx context.Context, r *report) (err error) {
	file := filepath.Join(s.config, configFile)
	text, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.WriteFile(file, text, 0o600)) }()
	if err := os.WriteFile(file, applicationsBlock.ReplaceAll(text, []byte("${1}\n${2}\nexclude = [\"volume.*\", \"directory.*\"]\n}")), 0o600); err != nil {
		return err
	}
	if _, err := s.backUpSources(ctx, "images", 0); err != nil {
		return err
	}
	if err := s.logged("images by the script", func() error { return s.byScript(ctx, "images_alone") }); err != nil {
		return err
	}
	ours, err := contentOf(filepath.Join(s.bucket.dir, "requeen"))
	if err != nil {
		return err
	}
	script, err := contentOf(filepath.Join(s.bucket.dir, "script"))
	if err != nil {
		return err
	}
	r.add(compared("bytes of the 20 images", "bytes", []float64{float64(ours)}, "`docker save` into restic", []float64{float64(script)}, &Bound{Max: 1.2}))
	return nil
}

// measureSources counts the requests of a night without changes, before and after the sources become ten times as many.
func (s *server) measureSources(ctx context.Context, r *report) error {
	few := s.shape.Sources
	before, err := s.idleRequests(ctx)
	if err != nil {
		return err
	}
	s.shape.Sources, s.shape.Bytes = 10*few, 10*s.shape.Bytes // each source keeps its files
	if err := s.deploy(ctx); err != nil {
		return err
	}
	after, err := s.idleRequests(ctx)
	if err != nil {
		return err
	}
	r.add(compared(fmt.Sprintf("requests in a night without changes, %d sources", s.shape.Sources), "requests", []float64{after},
		fmt.Sprintf("%d sources", few), []float64{before}, &Bound{Max: 1}))
	return nil
}

// idleRequests makes two backups, and returns the number of requests of the second.
func (s *server) idleRequests(ctx context.Context) (float64, error) {
	if _, err := s.backUp(ctx, fmt.Sprintf("%d new sources", s.shape.Sources)); err != nil {
		return 0, err
	}
	idle, err := s.backUp(ctx, fmt.Sprintf("%d unchanged sources", s.shape.Sources))
	return idle.requests, err
}

// measureCounting alternates nights that count rows with nights that don't. No data change: the shortest night shows the count most.
func (s *server) measureCounting(ctx context.Context, r *report) error {
	r.notes = append(r.notes, s.describe())
	if _, err := s.backUp(ctx, "night before the counts"); err != nil {
		return err
	}
	m, err := newestManifest(filepath.Join(s.bucket.dir, "requeen"))
	if err != nil {
		return err
	}
	for _, d := range m.Data {
		if len(d.Contents) < len(d.Databases) {
			return fmt.Errorf("the rows in %s were not counted", d.ID())
		}
	}
	env, seconds := s.env, map[string][]float64{}
	defer func() { s.env = env }()
	for range s.rounds(5) {
		for _, setting := range []string{"on", "off"} {
			s.env = append(slices.Clone(env), "RQ_COUNT_ROWS="+setting)
			c, err := s.backUp(ctx, "night with counting "+setting)
			if err != nil {
				return err
			}
			seconds[setting] = append(seconds[setting], c.seconds)
		}
	}
	r.add(compared("night that counts rows", "s", seconds["on"], "without counting", seconds["off"], &Bound{Max: 1.1}))
	return nil
}
