package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"time"

	"github.com/requeen/requeen/internal/lab"
	"github.com/requeen/requeen/internal/state"
)

const drillNight = 5 * time.Minute // as init writes it

// drills measures the drills of the ordinary server's applications, by the schedule and by hand.
func (b *bench) drills(ctx context.Context, keep func(Section) error) error {
	if !b.wants(sectionDrills) {
		return nil
	}
	s := &server{shape: b.serverShape()}
	defer s.down()
	var err error
	if s.swarm, err = b.upAlone(ctx, labDrills); err == nil {
		err = s.report(sectionDrills, keep, func(r *report) error { return s.measureDrills(ctx, r) })
	}
	return b.failed(sectionDrills, err)
}

func (s *server) measureDrills(ctx context.Context, r *report) error {
	if err := s.deploy(ctx); err != nil {
		return err
	}
	if err := s.installSchedule(ctx); err != nil {
		return err
	}
	spent, err := s.scheduledDrills(ctx)
	if err != nil {
		return err
	}
	all, slowest, total := s.shape.Applications(), 0.0, 0.0
	r.notes = append(r.notes, s.describe(), fmt.Sprintf("In two minutes the schedule proved %d of the %d applications.", len(spent), len(all)))
	for _, a := range []lab.Application{all[0], all[len(all)-1]} {
		drill, restore, err := s.drillAndRestore(ctx, a)
		if err != nil {
			return err
		}
		what := "drill of an application with files"
		if a.Database != "" {
			what += " and PostgreSQL"
		}
		r.add(compared(what, "s", []float64{drill}, "its restore", []float64{restore}, &Bound{Max: 1.5}))
		slowest = max(slowest, drill)
	}
	for _, seconds := range spent {
		slowest, total = max(slowest, seconds), total+seconds
	}
	total += float64(len(all)-len(spent)) * slowest
	nights := math.Ceil(total / max(drillNight.Seconds()-slowest, slowest)) // a night's last drill may not end
	r.add(compared("nights of five minutes until all 20 are proved", "nights", []float64{nights}, "a week", []float64{7}, &Bound{Max: 1}))
	return nil
}

// scheduledDrills runs a night with two minutes for drills, and returns the seconds of those that were proofs.
func (s *server) scheduledDrills(ctx context.Context) (spent []float64, err error) {
	if err := s.script(ctx, s.config, `sed -i '/time_per_day/s/5m/2m/' `+configFile); err != nil {
		return nil, err
	}
	if _, err := s.requeen(ctx, s.config, nil, "apply", "-auto-approve"); err != nil {
		return nil, err
	}
	if _, err := s.seconds("night with drills", func() error { return s.script(ctx, s.dir, "on m1 '"+scheduledNight+" -last=/run/last'") }); err != nil {
		return nil, err
	}
	files, _ := filepath.Glob(filepath.Join(s.bucket.dir, "requeen", "*", "proofs", "*.json"))
	if len(files) == 0 {
		return nil, errors.New("the night has drilled nothing")
	}
	var proofs []state.Proof
	text, err := os.ReadFile(files[len(files)-1])
	if err := errors.Join(err, json.Unmarshal(text, &proofs)); err != nil {
		return nil, err
	}
	for i, p := range proofs {
		if wasPostponed := i == 0 && len(proofs) > 1 && p.IsPostponed(); wasPostponed {
			continue
		}
		if p.Result != state.Proved {
			return nil, fmt.Errorf("%s was not proved: %s", p.Application, p.Reason)
		}
		spent = append(spent, p.Spent.Seconds())
	}
	return spent, nil
}

// drillAndRestore returns the seconds of an application's drill, and of its restore after it was deleted.
func (s *server) drillAndRestore(ctx context.Context, a lab.Application) (drill, restore float64, err error) {
	m, err := newestManifest(filepath.Join(s.bucket.dir, "requeen"))
	if err != nil {
		return 0, 0, err
	}
	timed := func(name string, args ...string) (float64, error) {
		return s.seconds(name+" of "+a.Name, func() error {
			_, err := s.requeen(ctx, s.config, nil, append(args, "-only=application."+a.Name)...)
			return err
		})
	}
	if drill, err = timed("drill", "backup", "drill", m.ID); err != nil {
		return 0, 0, err
	}
	if _, err := s.lab.Run(ctx, "m1", fmt.Sprintf(`set -e; docker stack rm %[1]s
while [ -n "$(docker ps -aq --filter name=%[1]s_; docker network ls -q --filter name=%[1]s_)" ]; do sleep 0.2; done
docker volume ls -q --filter name=%[1]s_ | xargs docker volume rm; rm -r /srv/%[1]s; docker rmi %[2]s`, a.Name, a.Image)); err != nil {
		return 0, 0, err
	}
	if restore, err = timed("restore", "apply", "-auto-approve", "-restore="+m.ID); err != nil {
		return 0, 0, err
	}
	return drill, restore, s.lab.WaitServer(ctx, s.shape)
}
