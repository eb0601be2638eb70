package main

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/lab/bench/year"
)

// searchAim is how many seconds a search of a year may take.
const searchAim = 10

// search measures how long it takes to find a file in a year of backups.
func (b *bench) search(ctx context.Context, keep func(Section) error) error {
	if !b.wants(sectionSearch) {
		return nil
	}
	b.machine = thisMachine()
	dir, err := os.MkdirTemp("", "requeen-bench-")
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(dir) }()
	y := &year.Year{Dir: dir, Files: b.amounts.searchFiles, Nights: b.amounts.searchNights}
	what := fmt.Sprintf("%d nights of %d files", y.Nights, y.Files)
	b.say("making %s", what)
	if err := y.Make(ctx); err != nil {
		return b.failed(sectionSearch, err)
	}
	config := fmt.Sprintf("cluster %q {}\nnode \"m1\" {\naddress = \"127.0.0.1\"\nrole = \"manager\"\n}\nrepository \"local\" {\nurl = \"file://%s/repository\"\nplaintext = true\n}\n", year.Cluster, dir)
	if err := os.WriteFile(filepath.Join(dir, "year.rq.hcl"), []byte(config), 0o600); err != nil {
		return err
	}
	commands := [][]string{{b.program, "backup", "find", "mueller"}, {"restic", "find", "--no-lock", "--ignore-case", "*mueller*"}}
	var times [2][]float64
	for round := range b.rounds(3) {
		for turn := range commands {
			side := (round + turn) % len(commands)
			took, err := timeSearch(ctx, y, commands[side])
			if err != nil {
				return b.failed(sectionSearch, err)
			}
			b.say("%s: %.2f s", filepath.Base(commands[side][0]), took)
			times[side] = append(times[side], took)
		}
	}
	ours := Series{"backup find", "s", times[0]}
	return keep(b.section(sectionSearch, "", nil, []Row{
		{What: what, Ours: ours, Other: Series{"`restic find`", "s", times[1]}, Aim: &Bound{Max: 1}},
		{What: what, Ours: ours, Other: Series{"what it may take", "s", slices.Repeat([]float64{searchAim}, len(times[0]))}, Aim: &Bound{Max: 1, Below: true}},
	}))
}

// timeSearch returns the seconds in which a command finds the needle.
func timeSearch(ctx context.Context, y *year.Year, command []string) (float64, error) {
	cmd := exec.CommandContext(ctx, command[0], command[1:]...)
	cmd.Dir, cmd.Env = y.Dir, slices.Concat(os.Environ(), y.Env, []string{"XDG_STATE_HOME=" + y.Dir + "/state", "XDG_CACHE_HOME=" + y.Dir + "/cache"})
	begin := time.Now()
	said, err := cmd.CombinedOutput()
	if err != nil || !strings.Contains(string(said), year.Needle) {
		return 0, fmt.Errorf("%s has not found %s (%w): %.2000s", command[0], year.Needle, err, said)
	}
	return rounded(time.Since(begin).Seconds()), nil
}
