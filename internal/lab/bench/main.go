package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"
)

const (
	labOne         = "bn1" // one manager and a worker
	labThree       = "bn3"
	labFifty       = "bn50"
	labLost        = "bnlost"
	labShop        = "bnshop"
	labFound       = "bnfound"
	labDatabase    = "bndb"
	labHistory     = "bnyear"
	labIncremental = "bninc"
	labServer      = "bnserver"
	labSources     = "bnmany"
	labMove        = "bnmove"
	labRollback    = "bnback"
	labMemory      = "bnmem"
	labDrills      = "bndrill"
	labHourly      = "bnhour"
	labPage        = "bnpage"
	labWriter      = "bnwrite"

	smallSize = "128 MB of preallocated log"
)

var largeSize = fmt.Sprintf("%d services and %d secrets", manyServices, manySecrets)

// bench is one run of this program.
type bench struct {
	program  string // requeen
	restic   string // a current one; "" to build it
	out      string // directory of the results
	page     string // file that tells them
	readme   string // file with the headline
	logs     string // directory
	steps    int    // that have a log
	only     string // sections with commas between them, or empty for all
	amounts  amounts
	quick    bool
	number   int   // of rounds, 0 for each section's own
	bytes    int64 // that are archived or recovered, 0 for the section's own
	services int   // whose sources are found
	keep     bool
	began    time.Time
	machine  Machine // as the section found it
}

// amounts are the sizes of the sections about the server and the application that writes.
type amounts struct {
	server, media, writing, move, rollback int64 // bytes
	sources, files, memoryFiles            int
	searchFiles, searchNights              int
}

func main() {
	b := &bench{began: time.Now()}
	flag.StringVar(&b.program, "program", "bin/requeen", "the built `FILE` to measure (make build)")
	flag.StringVar(&b.out, "results", "internal/lab/bench", "`DIR` in which results.json is written")
	flag.StringVar(&b.page, "page", "docs/reference/performance.md", "`FILE` in which the results are told")
	flag.StringVar(&b.only, "only", "", "measure only these `SECTIONS`, separated by commas, and keep the others: "+strings.Join(sections, ", "))
	flag.BoolVar(&b.quick, "quick", false, "one round of everything, to try it; writes no results")
	flag.IntVar(&b.number, "rounds", 0, "measure `N` rounds of everything, not as many as each section has")
	flag.Int64Var(&b.bytes, "archive-bytes", 0, "measure with `N` bytes of data, not with as many as each section has")
	flag.IntVar(&b.services, "services", foundServices, "find the volumes of `N` services")
	flag.BoolVar(&b.keep, "keep", false, "leave the labs, for another run with -keep")
	flag.StringVar(&b.readme, "readme", "README.md", "`FILE` that gets the headline")
	flag.StringVar(&b.logs, "logs", filepath.Join("bin", "bench-logs", b.began.UTC().Format("20060102-150405")), "`DIR` for the output and the RQ_LOG of each step")
	flag.Int64Var(&b.amounts.server, "server-bytes", 400_000_000, "`N` bytes of files on the ordinary server")
	flag.IntVar(&b.amounts.sources, "server-sources", 60, "`N` volumes and directories on the ordinary server")
	flag.Int64Var(&b.amounts.media, "media-bytes", 10_000_000_000, "`N` bytes in the further volume of "+sectionServerMedia)
	flag.IntVar(&b.amounts.files, "files", 200_000, "`N` files in "+sectionStandstill)
	flag.IntVar(&b.amounts.memoryFiles, "memory-files", 500_000, "`N` files in "+sectionNightMemory)
	flag.Int64Var(&b.amounts.writing, "writing-bytes", largeBytes, "`N` bytes in "+sectionWriting)
	flag.Int64Var(&b.amounts.move, "move-bytes", 10_000_000_000, "`N` bytes of files in "+sectionMove+"; its database has a tenth of that")
	flag.Int64Var(&b.amounts.rollback, "rollback-bytes", 10_000_000_000, "`N` bytes of files in "+sectionRollback+"; "+sectionRollbackSmall+" has a tenth of that")
	flag.StringVar(&b.restic, "restic", "", "a `PROGRAM` of restic 0.17 or later for "+sectionRollback+" and "+sectionNightMemory+"; without it one is built")
	flag.IntVar(&b.amounts.searchFiles, "search-files", 100_000, "`N` files in "+sectionSearch)
	flag.IntVar(&b.amounts.searchNights, "search-nights", historyBackups, "`N` backups in "+sectionSearch)
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := b.run(ctx)
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "bench:", err)
		os.Exit(1)
	}
}

// run measures, and fails when a section fails or breaks a bound. The other sections are measured all the same.
func (b *bench) run(ctx context.Context) error {
	isUnknown := func(name string) bool { return !slices.Contains(sections, name) }
	if flag.NArg() > 0 || b.only != "" && slices.ContainsFunc(strings.Split(b.only, ","), isUnknown) {
		return fmt.Errorf("-only takes some of %s, and nothing follows the flags", strings.Join(sections, ", "))
	}
	program, err := filepath.Abs(b.program)
	if err != nil {
		return err
	}
	if _, err := os.Stat(program); err != nil {
		return fmt.Errorf("there is no program to measure: %w; build it: make build", err)
	}
	b.program = program
	if b.logs, err = filepath.Abs(b.logs); err != nil {
		return err
	}
	results, err := load(b.out)
	if err != nil {
		return err
	}
	var broken []string
	keep := func(s Section) error {
		fmt.Print("\n" + tableHead)
		s.writeRows(os.Stdout)
		fmt.Println()
		broken = append(broken, s.broken()...)
		if b.quick {
			return nil
		}
		results.put(s)
		return errors.Join(results.save(b.out, b.page), results.saveHeadline(b.readme))
	}
	var errs []error
	for _, measure := range []func(context.Context, func(Section) error) error{
		b.serverSections, b.serverStorage, b.hourly, b.nightMemory, b.drills, b.writers, b.move, b.rollbacks,
		b.small, b.lives, b.recoveries, b.fifty, b.finding, b.database, b.applications, b.history, b.archives, b.incremental, b.snapshots, b.search, b.pageViews,
	} {
		if errs = append(errs, measure(ctx, keep)); ctx.Err() != nil {
			break
		}
	}
	b.say("done")
	if b.steps > 0 {
		b.say("the logs are in %s", b.logs)
	}
	switch {
	case b.quick:
		b.say("one round is no result: nothing was written or judged")
	case len(broken) > 0:
		errs = append(errs, errors.New("a bound is broken:\n  "+strings.Join(broken, "\n  ")))
	}
	return errors.Join(errs...)
}

// failed prints the error of a section at once, since other sections follow, and returns a short one for the end.
func (b *bench) failed(section string, err error) error {
	if err == nil {
		return nil
	}
	b.say("%s has failed: %v", section, err)
	return fmt.Errorf("%s has failed; see above", section)
}

func (b *bench) wants(section string) bool {
	return b.only == "" || slices.Contains(strings.Split(b.only, ","), section)
}

// rounds is how often something is measured.
func (b *bench) rounds(n int) int {
	switch {
	case b.quick:
		return 1
	case b.number > 0:
		return b.number
	}
	return n
}

// say tells how far it is.
func (b *bench) say(format string, args ...any) {
	fmt.Printf("%6.1f s  %s\n", time.Since(b.began).Seconds(), fmt.Sprintf(format, args...))
}

// section joins what was measured with what it was measured on.
func (b *bench) section(name, engine string, notes []string, rows []Row) Section {
	command := "make bench"
	if b.only != "" {
		command = "go run ./internal/lab/bench -only " + name
	}
	return Section{Name: name, Made: time.Now().UTC().Format(time.DateOnly), Command: command,
		Machine: b.machine, Engine: engine, Notes: notes, Rows: rows}
}

// small measures on swarms that are small, and become large ones.
func (b *bench) small(ctx context.Context, keep func(Section) error) error {
	down, memory, size := b.wants(sectionDowntime), b.wants(sectionMemory), b.wants(sectionSize)
	if !down && !memory && !size {
		return nil
	}
	b.machine = thisMachine()
	var all []*stops
	for _, l := range []struct {
		name     string
		managers int
		rounds   int
	}{{labOne, 1, 9}, {labThree, 3, 5}} {
		s, list, err := b.stopsOn(ctx, l.name, l.managers, l.rounds, down || memory)
		if s == nil {
			return err
		}
		all = append(all, list...)
		if err == nil && l.managers == 3 {
			err = s.keepStops(ctx, all, keep)
		}
		s.down()
		if err != nil {
			return err
		}
	}
	return nil
}

// stopsOn makes a lab and measures its backups at both sizes.
func (b *bench) stopsOn(ctx context.Context, name string, managers, rounds int, measure bool) (*swarm, []*stops, error) {
	s, err := b.up(ctx, name, managers, 1)
	if err != nil || !measure {
		return s, nil, err
	}
	small, err := s.stopsOf(ctx, smallSize, s.rounds(rounds))
	if err != nil {
		return s, nil, err
	}
	if err := s.fill(ctx, manyServices, manySecrets); err != nil {
		return s, nil, err
	}
	large, err := s.stopsOf(ctx, largeSize, s.rounds(rounds))
	return s, []*stops{small, large}, err
}

// keepStops makes sections of all that was measured: the time, of the same
// backups the memory, and the size.
func (s *swarm) keepStops(ctx context.Context, all []*stops, keep func(Section) error) error {
	var down, memory []Row
	var notes []string
	for _, o := range all {
		for _, b := range o.backups {
			if b.plan.memory == 0 || b.apply.memory == 0 {
				return fmt.Errorf("requeen took no more memory than the %s of this program, and can't be told from it", megabytes(ownPeak()))
			}
		}
		down, memory = append(down, o.downtimeRows()...), append(memory, o.memoryRows()...)
		if o.judged {
			notes = append(notes, fmt.Sprintf("At %s, %s.", o.size, o.note()))
		}
	}
	if s.wants(sectionDowntime) {
		if err := keep(s.section(sectionDowntime, s.engine, notes, down)); err != nil {
			return err
		}
	}
	if s.wants(sectionMemory) {
		if err := keep(s.section(sectionMemory, s.engine, notes, memory)); err != nil {
			return err
		}
	}
	if !s.wants(sectionSize) {
		return nil
	}
	size, err := s.size(ctx)
	if err != nil {
		return err
	}
	return keep(size)
}

// fifty measures plans on a swarm of fifty nodes.
func (b *bench) fifty(ctx context.Context, keep func(Section) error) error {
	if !b.wants(sectionPlan) {
		return nil
	}
	putBack, err := b.raiseLimits()
	if err != nil {
		return err
	}
	defer putBack()
	b.machine = thisMachine()
	s, err := b.up(ctx, labFifty, 3, fiftyWorkers)
	if s != nil {
		defer s.down()
	}
	if err != nil {
		return err
	}
	section, err := s.planTimes(ctx, b.rounds(11))
	if err != nil {
		return err
	}
	return keep(section)
}
