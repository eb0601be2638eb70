package repository

import (
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/repository/lock"
	"github.com/requeen/requeen/internal/repository/store/object"
	"github.com/requeen/requeen/internal/repository/store/storetest"
)

// TestAServerThatKnowsNoParts: the line broke while an object was read, and the server gives all of it again instead of
// the rest. The backup is not damaged for that.
func TestAServerThatKnowsNoParts(t *testing.T) {
	defer func(p time.Duration) { object.Pause = p }(object.Pause)
	object.Pause = time.Millisecond
	objects := &storetest.S3Objects{Objects: map[string][]byte{}, Parts: map[string][]byte{}}
	var breaks atomic.Bool
	r := s3Server(t, func(w http.ResponseWriter, q *http.Request) {
		if q.Method == http.MethodGet && strings.HasSuffix(q.URL.Path, ".zst") {
			q.Header.Del("Range")
			if breaks.CompareAndSwap(true, false) {
				w = &storetest.BreakingWriter{ResponseWriter: w, Left: 1000}
			}
		}
		objects.ServeHTTP(w, q)
	})
	store1(t, r, testID, map[string][]byte{"swarm.tar": storetest.Content(1, 1<<20)})
	if err := r.VerifyObjects(ctx, testID); err != nil {
		t.Fatal(err)
	}
	breaks.Store(true)
	if err := r.VerifyObjects(ctx, testID); err != nil || breaks.Load() {
		t.Errorf("a good backup: %v", err)
	}
}

// A connection that has died without a word, as when a router has forgotten it, costs no lock:
// the next one gets through.
func TestAHeartbeatThatHangsBeginsAnew(t *testing.T) {
	server := &storetest.S3Objects{Objects: map[string][]byte{}}
	r := s3Server(t, server.ServeHTTP)
	h, err := r.Lock().Acquire(ctx, lock.Options{Run: "one", HeartbeatEvery: 200 * time.Millisecond, StaleAfter: 3 * time.Second})
	if err != nil {
		t.Fatal(err)
	}
	beats := make(chan bool, 1000)
	var once sync.Once
	server.First(func(q *http.Request) {
		once.Do(func() { <-q.Context().Done() })
		if strings.HasSuffix(q.URL.Path, ".heartbeat") && q.Method == http.MethodPut {
			beats <- true
		}
	})
	for range 3 {
		select {
		case <-beats:
		case <-h.Lost():
			t.Fatal(h.Err())
		}
	}
	if err := h.Release(ctx); err != nil {
		t.Error(err)
	}
}
