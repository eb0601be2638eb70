package clusterlock

import (
	"crypto/rand"
	"encoding/json"

	"github.com/requeen/requeen/internal/base/process"
	"github.com/requeen/requeen/internal/state"
)

// record is what the place keeps. Without a nonce nobody holds the lock, and the number
// is that of the last run which did: numbers only rise, so that hosts can order runs by
// them (safety rule 20).
type record struct {
	state.Lock
	Nonce   string     `json:"nonce,omitempty"` // tells the holder its own
	Process process.ID `json:"process,omitzero"`
	Beat    uint64     `json:"beat,omitempty"` // rises as long as the holder lives
}

func (r record) held() bool { return r.Nonce != "" }

func (r record) String() string {
	data, _ := json.Marshal(r) // of texts, times and numbers: it never fails
	return string(data)
}

// free is the record of a lock that nobody holds.
func free(number uint64) string {
	data, _ := json.Marshal(map[string]uint64{"number": number})
	return string(data)
}

// unreadableNonce marks the record of a value that can't be read.
const unreadableNonce = "unreadable"

// parse reads a value. One that can't be read may be a newer release's lock, so it counts as held. Like any other
// lock, it is taken over once it has not changed for state.LockStale.
func parse(value string) record {
	var r record
	if value != "" && json.Unmarshal([]byte(value), &r) != nil {
		return record{Lock: state.Lock{Owner: "a run whose lock can't be read"}, Nonce: unreadableNonce}
	}
	return r
}

// Holder is the lock that a value says is held; nil where no run holds it, or one that
// has provably ended. Only Take can tell whether an unreadable value has a holder.
func Holder(value string) *state.Lock {
	r := parse(value)
	if !r.held() || r.Nonce == unreadableNonce || r.Process.Gone() {
		return nil
	}
	return &r.Lock
}

// NewNonce names a process so that it knows its own record again.
func NewNonce() string { return rand.Text() }
