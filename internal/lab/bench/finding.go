package main

import (
	"context"
	"fmt"
	"regexp"

	"github.com/requeen/requeen/internal/lab"
)

const foundServices = 200 // each has two volumes

var backupBlock = regexp.MustCompile(`(?ms)^backup "state" \{.*?^\}\n`)

// finding measures what it adds to a plan that requeen finds the applications' sources.
func (b *bench) finding(ctx context.Context, keep func(Section) error) error {
	if !b.wants(sectionFinding) {
		return nil
	}
	b.machine = thisMachine()
	s, err := b.up(ctx, labFound, 1, 3)
	if s != nil {
		defer s.down()
	}
	if err != nil {
		return err
	}
	if err := s.runWithVolumes(ctx, b.services); err != nil {
		return err
	}
	ways := []*planWay{
		{what: "no backup block", edit: func(text string) string { return backupBlock.ReplaceAllString(text, "") }},
		{what: "the first backup is due", edit: withApplications},
		{what: "a backup holds all of them", edit: withApplications},
	}
	for i := range ways {
		if ways[i].dir, err = s.configure(fmt.Sprint("way", i), ways[i].edit); err != nil {
			return err
		}
	}
	e, err := s.requeen(ctx, ways[2].dir, nil, "apply", "-auto-approve")
	if err != nil {
		return err
	}
	b.say("their backup took %.0f s", e.took.Seconds())
	if err := s.planInTurn(ctx, ways, b.rounds(11)); err != nil {
		return err
	}
	var rows []Row
	for _, way := range ways[1:] {
		rows = append(rows, Row{What: fmt.Sprintf("%d services and %d volumes, %s", b.services, 2*b.services, way.what),
			Ours: Series{"`applications {}`", "s", way.times}, Other: Series{ways[0].what, "s", ways[0].times}, Bound: &Bound{Max: 1.25}})
	}
	return keep(s.section(sectionFinding, s.engine, nil, rows))
}

// planWay is a configuration, with the time of its plan in each round.
type planWay struct {
	what, dir string
	edit      func(string) string
	times     []float64
}

// planInTurn plans every way in each round, in changing order.
func (s *swarm) planInTurn(ctx context.Context, ways []*planWay, rounds int) error {
	for round := range rounds {
		for turn := range ways {
			way := ways[(round+turn)%len(ways)]
			if err := s.calm(ctx, calmIn); err != nil {
				return err
			}
			e, err := s.requeen(ctx, way.dir, nil, "plan")
			if err != nil {
				return err
			}
			way.times = append(way.times, rounded(e.took.Seconds()))
			s.say("plan, round %d of %d, %s: %.2f s (%.2f s of processor)", round+1, rounds, way.what, e.took.Seconds(), e.cpu.Seconds())
		}
	}
	return nil
}

// runWithVolumes starts services of one task with two volumes each, and writes a file into every volume.
func (s *swarm) runWithVolumes(ctx context.Context, services int) error {
	s.say("starting %d services with two volumes each", services)
	script := fmt.Sprintf(`set -e
for i in $(seq %d); do
	docker service inspect app-$i >/dev/null 2>&1 || docker service create -dq --no-resolve-image --name app-$i \
		--mount src=app-$i-data,dst=/data --mount src=app-$i-files,dst=/files %s
done`, services, lab.Image)
	if _, err := s.lab.Run(ctx, "m1", script); err != nil {
		return err
	}
	if err := s.eventually(ctx, bootedIn, "their tasks", func() bool { return s.lab.WaitServices(ctx, "m1") == nil }); err != nil {
		return err
	}
	for _, node := range []string{"w1", "w2", "w3"} {
		if _, err := s.lab.Run(ctx, node, `for v in $(docker volume ls -q); do echo $v >/var/lib/docker/volumes/$v/_data/name; done`); err != nil {
			return err
		}
	}
	return nil
}
