//go:build slow

package simulator_test

import (
	"context"
	"flag"
	"fmt"
	"os"
	"regexp"
	"runtime"
	"runtime/debug"
	"runtime/pprof"
	"strconv"
	"syscall"
	"testing"
	"time"
)

var growthRows = flag.String("growth", "",
	"make TestGrowth measure at full size: a pattern of its rows, such as ^volumes/plan$, or . for all")

var onlySize = flag.String("size", "",
	"make TestGrowth only run its commands, at a size such as {4 4 8 3 10}: nodes, services, volumes, backups and batches")

// dimension is one way in which a cluster grows.
type dimension struct {
	name string
	of   func(*size) *int
}

var dimensions = []dimension{
	{"nodes", func(s *size) *int { return &s.nodes }},
	{"services", func(s *size) *int { return &s.services }},
	{"volumes", func(s *size) *int { return &s.volumes }},
	{"backups", func(s *size) *int { return &s.backups }},
	{"batches", func(s *size) *int { return &s.batches }},
}

func (d dimension) times(factor int, s size) size {
	*d.of(&s) *= factor
	return s
}

// measuredCommand is a command line, and a text in its output which shows that it has done its work.
type measuredCommand struct {
	name    string
	args    []string
	prints  string
	prepare func(*grownCluster) (undo func())
}

// measuredCommands end with those that change the repository.
var measuredCommands = []measuredCommand{
	{name: "plan", args: []string{"plan", "-backup"}, prints: "prune", prepare: (*grownCluster).declareDrain},
	{name: "restore", args: []string{"plan", "-restore=latest", "-only=volume.*"}, prints: "restore-volume"},
	{name: "status", args: []string{"status"}, prints: "any second"},
	{name: "overview", args: []string{"status", "-html", "overview.html"}},
	{name: "list", args: []string{"backup", "list"}, prints: "verified"},
	{name: "wal", args: []string{"backup", "wal", "state"}, prints: "Stored the WAL", prepare: func(g *grownCluster) func() {
		g.Write(g.database(), "row")
		return g.addCopy()
	}},
	{name: "prune", args: []string{"backup", "prune", "-auto-approve"}, prints: "Deleted"},
}

// cost is what a command takes, including the answers of the simulated hosts.
type cost struct {
	processorTime time.Duration
	allocations   uint64
}

func (g *grownCluster) costSoFar() cost {
	var usage syscall.Rusage
	g.check(syscall.Getrusage(syscall.RUSAGE_SELF, &usage))
	var memory runtime.MemStats
	runtime.ReadMemStats(&memory)
	return cost{time.Duration(usage.Utime.Nano() + usage.Stime.Nano()), memory.Mallocs}
}

// measure runs a command. In a profile its samples have the tag "row".
func (g *grownCluster) measure(row string, c measuredCommand, begin func()) (spent cost) {
	if c.prepare != nil {
		defer c.prepare(g)()
	}
	begin()
	pprof.Do(g.t.Context(), pprof.Labels("row", row), func(context.Context) {
		before := g.costSoFar()
		output := g.requeen(0, c.args...)
		after := g.costSoFar()
		spent = cost{after.processorTime - before.processorTime, after.allocations - before.allocations}
		if !regexp.MustCompile(c.prints).MatchString(output) {
			g.t.Errorf("%s does not print %q:\n%s", row, c.prints, output)
		}
	})
	return spent
}

// TestGrowth makes a small cluster larger in two equal steps. The second step must not add many more allocations to a
// command than the first. With -growth it measures large clusters instead.
func TestGrowth(t *testing.T) {
	if *growthRows != "" {
		printGrowth(t, regexp.MustCompile(*growthRows))
		return
	}
	costsAt := func(t *testing.T, s size) (costs []cost) {
		withGrownCluster(t, s, func(g *grownCluster) {
			for _, c := range measuredCommands {
				costs = append(costs, g.measure(c.name, c, func() {}))
			}
		})
		return costs
	}
	if *onlySize != "" {
		var s size
		_, err := fmt.Sscanf(*onlySize, "{%d %d %d %d %d}", &s.nodes, &s.services, &s.volumes, &s.backups, &s.batches)
		must(t, err)
		costsAt(t, s)
		return
	}
	small := costsAt(t, size{nodes: 4, services: 4, volumes: 8, backups: 3, batches: 10})
	for name, sizes := range map[string][2]size{
		"nodes":                {{8, 4, 8, 3, 10}, {12, 4, 8, 3, 10}},
		"services and volumes": {{4, 24, 48, 3, 10}, {4, 44, 88, 3, 10}},
		"backups and batches":  {{4, 4, 8, 43, 410}, {4, 4, 8, 83, 810}},
	} {
		t.Run(name, func(t *testing.T) {
			medium, large := costsAt(t, sizes[0]), costsAt(t, sizes[1])
			for i, c := range measuredCommands {
				first, second, third := int64(small[i].allocations), int64(medium[i].allocations), int64(large[i].allocations)
				t.Logf("%s allocates %d, %d and %d times", c.name, first, second, third)
				if noise := second / 20; third-second > (second-first)*5/4+noise {
					t.Errorf("%s grows faster than the %s", c.name, name)
				}
			}
		})
	}
}

// printGrowth prints the processor time of the commands and the memory that they add, at a base and at ten times each
// of its dimensions.
func printGrowth(t *testing.T, rows *regexp.Regexp) {
	defer debug.SetGCPercent(debug.SetGCPercent(100)) // as in the program
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(1 << 62))
	base := size{nodes: 30, services: 100, volumes: 100, backups: 100, batches: int(historyLength / (5 * time.Minute))}
	printRows := func(name string, s size) {
		var commands []measuredCommand
		for _, c := range measuredCommands {
			if rows.MatchString(name + "/" + c.name) {
				commands = append(commands, c)
			}
		}
		if len(commands) == 0 {
			return
		}
		withGrownCluster(t, s, func(g *grownCluster) {
			for _, c := range commands {
				row := name + "/" + c.name
				var before int
				spent := g.measure(row, c, func() { before = g.resetPeakMemory() })
				fmt.Printf("%-20s %6.2f s %5d MB\n", row, spent.processorTime.Seconds(), g.peakMegabytes()-before)
			}
		})
	}
	printRows("base", base)
	for _, d := range dimensions {
		printRows(d.name, d.times(10, base))
	}
	base.batches = 10
	printRows("ten-batches", base)
}

// resetPeakMemory makes Linux forget the largest resident size of this process, and returns the current one.
func (g *grownCluster) resetPeakMemory() (megabytes int) {
	runtime.GC() // A pool keeps its buffers for two collections.
	debug.FreeOSMemory()
	g.check(os.WriteFile("/proc/self/clear_refs", []byte("5"), 0))
	return g.peakMegabytes()
}

func (g *grownCluster) peakMegabytes() int {
	status, err := os.ReadFile("/proc/self/status")
	g.check(err)
	kibibytes, err := strconv.Atoi(string(regexp.MustCompile(`VmHWM:\s*(\d+)`).FindSubmatch(status)[1]))
	g.check(err)
	return kibibytes * 1024 / 1e6
}
