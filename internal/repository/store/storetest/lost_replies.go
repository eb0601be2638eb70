package storetest

import (
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"

	"github.com/requeen/requeen/internal/repository/store"
)

// ReplyLoss selects one request that takes effect, but whose reply does not arrive. The zero value selects none.
type ReplyLoss struct{ countdown atomic.Int64 }

// Hits counts a reply, and reports whether it is the one to lose.
func (l *ReplyLoss) Hits() bool { return l.countdown.Add(-1) == 0 }

// During loses the nth reply while f runs. It reports whether there were that many.
func (l *ReplyLoss) During(nth int, f func()) bool {
	l.countdown.Store(int64(nth))
	f()
	return l.countdown.Swap(0) <= 0
}

// Around returns a server that closes the connection in place of the selected reply.
func (l *ReplyLoss) Around(server http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		if !l.Hits() {
			server.ServeHTTP(w, q)
			return
		}
		server.ServeHTTP(httptest.NewRecorder(), q)
		panic(http.ErrAbortHandler)
	})
}

// change is a call that must have the same result however often it reaches the storage.
type change struct {
	name          string
	before, after string // the object's content, "" if it is absent
	call          func(t *testing.T, s store.Store, key string) error
	err           error
}

func createOwn(t *testing.T, s store.Store, key string) error {
	return s.CreateOnce(t.Context(), key, []byte("own"))
}

func writeOwn(t *testing.T, s store.Store, key string) error {
	return store.WriteAll(t.Context(), s, key, []byte("own"))
}

func remove(t *testing.T, s store.Store, key string) error { return s.Remove(t.Context(), key) }

var changes = []change{
	{name: "creating", call: createOwn, after: "own"},
	{name: "creating what another run has", before: "foreign", call: createOwn, after: "foreign", err: fs.ErrExist},
	{name: "replacing", before: "old", call: writeOwn, after: "own"},
	{name: "removing", before: "old", call: remove},
}

// check makes the change below a new prefix. deliver decides how the call reaches the storage.
func (c change) check(t *testing.T, s store.Store, prefix string, deliver func(call func())) {
	t.Helper()
	key := prefix + "x"
	if c.before != "" {
		if err := store.WriteAll(t.Context(), s, key, []byte(c.before)); err != nil {
			t.Fatal(err)
		}
	}
	deliver(func() {
		if err := c.call(t, s, key); !errors.Is(err, c.err) {
			t.Errorf("%s %s: got %v, want %v", c.name, key, err, c.err)
		}
	})
	got, err := store.ReadAll(t.Context(), s, key, store.RecordLimit)
	if isAbsent := errors.Is(err, fs.ErrNotExist); string(got) != c.after || isAbsent != (c.after == "") {
		t.Errorf("after %s %s, it holds %q: %v", c.name, key, got, err)
	}
	if keys := Keys(t, s, prefix); keys != key && keys != "" {
		t.Errorf("%s leaves %s", c.name, keys)
	}
}

// contractRepeat checks what a caller gets that has lost a reply, and calls again.
func contractRepeat(t *testing.T, s store.Store) {
	for i, c := range changes {
		c.check(t, s, fmt.Sprintf("prod/%d/", i), func(call func()) {
			call()
			call()
		})
	}
}

// RunLostReplies is the part of the contract for a store with a server: a change has its usual result, whichever of
// its requests loses its reply. The link to the server must obey loss.
func RunLostReplies(t *testing.T, s store.Store, loss *ReplyLoss) {
	Keys(t, s, "prod/") // the replies to a login do not count
	for i, c := range changes {
		for nth, isHit := 1, true; isHit; nth++ {
			c.check(t, s, fmt.Sprintf("prod/%d-reply-%d/", i, nth), func(call func()) { isHit = loss.During(nth, call) })
			if nth == 1 && !isHit {
				t.Errorf("%s has lost no reply", c.name)
			}
		}
	}
}
