//go:build lab

package scenario

import (
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/seed"
)

// budgets are what each test may take on two cores beside the other lab. make test
// has 40 minutes for all of it, the first build and the unit tests included.
var budgets = map[string]time.Duration{
	"TestPlainOn20":            200 * time.Second,
	"TestPlainOn28":            400 * time.Second,
	"TestAutolockedOn28":       210 * time.Second,
	"TestApplications":         260 * time.Second,
	"TestDatabases":            130 * time.Second,
	"TestDataIncremental":      260 * time.Second,
	"TestFirstHour":            200 * time.Second,
	"TestDemo":                 130 * time.Second,
	"TestRecoveryOn28":         740 * time.Second,
	"TestShapeOn28":            280 * time.Second,
	"TestRecoveryShapes":       100 * time.Second,
	"TestRecoveryOfLiveCopies": 110 * time.Second,
	"TestSchedule":             80 * time.Second,
	"TestData":                 210 * time.Second,
	"TestKeptOn28":             120 * time.Second,
}

// onlyTortured are tests that make torture alone runs: they cost make test nothing.
var onlyTortured = map[string]time.Duration{
	"TestDumps":                 5 * time.Minute,
	"TestOrdinaryServer":        10 * time.Minute,
	"TestRecoveryWithOthers":    15 * time.Minute,
	"TestApplicationsOn29":      8 * time.Minute,
	"TestAutolockedOn20":        4 * time.Minute,
	"TestDatabaseKinds":         15 * time.Minute,
	"TestEngineFailures":        12 * time.Minute,
	"TestRecoveryOn20":          10 * time.Minute,
	"TestRecoveryOn29":          18 * time.Minute,
	"TestRecoveryRefusedOn28":   10 * time.Minute,
	"TestScheduleAfterRecovery": 10 * time.Minute,
	"TestRescue":                10 * time.Minute,
	"TestScheduleAuthorize":     10 * time.Minute,
	"TestShapePorts":            13 * time.Minute,
	"TestClosedPort":            8 * time.Minute,
	"TestStalledSwarm":          12 * time.Minute,
	"TestArchitectures":         10 * time.Minute,
	"TestPackage":               10 * time.Minute,
	"TestContainer":             15 * time.Minute,
	"TestNotifications":         8 * time.Minute,
	"TestOneMoment":             10 * time.Minute,
	"TestScheduleRehearsal":     6 * time.Minute,
	"TestIncrementalUpkeep":     4 * time.Minute,
}

// The recoveries and the others run side by side, each in one lab after the other.
const budgetOfEach = 31 * time.Minute

func TestBudgets(t *testing.T) {
	sums := map[string]time.Duration{}
	for name, d := range budgets {
		lane := "the others"
		if strings.HasPrefix(name, "TestRecovery") || strings.HasPrefix(name, "TestData") || name == "TestKeptOn28" { // as in the Makefile
			lane = "the recoveries"
		}
		sums[lane] += d
	}
	for lane, sum := range sums {
		if sum > budgetOfEach {
			t.Errorf("the budgets of %s sum up to %s, more than %s", lane, sum, budgetOfEach)
		}
	}
}

// budget prints at the test's end what it took and what it may take, a subtest
// with a lab of its own what its test may. After a failure it prints the seed.
func budget(t *testing.T) {
	t.Helper()
	name, _, _ := strings.Cut(t.Name(), "/")
	limit, ok := budgets[name]
	if !ok {
		limit, ok = onlyTortured[name]
	}
	if !ok {
		t.Fatalf("%s declares no budget", name)
	}
	seed.Report(t)
	begin := time.Now()
	t.Cleanup(func() {
		t.Logf("%s took %.0f s of its %.0f s", t.Name(), time.Since(begin).Seconds(), limit.Seconds())
	})
}
