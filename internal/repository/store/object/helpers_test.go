package object

import (
	"context"

	"gocloud.dev/blob"
	"gocloud.dev/blob/memblob"
)

// newMemoryStore is an object storage that is gone with the test: what is
// uploaded, listed and made once is so by the same code as at a real one.
func newMemoryStore(prefix string) *Store {
	bucket := memblob.OpenBucket(nil)
	silent := func(error) (Answer, bool) { return Answer{}, false }
	return &Store{BucketLocation: BucketLocation{KeyPrefix: prefix}, Service: Service{Answered: silent}, OpenBucket: func(context.Context) (*blob.Bucket, error) { return bucket, nil }}
}
