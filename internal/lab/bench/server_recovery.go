package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/requeen/requeen/internal/lab"
)

// measureRecovery recovers the server in each way in turn.
func (s *server) measureRecovery(ctx context.Context, r *report) error {
	r.notes = append(r.notes, s.describe())
	if !s.hasBackups {
		if err := s.firstBackups(ctx, byWay{}, byWay{}); err != nil {
			return err
		}
	}
	want, err := s.lab.ServerChecksums(ctx, s.shape)
	if err != nil {
		return err
	}
	seconds := byWay{}
	for range s.rounds() {
		for _, way := range []string{byTheScript, throughSSH, onTheHost} {
			took, err := s.recovery(ctx, way, want)
			if err != nil {
				return err
			}
			seconds[way] = append(seconds[way], took)
		}
	}
	r.add(seconds.rows("its recovery from an empty host", &Bound{Max: 0.8})...)
	return nil
}

// recoverBy runs the commands of a way on the empty host.
func (s *server) recoverBy(ctx context.Context, way string) error {
	switch way {
	case throughSSH:
		return s.byRequeen(ctx, &loss{dir: s.config})
	case onTheHost:
		return s.typeOnHost(ctx, "requeen backup get -config -out prod -identity identity.txt -url "+s.url("local")+" -host m1=local,"+s.address("m1")+
			"; requeen -chdir=prod apply -auto-approve -approve=RQ121,RQ125")
	}
	return s.byScript(ctx, "recover; restore_swarm "+s.address("m1"))
}

// recovery destroys the host, and returns after how many seconds of a way all applications answer. It fails unless
// they then have the wanted checksums.
func (s *server) recovery(ctx context.Context, way, want string) (float64, error) {
	name := "recovery " + way
	if err := s.moveToNewHosts(ctx, lab.ServerNode); err != nil {
		return 0, err
	}
	if way == onTheHost {
		if err := errors.Join(s.installProgram(ctx), s.script(ctx, s.dir, "on m1 'umask 077; cat >identity.txt' <host-identity.txt")); err != nil {
			return 0, err
		}
	}
	if err := s.script(ctx, s.config, "rm -rf state cache; sync"); err != nil {
		return 0, err
	}
	if err := s.calm(ctx, calmIn); err != nil {
		return 0, err
	}
	var took time.Duration
	err := s.logged(name, func() (err error) {
		took, err = s.timeUntil(ctx, "all applications to answer", func(ctx context.Context) error { return s.recoverBy(ctx, way) }, s.allAnswer(name))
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
