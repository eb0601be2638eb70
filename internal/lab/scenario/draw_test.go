//go:build lab

package scenario

import (
	"hash/fnv"
	"math/rand/v2"

	"github.com/requeen/requeen/internal/testing/seed"
)

// draw returns a number below n. The draws of different names are independent, so over seeds every combination is reached.
func draw(name string, n int) int {
	h := fnv.New64a()
	h.Write([]byte(name))
	return rand.New(rand.NewPCG(uint64(seed.Value()), h.Sum64())).IntN(n)
}

// drawFrom returns one of the choices.
func drawFrom[T any](name string, choices ...T) T { return choices[draw(name, len(choices))] }
