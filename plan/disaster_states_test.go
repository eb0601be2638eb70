package plan_test

import (
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/testing/plantest"
	"github.com/requeen/requeen/schema"
)

// The states of a manager before the plan. A manager that forgot its swarm lacks
// docker-state.json, an orphaned one has it; an empty one was wiped.
var managerStates = []string{"active", "stopped", "locked", "empty", "unreachable", "orphaned", "forgot"}

// The states of a worker.
var workerStates = []string{"up", "stopped", "unreachable", "unknown"}

// usual are those of them that let engines be started and unlocked.
func usual() [][]string {
	return slices.DeleteFunc(plantest.Allowances(), func(allow []string) bool {
		return !slices.Contains(allow, schema.AllowStart) || !slices.Contains(allow, schema.AllowUnlock)
	})
}

// tuples are all lists of n words.
func tuples(words []string, n int) [][]string {
	if n == 0 {
		return [][]string{{}}
	}
	var list [][]string
	for _, rest := range tuples(words, n-1) {
		for _, w := range words {
			list = append(list, append(rest[:len(rest):len(rest)], w))
		}
	}
	return list
}

// sorted tells whether a list is in the order of words.
func sorted(words, list []string) bool {
	return slices.IsSortedFunc(list, func(a, b string) int { return slices.Index(words, a) - slices.Index(words, b) })
}

// canonical are the tuples of managers of which every other one is a renaming: they
// differ in nothing but their states, except that a backup is of m1.
func canonical(managers int, backup string) [][]string {
	if backup == "" {
		return plantest.Lots(managerStates, managers)
	}
	var list [][]string
	for _, own := range managerStates {
		for _, rest := range plantest.Lots(managerStates, managers-1) {
			list = append(list, append([]string{own}, rest...))
		}
	}
	return list
}

// emergencies are all that there are of those managers and workers on those terms.
// Who leads is told apart where a backup is of the leader or of a follower, and whose
// log is furthest where a survivor is to be chosen.
func emergencies(managers, workers []string, on plantest.Terms) []plantest.Emergency {
	if strings.Contains(strings.Join(managers, " "), "locked") && !on.Autolock || on.Dead && !slices.Contains(managers, "unreachable") {
		return nil
	}
	e := plantest.Emergency{Managers: managers, Workers: workers, Ahead: -1, Terms: on}
	list := []plantest.Emergency{e}
	c := e.Count()
	if last := lastOf(managers, "active"); on.Backup != "" && c.Running >= c.Quorum && managers[0] == "active" && last > 0 {
		e.Leads = last
		list = append(list, e)
	}
	if e.Leads = 0; c.Running+c.Startable < c.Quorum && c.Logs > 1 {
		for _, what := range managerStates {
			if e.Ahead = lastOf(managers, what); e.Ahead >= 0 && what != "empty" && what != "unreachable" {
				list = append(list, e)
			}
		}
	}
	return list
}

func lastOf(list []string, word string) int {
	for i := len(list) - 1; i >= 0; i-- {
		if list[i] == word {
			return i
		}
	}
	return -1
}
