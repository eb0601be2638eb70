package main

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"strings"
	"time"
)

const fiftyWorkers = 47

// planTimes plans a swarm of fifty nodes, declared whole and by its managers
// alone, in turn.
func (s *swarm) planTimes(ctx context.Context, rounds int) (Section, error) {
	var list []struct{ Status struct{ State string } }
	if err := s.call(ctx, "m1", http.MethodGet, "/nodes", nil, &list); err != nil {
		return Section{}, err
	}
	three, err := s.configure("three", func(text string) string { return workerBlock.ReplaceAllString(text, "") })
	if err != nil {
		return Section{}, err
	}
	all, err := s.configure("all", func(text string) string { return text })
	if err != nil {
		return Section{}, err
	}
	if err := s.calm(ctx, bootedIn); err != nil {
		return Section{}, err
	}
	if _, err := s.leader(ctx); err != nil {
		return Section{}, err
	}
	var few, many, fewCPU, manyCPU, bare []float64
	for round := range rounds {
		for turn := range 2 {
			if err := s.calm(ctx, calmIn); err != nil {
				return Section{}, err
			}
			dir, times, cpus := three, &few, &fewCPU
			if (round+turn)%2 == 1 {
				dir, times, cpus = all, &many, &manyCPU
			}
			e, err := s.requeen(ctx, dir, nil, "plan", "-out", dir+"/plan")
			if err != nil {
				return Section{}, err
			}
			*times = append(*times, rounded(e.took.Seconds()))
			*cpus = append(*cpus, rounded(e.cpu.Seconds()))
			s.say("plan, round %d of %d, %d declared nodes: %.2f s (%.2f s of processor)", round+1, rounds, declared(dir), e.took.Seconds(), e.cpu.Seconds())
		}
		took, err := s.infoOfAll(ctx)
		if err != nil {
			return Section{}, err
		}
		bare = append(bare, rounded(took.Seconds()))
		s.say("plan, round %d of %d, docker info on all nodes: %.2f s", round+1, rounds, took.Seconds())
	}
	what := fmt.Sprintf("plan of %d nodes", declared(all))
	ours := Series{fmt.Sprintf("%d nodes", declared(all)), "s", many}
	return s.section(sectionPlan, s.engine, []string{
		fmt.Sprintf("The swarm had %d nodes. Of the time of the larger plan %.2f s (median) was work of requeen's and its ssh clients' own on the processors.",
			len(list), spreadOf(manyCPU).Median),
	}, []Row{
		{What: what, Ours: ours, Other: Series{"`ssh HOST docker info` to all at once", "s", bare}, Aim: &Bound{Max: 2}},
		{What: what, Ours: ours, Other: Series{fmt.Sprintf("%d nodes", declared(three)), "s", few}},
	}), nil
}

// infoOfAll returns how long it takes to run docker info through ssh on all nodes at once.
func (s *swarm) infoOfAll(ctx context.Context) (time.Duration, error) {
	nodes, err := s.lab.Nodes()
	if err != nil {
		return 0, err
	}
	var script strings.Builder
	for _, n := range nodes {
		fmt.Fprintf(&script, "on %s docker info </dev/null >/dev/null & all+=($!)\n", n.Name)
	}
	script.WriteString(`for one in "${all[@]}"; do wait $one; done`)
	if err := s.calm(ctx, calmIn); err != nil {
		return 0, err
	}
	begin := time.Now()
	err = s.script(ctx, s.dir, script.String())
	return time.Since(begin), err
}

// declared is how many nodes a configuration declares.
func declared(dir string) int {
	text, _ := os.ReadFile(dir + "/lab.rq.hcl")
	return strings.Count("\n"+string(text), "\nnode ")
}
