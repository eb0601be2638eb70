package repository

import (
	"errors"
	"net/http"
	"sync/atomic"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/repository/repoerr"
	"github.com/requeen/requeen/internal/repository/store/object"
	"github.com/requeen/requeen/internal/repository/store/storetest"
)

// TestAStorageThatIsBusyForSomeSecondsIsAskedAgain: a storage throttles, or its server starts anew, for some seconds.
// An upload and a reading outlive two minutes of that (patience). The look whether a backup is there, which comes
// right before the upload, when services and a manager were stopped for it already, ends with the third refusal.
func TestAStorageThatIsBusyForSomeSecondsIsAskedAgain(t *testing.T) {
	defer func(d time.Duration) { object.Pause = d }(object.Pause)
	object.Pause = time.Millisecond
	server := &storetest.FakeS3Server{Objects: map[string][]byte{}}
	var asked atomic.Int32
	r := s3Server(t, func(w http.ResponseWriter, q *http.Request) {
		if asked.Add(1) <= 5 {
			storetest.S3ErrorHandler(503, "SlowDown")(w, q)
			return
		}
		server.ServeHTTP(w, q)
	})
	r.store, _ = openStore(Options{URL: r.opts.URL, Patient: true})
	began := time.Now()
	if _, err := r.GetBackup(ctx, "20260301T030000Z-0a1b2c"); !errors.Is(err, repoerr.ErrNotFound) {
		t.Errorf("after %d requests in %s: %v", asked.Load(), time.Since(began).Round(100*time.Millisecond), err)
	}
}
