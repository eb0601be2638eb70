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

// bench is one run of this program.
type bench struct {
	program   string // requeen
	baseline  string // another build of requeen, or ""
	restic    string // a current one; "" to build it
	out       string // directory of the results
	page      string // file that tells them
	readme    string // file with the key figures
	logs      string // directory
	steps     int    // that have a log
	only      string // sections with commas between them, or empty for all
	storage   string // the only kind in large-data, or empty for all
	amounts   amounts
	quick     bool
	number    int   // of rounds
	bytes     int64 // of the large volume, and of the three managers
	keep      bool
	began     time.Time
	durations []string // of the sections so far
	machine   Machine  // as the section found it
}

// amounts are the sizes that flags can change.
type amounts struct {
	server, rollback, large, database int64 // bytes
	sources, files                    int
}

func main() {
	b := &bench{began: time.Now()}
	flag.StringVar(&b.program, "program", "bin/requeen", "the built `FILE` to measure (make build)")
	flag.StringVar(&b.out, "results", "internal/lab/bench", "`DIR` in which results.json is written")
	flag.StringVar(&b.page, "page", "docs/reference/performance.md", "`FILE` in which the results are told")
	flag.StringVar(&b.only, "only", "", "measure only these `SECTIONS`, separated by commas, and keep the others: "+strings.Join(sectionNames(), ", "))
	flag.BoolVar(&b.quick, "quick", false, "one round of everything, to try it; writes no results")
	flag.IntVar(&b.number, "rounds", 3, "measure `N` rounds of everything")
	flag.Int64Var(&b.bytes, "archive-bytes", volumeBytes, "`N` bytes of data in "+sectionIncremental+" and "+sectionApplications)
	flag.BoolVar(&b.keep, "keep", false, "leave the labs, for another run with -keep")
	flag.StringVar(&b.readme, "readme", "README.md", "`FILE` that gets the key figures")
	flag.StringVar(&b.logs, "logs", filepath.Join("bin", "bench-logs", b.began.UTC().Format("20060102-150405")), "`DIR` for the output and the RQ_LOG of each step")
	flag.Int64Var(&b.amounts.server, "server-bytes", 400_000_000, "`N` bytes of files on the ordinary server")
	flag.IntVar(&b.amounts.sources, "server-sources", 60, "`N` volumes and directories on the ordinary server")
	flag.IntVar(&b.amounts.files, "files", 200_000, "`N` files in "+sectionManyFiles)
	flag.Int64Var(&b.amounts.rollback, "rollback-bytes", smallApplication, "`N` bytes of files in "+sectionRollback+" and "+sectionMove)
	flag.Int64Var(&b.amounts.large, "large-bytes", largeDataBytes, "`N` bytes of files in "+sectionLargeData+" and "+sectionGrowth)
	flag.Int64Var(&b.amounts.database, "database-bytes", databaseBytes, "`N` bytes of rows in "+sectionPostgreSQL)
	flag.Func("baseline", "another built `FILE` to compare with in "+sectionFixedCost, func(file string) (err error) {
		if b.baseline, err = filepath.Abs(file); err == nil {
			_, err = os.Stat(file)
		}
		return err
	})
	flag.StringVar(&b.storage, "storage", "", "measure "+sectionLargeData+" only with this `KIND`, sftp or bucket; for -quick")
	flag.StringVar(&b.restic, "restic", "", "a `PROGRAM` of restic 0.17 or later for schedules and "+sectionRollback+"; without it one is built")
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
	isUnknown := func(name string) bool { return !slices.Contains(sectionNames(), name) }
	if flag.NArg() > 0 || b.only != "" && slices.ContainsFunc(strings.Split(b.only, ","), isUnknown) {
		return fmt.Errorf("-only takes some of %s, and nothing follows the flags", strings.Join(sectionNames(), ", "))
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
		return errors.Join(results.save(b.out, b.page), results.saveReadme(b.readme))
	}
	var errs []error
	for _, g := range groups {
		errs = append(errs, b.measureGroup(ctx, g, keep))
	}
	b.say("done: %s", strings.Join(b.durations, ", "))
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
	return b.only == "" && section != sectionGrowth || slices.Contains(strings.Split(b.only, ","), section)
}

// rounds is how often something is measured.
func (b *bench) rounds() int {
	if b.quick {
		return 1
	}
	return b.number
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
