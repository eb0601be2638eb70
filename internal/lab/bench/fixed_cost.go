package main

import (
	"context"
	"errors"
	"os"
	"path/filepath"
)

const fixedCostFiles = 100

// measureFixedCost measures a backup that has nothing to store. The comparison with -baseline is only printed, since
// the stored results describe one program.
func (s *server) measureFixedCost(ctx context.Context, r *report) error {
	app := &application{swarm: s.swarm, name: "app", data: s.lab.Disk("m1", "volumes", "app", "_data")}
	if err := app.start(ctx, "src=app"); err != nil {
		return err
	}
	_, err := s.initResticByHand(ctx)
	if err := errors.Join(err, tinyFiles(app.data, fixedCostFiles), s.onHost(ctx, backUpByHand)); err != nil {
		return err
	}
	programs := []*timedProgram{s.timedProgram("program", s.program)}
	if s.baseline != "" {
		programs = append(programs, s.timedProgram("baseline", s.baseline))
	}
	for _, p := range programs {
		if err := p.firstBackup(ctx); err != nil {
			return err
		}
	}
	plain := make([]float64, s.rounds())
	for round := range plain {
		for _, p := range programs {
			if err := p.round(ctx); err != nil {
				return err
			}
		}
		plain[round], err = s.seconds("backup by restic", func() error { return app.onHost(ctx, backUpByHand) })
		if err != nil {
			return err
		}
	}
	const what = "backup of a small volume, nothing changed"
	r.add(compared(what, "s", programs[0].times, "`restic backup`", plain, nil))
	for _, p := range programs[1:] {
		(&Section{Rows: []Row{compared(what, "s", programs[0].times, "the baseline", p.times, nil)}}).writeRows(os.Stdout)
	}
	return nil
}

// timedProgram is a build of requeen with its own configuration, repository and logs.
type timedProgram struct {
	swarm
	name   string
	config string // directory
	times  []float64
}

func (s *swarm) timedProgram(name, file string) *timedProgram {
	p, b := &timedProgram{swarm: *s, name: name}, *s.bench
	b.program, b.logs = file, filepath.Join(s.logs, name)
	p.bench, p.dir = &b, filepath.Join(s.dir, name)
	return p
}

func (p *timedProgram) firstBackup(ctx context.Context) (err error) {
	repository := filepath.Join(p.dir, "repository")
	if err := os.MkdirAll(repository, 0o700); err != nil {
		return err
	}
	if p.config, err = p.initialize(ctx, "file://"+repository, "-name", p.name); err != nil {
		return err
	}
	return p.backUp(ctx)
}

func (p *timedProgram) backUp(ctx context.Context) error {
	_, err := p.requeen(ctx, p.config, nil, "apply", "-auto-approve", "-backup")
	return err
}

// round times the second of two backups. The first restores what the other program may have replaced on the host.
func (p *timedProgram) round(ctx context.Context) error {
	if err := p.backUp(ctx); err != nil {
		return err
	}
	seconds, err := p.seconds("backup by the "+p.name, func() error { return p.backUp(ctx) })
	p.times = append(p.times, seconds)
	return err
}
