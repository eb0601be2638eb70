package repository

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"gocloud.dev/blob"
	"gocloud.dev/blob/memblob"

	"github.com/requeen/requeen/internal/repository/lock"
	"github.com/requeen/requeen/internal/repository/repoerr"
	"github.com/requeen/requeen/internal/repository/store/object"
)

// TestNoRepositoryWithinABucketsRepository: its backups would be found by nobody who looks in the right place.
func TestNoRepositoryWithinABucketsRepository(t *testing.T) {
	bucket := memblob.OpenBucket(nil)
	defer bucket.Close()
	in := func(path string) *Repository {
		r, err := Open(ctx, Options{Name: "offsite", URL: "s3://bucket" + path, Cluster: "prod", Plaintext: true})
		if err != nil {
			t.Fatal(err)
		}
		s := r.store.(*object.Store)
		s.OpenBucket = func(context.Context) (*blob.Bucket, error) { return bucket, nil }
		r.store = s
		return r
	}
	storeDay(t, in(""), 1)
	for _, within := range []string{"/prod", "/prod/" + dayID(1)} {
		r := in(within)
		for name, do := range map[string]func() error{
			"listed":  func() error { _, err := r.List(ctx); return err },
			"written": func() error { _, err := r.Lock().Acquire(ctx, lock.Options{}); return err },
		} {
			var e *repoerr.Error
			if err := do(); !errors.As(err, &e) || e.Kind != repoerr.ErrURL || e.Remedy != "use s3://bucket" {
				t.Errorf("s3://bucket%s can be %s: %v", within, name, err)
			}
		}
	}
	if lock, err := in("/other").Lock().Acquire(ctx, lock.Options{}); err != nil {
		t.Errorf("beside the cluster's directory: %v", err)
	} else if err := lock.Release(ctx); err != nil {
		t.Error(err)
	}
}

// TestMillionsOfObjectsBesideANewRepository: they are not all listed before the first backup, and a storage
// that takes long to list any keeps nobody waiting.
func TestMillionsOfObjectsBesideANewRepository(t *testing.T) {
	defer func(d time.Duration) { object.RootListingTimeout = d }(object.RootListingTimeout)
	var asked atomic.Int32
	slow := false
	r := s3Server(t, func(w http.ResponseWriter, q *http.Request) {
		if q.URL.Query().Get("delimiter") == "" {
			fmt.Fprint(w, "<ListBucketResult><IsTruncated>false</IsTruncated></ListBucketResult>")
			return
		}
		n := asked.Add(1)
		if slow {
			<-q.Context().Done()
			return
		}
		var keys strings.Builder
		for i := range 1000 {
			fmt.Fprintf(&keys, "<Contents><Key>place/2026-%d-%d.log</Key><Size>1</Size><LastModified>2026-03-01T00:00:00Z</LastModified></Contents>", n, i)
		}
		fmt.Fprintf(w, "<ListBucketResult><IsTruncated>%v</IsTruncated><NextContinuationToken>%d</NextContinuationToken>%s</ListBucketResult>", n < 50, n, &keys)
	})
	if list, err := r.List(ctx); err != nil || len(list) != 0 || asked.Load() != 1 {
		t.Errorf("asked %d times: %v, %v", asked.Load(), list, err)
	}
	slow, object.RootListingTimeout = true, 50*time.Millisecond
	if list, err := r.List(ctx); err != nil || len(list) != 0 {
		t.Errorf("a slow storage: %v, %v", list, err)
	}
}
