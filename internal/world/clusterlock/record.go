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

// parse reads a value. One that can't be read holds nobody off: only requeen writes
// there, and what somebody else put there nobody would ever take away.
func parse(value string) record {
	var r record
	if json.Unmarshal([]byte(value), &r) != nil {
		return record{}
	}
	return r
}

// Holder is the lock that a value says is held; nil where no run holds it, or one that
// has provably ended.
func Holder(value string) *state.Lock {
	r := parse(value)
	if !r.held() || r.Process.Gone() {
		return nil
	}
	return &r.Lock
}

// NewNonce names a process so that it knows its own record again.
func NewNonce() string { return rand.Text() }
