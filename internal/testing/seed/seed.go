// Package seed is the one source of what tests draw. The seed is 0 unless RQ_SEED names another, so a
// commit that passes once passes again; make torture uses 1. Only tests may import this package.
package seed

import (
	"flag"
	"fmt"
	"os"
	"strconv"
	"sync"
	"testing"

	"pgregory.net/rapid"
)

// Value returns the seed. A test whose helpers call it calls Report.
var Value = sync.OnceValue(func() int {
	text := os.Getenv("RQ_SEED")
	n, err := strconv.ParseUint(text, 10, 30)
	if text != "" && err != nil {
		panic(fmt.Sprintf("RQ_SEED=%s is not a number from 0 to %d", text, 1<<30-1))
	}
	return int(n)
})

// Report prints the seed if the test fails.
func Report(t *testing.T) {
	t.Helper()
	t.Cleanup(func() {
		t.Helper()
		if t.Failed() {
			t.Logf("to draw the same again: RQ_SEED=%d", Value())
		}
	})
}

// Check is rapid.Check with the seed, where rapid by itself would take a random one.
func Check(t *testing.T, property func(*rapid.T)) {
	t.Helper()
	if err := seedRapid(); err != nil {
		t.Fatal(err)
	}
	Report(t)
	rapid.Check(t, property)
}

// Require fails the test at its end unless note was called with true. A property calls note with
// whether it has drawn the relevant case, since without that case it passes and shows nothing.
func Require(t *testing.T, relevant string) (note func(isRelevant bool)) {
	t.Helper()
	isDrawn := false
	t.Cleanup(func() {
		t.Helper()
		if !isDrawn && !t.Failed() {
			t.Errorf("never drawn with RQ_SEED=%d: %s", Value(), relevant)
		}
	})
	return func(isRelevant bool) { isDrawn = isDrawn || isRelevant }
}

// Sample thins a large enumeration, which calls isSampled once for each case. With RQ_SAMPLE, which
// make enumerations sets, every nth case is sampled, and the seed chooses the first. Without it all are.
func Sample(t *testing.T, n int) (isSampled func() bool) {
	t.Helper()
	if os.Getenv("RQ_SAMPLE") == "" {
		return func() bool { return true }
	}
	note, turn := Require(t, "a case of the enumeration"), Value()
	return func() bool {
		turn++
		note(turn%n == 0)
		return turn%n == 0
	}
}

// seedRapid leaves a -rapid.seed that was typed. rapid counts up from its seed, so ours are far apart.
var seedRapid = sync.OnceValue(func() error {
	if flag.Lookup("rapid.seed").Value.String() != "0" {
		return nil
	}
	return flag.Set("rapid.seed", fmt.Sprint(uint64(Value())<<32+1))
})
