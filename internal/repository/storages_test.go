package repository

import (
	"context"
	"testing"

	"gocloud.dev/blob"
	"gocloud.dev/blob/memblob"

	"github.com/requeen/requeen/internal/repository/store"
	"github.com/requeen/requeen/internal/repository/store/object"
	"github.com/requeen/requeen/internal/repository/store/storetest"
)

// newMemoryStore is an object storage that is gone with the test: what is
// uploaded, listed and made once is so by the same code as at a real one.
func newMemoryStore(prefix string) *object.Store {
	bucket := memblob.OpenBucket(nil)
	silent := func(error) (object.Answer, bool) { return object.Answer{}, false }
	return &object.Store{BucketLocation: object.BucketLocation{KeyPrefix: prefix}, Service: object.Service{Answered: silent}, OpenBucket: func(context.Context) (*blob.Bucket, error) { return bucket, nil }}
}

// The lab runs this at real servers: see elsewhereVar.
func TestStoreContract(t *testing.T) {
	t.Run("elsewhere", func(t *testing.T) {
		storetest.Run(t, func(t *testing.T) store.Store {
			s, err := openStore(Options{URL: newURL(t)})
			if err != nil {
				t.Fatal(err)
			}
			return s
		})
	})
}
