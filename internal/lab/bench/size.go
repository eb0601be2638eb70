package main

import (
	"context"
	"os"
)

// measureSize compares the program with the lab's Docker client.
func (s *server) measureSize(ctx context.Context, r *report) error {
	info, err := os.Stat(s.program)
	if err != nil {
		return err
	}
	client, err := s.sumOf(ctx, "stat -L -c %s /usr/bin/docker")
	if err != nil {
		return err
	}
	ours := Series{"requeen", "bytes", []float64{float64(info.Size())}}
	r.add(Row{What: "size of the program", Ours: ours, Other: Series{"docker (the client)", "bytes", []float64{client}}},
		Row{What: "size of the program", Ours: ours, Other: Series{"what it may take", "bytes", []float64{80e6}}, Bound: &Bound{Max: 1}})
	return nil
}
