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

// listVersions returns all versions below a prefix, those of each key with the newest first. The library loses the
// order between versions and delete markers. Where neither times nor IsLatest settle it, the version counts as the
// newer one: a surplus object harms no restore.
func listVersions(ctx context.Context, b *blob.Bucket, bucket, prefix string) ([]store.Version, error) {
	var client *s3.Client
	b.As(&client)
	var current, older, deletions []store.Version
	hasTimeInID := map[string]bool{}
	add := func(list *[]store.Version, key, id *string, modified *time.Time, size *int64, isLatest *bool) {
		v := store.Version{Object: store.Object{Key: aws.ToString(key), Size: aws.ToInt64(size), Modified: aws.ToTime(modified)}, ID: aws.ToString(id), IsDeletion: list == &deletions}
		if isULID(v.ID) {
			v.Modified, hasTimeInID[v.Key] = ulidTime(v.ID), true
		}
		if aws.ToBool(isLatest) {
			list = &current
		}
		*list = append(*list, v)
	}
	for pages := s3.NewListObjectVersionsPaginator(client, &s3.ListObjectVersionsInput{Bucket: &bucket, Prefix: &prefix}); pages.HasMorePages(); {
		page, err := pages.NextPage(ctx)
		if err != nil {
			return nil, err
		}
		if page.Name == nil && page.IsTruncated == nil {
			return nil, errNoListing
		}
		for _, v := range page.Versions {
			add(&older, v.Key, v.VersionId, v.LastModified, v.Size, v.IsLatest)
		}
		for _, m := range page.DeleteMarkers {
			add(&deletions, m.Key, m.VersionId, m.LastModified, nil, m.IsLatest)
		}
	}
	for i, v := range older {
		if v.ID == store.Unversioned && hasTimeInID[v.Key] {
			older[i].Modified = time.Time{} // it was there before the others, and its time is lost
		}
	}
	older = append(older, deletions...)
	slices.SortStableFunc(older, func(a, b store.Version) int { return b.Modified.Compare(a.Modified) })
	return append(current, older...), nil
}

// versitygw dates an old version by its end, and a delete marker by the upload before it. Its version IDs are ULIDs,
// which begin with the true time.
const ulidDigits = "0123456789ABCDEFGHJKMNPQRSTVWXYZ"

var isULID = regexp.MustCompile(`^0[12][` + ulidDigits + `]{24}$`).MatchString

func ulidTime(id string) time.Time {
	var milliseconds int64
	for _, digit := range id[:10] {
		milliseconds = milliseconds<<5 | int64(strings.IndexRune(ulidDigits, digit))
	}
	return time.UnixMilli(milliseconds)
}

// readByVersion makes downloads follow store.WithVersion, also those that continue an interrupted one.
func readByVersion(stack *middleware.Stack) error {
	return stack.Initialize.Add(middleware.InitializeMiddlewareFunc("requeen: version", func(ctx context.Context, in middleware.InitializeInput, next middleware.InitializeHandler) (middleware.InitializeOutput, middleware.Metadata, error) {
		if get, ok := in.Parameters.(*s3.GetObjectInput); ok && store.VersionIn(ctx) != "" {
			get.VersionId = aws.String(store.VersionIn(ctx))
		}
		return next.HandleInitialize(ctx, in)
	}), middleware.Before)
}
