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

// ReplyLoss simulates one request that takes effect on the server, but whose reply never arrives. The zero value loses
// no reply.
type ReplyLoss struct{ countdown atomic.Int64 }

// ShouldDropReply counts one reply, and reports whether that reply is to be dropped.
func (l *ReplyLoss) ShouldDropReply() bool { return l.countdown.Add(-1) == 0 }

// DropNthReplyDuring calls f and drops the nth reply that is sent meanwhile. It reports whether f caused that many
// replies.
func (l *ReplyLoss) DropNthReplyDuring(nth int, f func()) bool {
	l.countdown.Store(int64(nth))
	f()
	return l.countdown.Swap(0) <= 0
}

// WrapHandler wraps a handler so that the connection is closed instead of sending the reply that is to be dropped.
func (l *ReplyLoss) WrapHandler(server http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		if !l.ShouldDropReply() {
			server.ServeHTTP(w, q)
			return
		}
		server.ServeHTTP(httptest.NewRecorder(), q)
		panic(http.ErrAbortHandler)
	})
}

// idempotenceCase is a test case for a write that must have the same result however often it reaches the storage.
type idempotenceCase struct {
	name                        string
	contentBefore, contentAfter string // the object's content before and after the call, or "" if the object is absent
	call                        func(t *testing.T, s store.Store, key string) error
	wantErr                     error
}

func createOnceWithOwnContent(t *testing.T, s store.Store, key string) error {
	return s.CreateOnce(t.Context(), key, []byte("own"))
}

func overwriteWithOwnContent(t *testing.T, s store.Store, key string) error {
	return store.WriteAll(t.Context(), s, key, []byte("own"))
}

func remove(t *testing.T, s store.Store, key string) error { return s.Remove(t.Context(), key) }

var idempotenceCases = []idempotenceCase{
	{name: "creating", call: createOnceWithOwnContent, contentAfter: "own"},
	{
		name: "creating what another run has", contentBefore: "foreign", call: createOnceWithOwnContent,
		contentAfter: "foreign", wantErr: fs.ErrExist,
	},
	{name: "replacing", contentBefore: "old", call: overwriteWithOwnContent, contentAfter: "own"},
	{name: "removing", contentBefore: "old", call: remove},
}

// check runs the test case on a key below prefix, which must be unused, and checks the error and the resulting objects.
// The function deliver decides how the call reaches the storage.
func (c idempotenceCase) check(t *testing.T, s store.Store, prefix string, deliver func(call func())) {
	t.Helper()
	key := prefix + "x"
	if c.contentBefore != "" {
		if err := store.WriteAll(t.Context(), s, key, []byte(c.contentBefore)); err != nil {
			t.Fatal(err)
		}
	}
	deliver(func() {
		if err := c.call(t, s, key); !errors.Is(err, c.wantErr) {
			t.Errorf("%s %s: got %v, want %v", c.name, key, err, c.wantErr)
		}
	})
	got, err := store.ReadAll(t.Context(), s, key, store.MaxMetadataObjectBytes)
	if isAbsent := errors.Is(err, fs.ErrNotExist); string(got) != c.contentAfter || isAbsent != (c.contentAfter == "") {
		t.Errorf("after %s %s, it holds %q: %v", c.name, key, got, err)
	}
	if keys := Keys(t, s, prefix); keys != key && keys != "" {
		t.Errorf("%s leaves %s", c.name, keys)
	}
}

// testRepeatedWrites checks that each write gives the same result if it is repeated, as a caller does after a lost
// reply.
func testRepeatedWrites(t *testing.T, s store.Store) {
	for i, c := range idempotenceCases {
		c.check(t, s, fmt.Sprintf("prod/%d/", i), func(call func()) {
			call()
			call()
		})
	}
}

// RunLostReplies tests that each write to a remote store has its usual result, whichever of its requests loses its
// reply. The connection to the server must drop the replies that loss selects.
func RunLostReplies(t *testing.T, s store.Store, loss *ReplyLoss) {
	Keys(t, s, "prod/") // logs in first, so that the login's replies are not counted
	for i, c := range idempotenceCases {
		for nth, isHit := 1, true; isHit; nth++ {
			c.check(t, s, fmt.Sprintf("prod/%d-reply-%d/", i, nth), func(call func()) {
				isHit = loss.DropNthReplyDuring(nth, call)
			})
			if nth == 1 && !isHit {
				t.Errorf("%s has lost no reply", c.name)
			}
		}
	}
}
