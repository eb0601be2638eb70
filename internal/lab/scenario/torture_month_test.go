//go:build lab && torture

package scenario

import (
	"fmt"
	"testing"

	"github.com/requeen/requeen/internal/lab"
	"github.com/requeen/requeen/internal/testing/seed"
)

// TestShortMonth is the month of TestThreeManagers alone.
func TestShortMonth(t *testing.T) { newMonthSwarm(t, "ms").month(shortMonth) }

// TestLongMonth has each edit and each event, in the order that the seed draws.
func TestLongMonth(t *testing.T) { newMonthSwarm(t, "ml").month(longMonth) }

// newMonthSwarm names the lab by the seed, so that several seeds can run at once.
func newMonthSwarm(t *testing.T, prefix string) *swarm {
	return newSwarm(t, lab.Options{Name: fmt.Sprint(prefix, seed.Value()), Suite: "sid", Managers: 3, Workers: 1})
}
