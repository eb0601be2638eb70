package repository

import (
	"context"
	"errors"
	"net/http"
	"path"
	"strconv"
	"strings"

	smithyhttp "github.com/aws/smithy-go/transport/http"
	"gocloud.dev/blob"

	"github.com/requeen/requeen/internal/repository/repoerr"
)

// The parts of one upload are of one size, as Cloudflare R2 requires. So that size is chosen when the
// upload begins, from an estimate of the archive's.
const (
	partSize    = 5 << 20    // the smallest that S3 takes
	largestPart = 4000 << 20 // that Azure takes; S3 takes more

	s3MaxParts     = 10_000
	fewestMaxParts = 1_000 // as at Scaleway
	azureMaxBlocks = 50_000
)

// estimate returns the size that an object is expected to have, 0 where it is unknown. It may take long.
type estimate func(context.Context) int64

type estimateKey struct{}

// withEstimate returns a context for the creation of one object. An estimate that ctx has already stays.
func withEstimate(ctx context.Context, e estimate) context.Context {
	if ctx.Value(estimateKey{}) != nil {
		return ctx
	}
	return context.WithValue(ctx, estimateKey{}, e)
}

func withSize(ctx context.Context, size int64) context.Context {
	return withEstimate(ctx, func(context.Context) int64 { return size })
}

// estimateOf estimates an archive that is still to be read: as its source is measured, and at least half
// as large again as the last one of its name.
func (r *Repository) estimateOf(name string) estimate {
	return func(ctx context.Context) int64 {
		var last int64
		objects, _ := r.store.list(ctx, r.clusterPrefix()) // the upload reports a storage that fails
		for _, o := range objects {                        // IDs sort by time
			if path.Base(o.key) == name {
				last = o.size
			}
		}
		if r.opts.Measure == nil {
			return last + last/2
		}
		return max(last+last/2, r.opts.Measure(ctx, last == 0))
	}
}

// partFor returns the size of the parts in which the object of ctx fits, also if it is a quarter larger than
// its estimate.
func (s *objectStore) partFor(ctx context.Context, bucket *blob.Bucket, key string) int64 {
	least := max(partSize, s.leastPart)
	e, known := ctx.Value(estimateKey{}).(estimate)
	if !known || s.maxParts == nil {
		return least
	}
	size := e(ctx)
	if size += size / 4; size <= fewestMaxParts*least {
		return least
	}
	mebibytes := size/s.maxParts(ctx, bucket, s.prefix+key)>>20 + 1
	return min(max(mebibytes<<20, least), largestPart)
}

// leastPart takes the parameter part_size, and returns it in bytes.
func (p place) leastPart() int64 {
	mebibytes, _ := strconv.ParseInt(p.take("part_size"), 10, 64) // repourl has checked it
	return mebibytes << 20
}

// isOutOfParts reports whether an upload has more parts than its storage takes.
func isOutOfParts(err error) bool {
	a, _ := answered(err)
	if a.code == "BlockCountExceedsLimit" || a.code == "BlockListTooLong" || strings.Contains(err.Error(), "MaxUploadParts") {
		return true
	}
	var refused *smithyhttp.ResponseError
	if a.status != http.StatusBadRequest || !errors.As(err, &refused) || refused.Response.Request == nil {
		return false
	}
	number, _ := strconv.Atoi(refused.Response.Request.URL.Query().Get("partNumber"))
	return number == fewestMaxParts+1 || number > 1 && strings.Contains(strings.ToLower(a.message), "part number")
}

func outOfParts(err error) error {
	return repoerr.Plain("the archive has more parts than the storage takes, since it is larger than expected",
		"write a larger size of parts, in MiB, into the repository's url: ?part_size=64 is enough for 62 GiB in 1,000 parts", err)
}
