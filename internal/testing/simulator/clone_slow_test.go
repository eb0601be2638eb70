//go:build slow

package simulator_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/testing/simulator"
)

// TestKilledRunsWithJournalAndFromClone runs each script that kills a run in two ways. Both must keep all invariants, and
// end well. The expectations of a script only count for the way in which it is written.
func TestKilledRunsWithJournalAndFromClone(t *testing.T) {
	count := 0
	for _, s := range slices.Concat(readScripts(t, "testdata/*.sim"), readScripts(t, "testdata/slow/*.sim")) {
		lines := lists.Filter(strings.Split(s.text, "\n"), func(line string) bool { return line != "" && line[0] != '#' })
		if !slices.ContainsFunc(lines, isKill) {
			continue
		}
		count++
		for way, events := range map[string][]string{"journal": withJournal(lines), "clone": fromClone(lines)} {
			t.Run(s.name+"/"+way, func(t *testing.T) {
				isAsWritten := slices.Equal(events, lines)
				run, err := simulate(t, func(r *simulator.Run) error {
					if isAsWritten {
						return r.Play(s.text)
					}
					return playToEnd(r, events)
				})
				if err != nil || *printsLog {
					t.Log(run.Log.String())
				}
				must(t, err)
			})
		}
	}
	if count == 0 {
		t.Fatal("no script kills a run")
	}
}

func isKill(line string) bool { return strings.HasPrefix(line, "kill ") }

func isClone(line string) bool { return line == "clone" || line == "previous-clone" }

func withJournal(lines []string) []string { return slices.DeleteFunc(slices.Clone(lines), isClone) }

// fromClone adds a clone after each killed command, unless the script has one before its next command.
func fromClone(lines []string) (events []string) {
	isArmed, needsClone := false, false
	for _, line := range lines {
		if isCommand(line) {
			if needsClone {
				events = append(events, "clone")
			}
			isArmed, needsClone = false, isArmed
		}
		isArmed, needsClone = isArmed || isKill(line), needsClone && line != "clone"
		events = append(events, line)
	}
	return events
}

// isCommand reports whether an event runs requeen.
func isCommand(line string) bool {
	commands := []string{"apply", "apply-saved", "backup", "check", "move", "requeen", "restore", "save-plan", "status"}
	return slices.Contains(commands, strings.Fields(line)[0])
}

// playToEnd plays the events that are applicable, without the expectations, and then checks the cluster. That a
// fault is hit is an expectation, too: a clone may be refused before it makes the call.
func playToEnd(r *simulator.Run, events []string) error {
	for _, line := range events {
		if strings.HasPrefix(line, "expect ") {
			continue
		}
		if err := r.Do(line); err != nil && !errors.Is(err, simulator.ErrNotApplicable) {
			return fmt.Errorf("%s: %w", line, err)
		}
	}
	return r.Replay([]string{"check"})
}
