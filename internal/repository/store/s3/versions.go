package s3

import (
	"context"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/smithy-go/middleware"
	"gocloud.dev/blob"

	"github.com/requeen/requeen/internal/repository/store"
)

// listVersions returns all versions and delete markers below prefix, newest first for each key. The SDK loses the order
// between versions and delete markers. If neither their times nor IsLatest decide it, the version counts as the newer
// one, because a surplus object does not harm a restore.
func listVersions(ctx context.Context, b *blob.Bucket, bucket, prefix string) ([]store.Version, error) {
	var client *s3.Client
	b.As(&client)
	var current, older, deletions []store.Version
	hasTimeInID := map[string]bool{}
	add := func(list *[]store.Version, key, id *string, modified *time.Time, size *int64, isLatest *bool) {
		v := store.Version{
			Object:         store.Object{Key: aws.ToString(key), Size: aws.ToInt64(size), Modified: aws.ToTime(modified)},
			ID:             aws.ToString(id),
			IsDeleteMarker: list == &deletions,
		}
		if isULID(v.ID) {
			v.Modified = ulidTime(v.ID)
			hasTimeInID[v.Key] = true
		}
		if aws.ToBool(isLatest) {
			list = &current
		}
		*list = append(*list, v)
	}
	in := &s3.ListObjectVersionsInput{Bucket: &bucket, Prefix: &prefix}
	for pages := s3.NewListObjectVersionsPaginator(client, in); pages.HasMorePages(); {
		page, err := pages.NextPage(ctx)
		if err != nil {
			return nil, err
		}
		if page.Name == nil && page.IsTruncated == nil {
			return nil, errNotAListing
		}
		for _, v := range page.Versions {
			add(&older, v.Key, v.VersionId, v.LastModified, v.Size, v.IsLatest)
		}
		for _, m := range page.DeleteMarkers {
			add(&deletions, m.Key, m.VersionId, m.LastModified, nil, m.IsLatest)
		}
	}
	for i, v := range older {
		if v.ID == store.NullVersionID && hasTimeInID[v.Key] {
			older[i].Modified = time.Time{} // this version predates the others, and its true time is lost
		}
	}
	older = append(older, deletions...)
	slices.SortStableFunc(older, func(a, b store.Version) int { return b.Modified.Compare(a.Modified) })
	return append(current, older...), nil
}

// ulidDigits is the base-32 alphabet of ULIDs. The server versitygw reports wrong times: for an old version the time of
// its replacement, and for a delete marker the time of the previous upload. Its version IDs are ULIDs, which begin with
// the true time.
const ulidDigits = "0123456789ABCDEFGHJKMNPQRSTVWXYZ"

var isULID = regexp.MustCompile(`^0[12][` + ulidDigits + `]{24}$`).MatchString

func ulidTime(id string) time.Time {
	var milliseconds int64
	for _, digit := range id[:10] {
		milliseconds = milliseconds<<5 | int64(strings.IndexRune(ulidDigits, digit))
	}
	return time.UnixMilli(milliseconds)
}

// addVersionMiddleware adds a middleware that makes each download request the version that store.WithVersion put into
// its context. That includes the requests that resume an interrupted download.
func addVersionMiddleware(stack *middleware.Stack) error {
	return stack.Initialize.Add(middleware.InitializeMiddlewareFunc("requeen: version", func(
		ctx context.Context, in middleware.InitializeInput, next middleware.InitializeHandler,
	) (middleware.InitializeOutput, middleware.Metadata, error) {
		if get, ok := in.Parameters.(*s3.GetObjectInput); ok && store.VersionFromContext(ctx) != "" {
			get.VersionId = aws.String(store.VersionFromContext(ctx))
		}
		return next.HandleInitialize(ctx, in)
	}), middleware.Before)
}
