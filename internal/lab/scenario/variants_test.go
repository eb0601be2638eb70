//go:build lab && torture

package scenario

import (
	"testing"

	"github.com/requeen/requeen/internal/testing/seed"
)

// drawVariant returns the variant of a scenario that the seed draws.
func drawVariant[T comparable](t *testing.T, variants ...T) T {
	t.Helper()
	variant := variants[seed.Value()%len(variants)]
	t.Logf("the seed has drawn %+v", variant)
	return variant
}
