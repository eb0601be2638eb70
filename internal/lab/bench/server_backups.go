package main

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"

	"github.com/requeen/requeen/internal/state"
)

// The ways to back up and to recover the ordinary server. Each has its own repository.
const (
	throughSSH  = "through ssh"
	onTheHost   = "on the host"
	byTheScript = "by the script"
)

// byWay has the values of each way, one a round.
type byWay map[string][]float64

// rows compares both of requeen's ways with the script.
func (v byWay) rows(what string, aim *Bound) (rows []Row) {
	for _, way := range []string{onTheHost, throughSSH} {
		rows = append(rows, compared(what+", "+way, "s", v[way], theScript, v[byTheScript], aim))
	}
	return rows
}

// measureBackups measures first backups, and then backups after 1 % of the data have changed.
func (s *server) measureBackups(ctx context.Context, r *report) error {
	r.notes = append(r.notes, s.describe())
	first, processor, next := byWay{}, byWay{}, byWay{}
	for range s.rounds() {
		if err := s.firstBackups(ctx, first, processor); err != nil {
			return err
		}
	}
	r.add(first.rows("first backup of a server with 20 applications", &Bound{Max: 1.1})...)
	r.add(processor.rows("processor time of the first backup", nil)...)
	for round := range s.rounds() {
		if err := s.lab.ChangeServer(ctx, s.shape, round+1); err != nil {
			return err
		}
		if err := s.backUpEachWay(ctx, next, byWay{}); err != nil {
			return err
		}
	}
	r.add(next.rows("its next backup, 1 % changed", &Bound{Max: 0.5})...)
	return nil
}

// firstBackups backs up in each way into an empty repository, with nothing left of an earlier round.
func (s *server) firstBackups(ctx context.Context, seconds, processor byWay) (err error) {
	if err := errors.Join(s.deploy(ctx), s.forgetBackups(ctx), s.openBucket(ctx, &s.bucket), s.installProgram(ctx)); err != nil {
		return err
	}
	s.env = bucketEnv
	if s.config, err = s.initialize(ctx, s.url("requeen")); err != nil {
		return err
	}
	if err := s.typeOnHost(ctx, "requeen init -name local -from local -out prod -new-identity /root/identity.txt -repository "+s.url("local")); err != nil {
		return err
	}
	if err := errors.Join(s.script(ctx, s.dir, "on m1 cat identity.txt >host-identity.txt"), s.calm(ctx, calmIn)); err != nil {
		return err
	}
	return s.backUpEachWay(ctx, seconds, processor)
}

// backUpEachWay makes one backup in each way, and adds their times.
func (s *server) backUpEachWay(ctx context.Context, seconds, processor byWay) error {
	name, functions := "next backup ", "night"
	if !s.hasBackups {
		name, functions = "first backup ", "restic init; night"
	}
	for _, way := range []struct {
		name string
		run  func() error
	}{
		{throughSSH, func() error {
			_, err := s.requeen(ctx, s.config, nil, "apply", "-auto-approve", "-backup")
			return err
		}},
		{onTheHost, func() error { return s.typeOnHost(ctx, "requeen -chdir=prod apply -auto-approve -backup") }},
		{byTheScript, func() error { return s.byScript(ctx, functions) }},
	} {
		if !s.hasBackups && way.name == onTheHost { // each first backup has to install the helper
			if err := s.onHost(ctx, "find /var/lib/requeen -mindepth 1 -maxdepth 1 ! -name restic -exec rm -r {} +"); err != nil {
				return err
			}
		}
		c, err := s.costOf(name+way.name, way.run)
		if err != nil {
			return err
		}
		seconds[way.name], processor[way.name] = append(seconds[way.name], c.seconds), append(processor[way.name], c.processor)
	}
	s.hasBackups = true
	return errors.Join(s.checkBackup("requeen"), s.checkBackup("local"))
}

// checkBackup fails unless a repository's newest backup holds good copies of all volumes, directories and images.
func (s *server) checkBackup(repository string) error {
	m, err := newestManifest(filepath.Join(s.bucket.dir, repository))
	if err != nil {
		return err
	}
	want, have, images := 0, 0, 0
	for _, a := range s.shape.Applications() {
		want += len(a.Sources)
		if a.Database != "" {
			want++
		}
	}
	for _, d := range m.Data {
		switch {
		case d.Missing || d.IsDoubtful():
			return fmt.Errorf("%s: the backup has no good copy of %s.%s", repository, d.Kind, d.Name)
		case d.Kind == state.DataImage:
			images++
		default:
			have++
		}
	}
	if applications := len(s.shape.Applications()); have != want || images != applications {
		return fmt.Errorf("%s: the backup holds %d of %d volumes and directories, and %d of %d images", repository, have, want, images, applications)
	}
	return nil
}
