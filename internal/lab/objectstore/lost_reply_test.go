//go:build lab

package objectstore

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"sync"
	"testing"

	"github.com/requeen/requeen/internal/repository/lock"
	"github.com/requeen/requeen/internal/repository/repoerr"
	"github.com/requeen/requeen/internal/repository/store/s3"
	"github.com/requeen/requeen/internal/repository/store/storetest"
)

func (s *server) proxy() http.Handler {
	return httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: s.address})
}

// urlThrough returns the repository's URL at a handler.
func urlThrough(t *testing.T, handler http.Handler) string {
	front := httptest.NewServer(handler)
	t.Cleanup(front.Close)
	return urlAt(front.Listener.Addr().String())
}

func TestLostReplies(t *testing.T) {
	var loss storetest.ReplyLoss
	address := urlThrough(t, loss.WrapHandler(newServer(t).proxy()))
	storetest.RunLostReplies(t, s3.Open(storetest.At(t, address)), &loss)
}

// One run withdraws its claim, another takes the lock, and then the first one's deletions arrive again.
func TestARepeatedDeleteKeepsTheNextLock(t *testing.T) {
	s := newServer(t)
	var mu sync.Mutex
	var deletions []*http.Request
	withdrawing := repositoryAt(t, urlThrough(t, http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		if q.Method == http.MethodPut && strings.HasSuffix(q.URL.Path, ".heartbeat") {
			storetest.S3ErrorHandler(http.StatusBadRequest, "InvalidRequest")(w, q)
			return
		}
		if q.Method == http.MethodDelete {
			mu.Lock()
			deletions = append(deletions, q.Clone(context.WithoutCancel(q.Context())))
			mu.Unlock()
		}
		s.proxy().ServeHTTP(w, q)
	})))
	if _, err := withdrawing.Lock().Acquire(t.Context(), lock.Options{}); err == nil {
		t.Fatal("the lock was taken without a heartbeat")
	}
	held, err := repositoryAt(t, s.url()).Lock().Acquire(t.Context(), lock.Options{})
	if err != nil {
		t.Fatal(err)
	}
	mu.Lock()
	repeated := deletions
	mu.Unlock()
	if len(repeated) == 0 {
		t.Fatal("the first run has deleted nothing")
	}
	for _, q := range repeated {
		reply := httptest.NewRecorder()
		if s.proxy().ServeHTTP(reply, q); reply.Code != http.StatusNoContent {
			t.Errorf("deleting %s again: %d %s", q.URL.Path, reply.Code, reply.Body)
		}
	}
	if _, err := repositoryAt(t, s.url()).Lock().Acquire(t.Context(), lock.Options{}); !errors.Is(err, repoerr.ErrLocked) {
		t.Errorf("a third run is not kept out: %v", err)
	}
	if err := errors.Join(held.Check(t.Context()), held.Release(t.Context())); err != nil {
		t.Error(err)
	}
}
