//go:build lab

package scenario

import (
	"hash/fnv"
	"math/rand/v2"
	"strings"

	"github.com/requeen/requeen/internal/testing/seed"
)

// seeded returns a source of random numbers that begins with the seed.
func seeded() *rand.Rand { return rand.New(rand.NewPCG(uint64(seed.Value()), 0)) }

// turn says which of its points and stories make torture takes, where it takes one of several.
func turn() int { return seed.Value() }

// inTurn tells a story that both 20.10 and 28.x have on one of the two, and with the next RQ_SEED on
// the other.
func (r *stories) inTurn(name string, story func(*swarm)) {
	h := fnv.New32a()
	h.Write([]byte(name))
	on := 28
	if (int(h.Sum32()%2)+turn())%2 == 0 {
		on = 20
	}
	if strings.HasPrefix(r.t.Name(), "TestRecoveryOn28") == (on == 28) {
		r.tell(name, story)
	}
}
