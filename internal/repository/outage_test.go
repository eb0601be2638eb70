package repository

import (
	"errors"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/repository/lock"
	"github.com/requeen/requeen/internal/repository/repoerr"
	"github.com/requeen/requeen/internal/repository/store"
	"github.com/requeen/requeen/internal/repository/store/storetest"
)

// removableDirectory returns a store, and a function that takes it away or brings it back.
func removableDirectory(t *testing.T) (store.Store, func(isAway bool)) {
	root, seen := t.TempDir()+"/nas", t.TempDir()
	s, err := openStore(Options{URL: "file://" + root, Seen: seen})
	succeeds(t, err)
	return s, func(isAway bool) {
		if isAway {
			succeeds(t, os.Rename(root, root+".away"))
			devices, _ := filepath.Glob(filepath.Join(seen, ".*"))
			for _, device := range devices { // a real disk is another device
				succeeds(t, os.WriteFile(device, []byte("0 2"), 0o600))
			}
		} else {
			succeeds(t, os.Rename(root+".away", root))
		}
	}
}

func removableBucket(t *testing.T) (store.Store, func(isAway bool)) {
	var isAway atomic.Bool
	server := &storetest.FakeS3Server{Objects: map[string][]byte{}}
	t.Setenv("AWS_MAX_ATTEMPTS", "1")
	return s3Server(t, func(w http.ResponseWriter, q *http.Request) {
		if isAway.Load() {
			panic(http.ErrAbortHandler)
		}
		server.ServeHTTP(w, q)
	}).store, isAway.Store
}

func TestAStorageIsWaitedForOnceItHasAnswered(t *testing.T) {
	for _, open := range []func(*testing.T) (store.Store, func(bool)){removableDirectory, removableBucket} {
		s, setAway := open(t)
		succeeds(t, store.WriteAll(ctx, s, "prod/a", []byte("a")))
		_, err := s.List(ctx, "prod/")
		succeeds(t, err)
		var news []string
		s = (&Outage{OnBeginOrEnd: func(text string) {
			if news = append(news, text); len(news) == 1 {
				setAway(false)
			}
		}}).WrapWithRetries(s)
		read := func() error { _, err := store.ReadAll(ctx, s, "prod/a", 1); return err }
		if setAway(true); read() == nil || len(news) > 0 {
			t.Fatalf("a storage that never answered is waited for: %q", news)
		}
		setAway(false)
		succeeds(t, read())
		setAway(true)
		succeeds(t, read())
		if len(news) != 2 || !strings.HasPrefix(news[0], "is unreachable: ") || !strings.HasPrefix(news[1], "is back after ") {
			t.Errorf("the reports are %q", news)
		}
	}
}

func TestAnInterruptEndsTheWaitForAStorage(t *testing.T) {
	s, setAway := removableDirectory(t)
	r, _ := newRepository(t)
	interrupt := make(chan struct{})
	r.store = (&Outage{Interrupt: interrupt, OnBeginOrEnd: func(string) { close(interrupt) }}).WrapWithRetries(s)
	held, err := r.Lock().Acquire(ctx, lock.Options{HeartbeatEvery: time.Minute, StaleAfter: time.Hour})
	succeeds(t, err)
	setAway(true)
	var failure *repoerr.Error
	if err := held.Check(ctx); !errors.As(err, &failure) || failure.Code != diag.StorageAway || held.Err() == nil {
		t.Errorf("the check returns %v", err)
	}
}
