package repository

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/repository/layout"
	"github.com/requeen/requeen/internal/repository/repoerr"
	"github.com/requeen/requeen/internal/repository/store"
)

// AsOfEmptyView is the value of Options.AsOf that makes a repository appear empty. It keeps a recovery from using the
// repository's current content, which may include backups that an intruder has made.
const AsOfEmptyView = "none"

// urlWithAsOf returns the URL that identifies the repository in caches. It includes AsOf, so that different points in
// time are cached separately.
func (o Options) urlWithAsOf() string { return strings.TrimSuffix(o.URL+"#"+o.AsOf, "#") }

// asOfStore is a view of a store at an earlier time, which comes from a file system snapshot or from a bucket's object
// versions. It implements none of the optional store interfaces, so no host can bypass it and read the current objects.
type asOfStore struct {
	store.Store
	opts Options
}

// newAsOfStore returns the view that o.AsOf selects. If that is the path of a file system snapshot, live must
// already point to it.
func newAsOfStore(live store.Store, o Options) store.Store {
	if path.IsAbs(o.AsOf) {
		return asOfStore{live, o}
	}
	at, _ := time.Parse(time.RFC3339, o.AsOf)
	return asOfStore{bucketVersionsStore{live, o, at}, o}
}

func (p asOfStore) List(ctx context.Context, prefix string) ([]store.Object, error) {
	objects, err := p.Store.List(ctx, prefix)
	isManifest := func(o store.Object) bool { return path.Base(o.Key) == layout.ManifestName }
	if err == nil && prefix == p.opts.Cluster+"/" && !slices.ContainsFunc(objects, isManifest) {
		err = p.opts.noBackupsAsOfError()
	}
	return objects, err
}

// noBackupsAsOfError returns the error for an -as-of view that contains no backups. It returns nil if AsOf is unset or
// AsOfEmptyView.
func (o Options) noBackupsAsOfError() error {
	switch {
	case o.AsOf == "" || o.AsOf == AsOfEmptyView:
		return nil
	case path.IsAbs(o.AsOf):
		return o.newAsOfError("the snapshot "+o.AsOf+" holds no backup",
			"name the repository's own directory within the snapshot", nil)
	}
	return o.newAsOfError("it held no backup at "+o.AsOf+", or those versions have expired",
		"choose another time. Without -as-of, requeen suggests one if backups were lost", nil)
}

func (o Options) newAsOfError(what, remedy string, cause error) error {
	return &repoerr.Error{
		Kind: repoerr.ErrUnavailable, Code: diag.PastUnreadable, URL: redactURL(o.URL), What: what, Remedy: remedy, Cause: cause,
	}
}

// bucketVersionsStore is a store that reads, from a versioned bucket, the object versions that were current at the end
// of the second asOf.
type bucketVersionsStore struct {
	store.Store
	opts Options
	asOf time.Time
}

// asOfListingCache caches the -as-of listing of each top-level directory for the life of the process, because the past
// does not change.
var asOfListingCache onceCache[map[string]store.Version]

// versionsInTopDirectory returns the versions that were current at v.asOf of all objects in the same top-level
// directory as key. It lists no more than that directory, because the credentials may be restricted to it.
func (v bucketVersionsStore) versionsInTopDirectory(ctx context.Context, key string) (map[string]store.Version, error) {
	bucket, ok := v.Store.(store.Versioned)
	if !ok || v.opts.AsOf == AsOfEmptyView {
		return nil, nil
	}
	top := strings.SplitAfter(key, "/")[0]
	listingKey := cacheKey{url: v.opts.urlWithAsOf(), cluster: top}
	return asOfListingCache.getOrLoad(ctx, listingKey, func() (map[string]store.Version, bool, error) {
		all, err := bucket.Versions(ctx, top)
		then, hasVersions := map[string]store.Version{}, false
		for key, versions := range all {
			hasVersions = hasVersions || showsVersioning(versions)
			i := slices.IndexFunc(versions, func(o store.Version) bool { return o.Modified.Unix() <= v.asOf.Unix() })
			if i >= 0 && !versions[i].IsDeleteMarker {
				then[key] = versions[i]
			}
		}
		containsManifests := top == "" || top == v.opts.Cluster+"/"
		if err == nil && containsManifests && !hasVersions {
			err = v.opts.newAsOfError("the bucket has no object versions at that path",
				"check the URL. If the bucket has no versioning, leave out -as-of", nil)
		}
		return then, err == nil, v.explainPermissionError(err)
	})
}

// showsVersioning reports whether the listed versions of one object prove that the bucket keeps old versions.
func showsVersioning(versions []store.Version) bool {
	if len(versions) > 1 {
		return true
	}
	return versions[0].ID != store.NullVersionID && versions[0].ID != ""
}

// explainPermissionError replaces a permission error with one that names the S3 permissions for reading old versions.
// It returns any other error unchanged.
func (v bucketVersionsStore) explainPermissionError(err error) error {
	if errors.Is(err, fs.ErrPermission) {
		return v.opts.newAsOfError("this key may not read old versions",
			"use a key with the rights s3:ListBucketVersions and s3:GetObjectVersion", err)
	}
	return err
}

func (v bucketVersionsStore) Open(ctx context.Context, key string) (io.ReadCloser, error) {
	in, _, err := v.OpenRange(ctx, key, 0, -1)
	return in, err
}

func (v bucketVersionsStore) OpenRange(ctx context.Context, key string, offset, length int64) (io.ReadCloser, int64, error) {
	then, err := v.versionsInTopDirectory(ctx, key)
	if _, existed := then[key]; err == nil && !existed {
		err = fmt.Errorf("%s: %w", key, fs.ErrNotExist)
	}
	if err != nil {
		return nil, 0, err
	}
	in, size, err := v.Store.OpenRange(store.WithVersion(ctx, then[key].ID), key, offset, length)
	return in, size, v.explainPermissionError(err)
}

func (v bucketVersionsStore) List(ctx context.Context, prefix string) (objects []store.Object, _ error) {
	then, err := v.versionsInTopDirectory(ctx, prefix)
	for key, version := range then {
		if strings.HasPrefix(key, prefix) {
			objects = append(objects, version.Object)
		}
	}
	slices.SortFunc(objects, func(a, b store.Object) int { return strings.Compare(a.Key, b.Key) })
	return objects, err
}

func (v bucketVersionsStore) ListNames(ctx context.Context, prefix string) ([]string, error) {
	objects, err := v.List(ctx, prefix)
	names := map[string]bool{}
	for _, o := range objects {
		names[strings.Split(o.Key[len(prefix):], "/")[0]] = true
	}
	return slices.Sorted(maps.Keys(names)), err
}
