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
	"syscall"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/repository/layout"
	"github.com/requeen/requeen/internal/repository/repoerr"
	"github.com/requeen/requeen/internal/repository/store"
)

// LeftOut as Options.AsOf makes a repository look empty. Its present may hold backups that an intruder has made.
const LeftOut = "none"

var errPast = repoerr.Plain("-as-of only reads", "run it without -as-of", syscall.EROFS)

// viewURL is the URL by which caches know a repository. Each past has its own.
func (o Options) viewURL() string { return strings.TrimSuffix(o.URL+"#"+o.AsOf, "#") }

// pastStore is a store as it was: a snapshot's directory, or a bucket's versions. It changes nothing, shows no lock,
// and has none of the optional interfaces, so no host can read around it.
type pastStore struct {
	store.Store
	o Options
}

func openPast(live store.Store, o Options) store.Store {
	if path.IsAbs(o.AsOf) {
		return pastStore{live, o}
	}
	at, _ := time.Parse(time.RFC3339, o.AsOf)
	return pastStore{versionsAt{live, o, at}, o}
}

func (pastStore) Create(context.Context, string) (store.Writer, error) { return nil, errPast }
func (pastStore) CreateOnce(context.Context, string, []byte) error     { return errPast }
func (pastStore) Remove(context.Context, string) error                 { return errPast }
func (pastStore) Settle(context.Context, string) error                 { return errPast }
func (pastStore) Tidy(context.Context, string) error                   { return errPast }

func (p pastStore) List(ctx context.Context, prefix string) ([]store.Object, error) {
	if prefix == p.o.Cluster+"/"+layout.LockDir+"/" {
		return nil, nil
	}
	objects, err := p.Store.List(ctx, prefix)
	if err == nil && prefix == p.o.Cluster+"/" && !slices.ContainsFunc(objects, func(o store.Object) bool { return path.Base(o.Key) == layout.ManifestName }) {
		err = p.o.emptyPast()
	}
	return objects, err
}

// emptyPast returns the error for a past without backups, and nil if no past is read.
func (o Options) emptyPast() error {
	switch {
	case o.AsOf == "" || o.AsOf == LeftOut:
		return nil
	case path.IsAbs(o.AsOf):
		return o.pastError("the snapshot "+o.AsOf+" holds no backup", "name the repository's own directory within the snapshot", nil)
	}
	return o.pastError("it held no backup at "+o.AsOf+", or those versions have expired", "choose another time. Without -as-of, requeen suggests one if backups were lost", nil)
}

func (o Options) pastError(what, remedy string, cause error) error {
	return &repoerr.Error{Kind: repoerr.ErrUnavailable, Code: diag.PastUnreadable, URL: redact(o.URL), What: what, Remedy: remedy, Cause: cause}
}

// versionsAt reads the versions that were current at the end of a second.
type versionsAt struct {
	store.Store
	o  Options
	at time.Time
}

// pastListings has the listing of each top directory for the whole process, since the past does not change.
var pastListings memo[map[string]store.Version]

// around returns the objects in the top directory of a key. Credentials may be good for no more than that.
func (v versionsAt) around(ctx context.Context, key string) (map[string]store.Version, error) {
	bucket, ok := v.Store.(store.Versioned)
	if !ok || v.o.AsOf == LeftOut {
		return nil, nil
	}
	top := strings.SplitAfter(key, "/")[0]
	return pastListings.get(ctx, cacheKey{url: v.o.viewURL(), cluster: top}, func() (map[string]store.Version, bool, error) {
		all, err := bucket.Versions(ctx, top)
		then, hasVersions := map[string]store.Version{}, false
		for key, versions := range all {
			hasVersions = hasVersions || len(versions) > 1 || versions[0].ID != store.Unversioned && versions[0].ID != ""
			i := slices.IndexFunc(versions, func(o store.Version) bool { return o.Modified.Unix() <= v.at.Unix() })
			if i >= 0 && !versions[i].IsDeletion {
				then[key] = versions[i]
			}
		}
		if isOfManifests := top == "" || top == v.o.Cluster+"/"; err == nil && isOfManifests && !hasVersions {
			err = v.o.pastError("the bucket has kept no versions there", "check the URL. If the bucket has no versioning, leave out -as-of", nil)
		}
		return then, err == nil, v.explain(err)
	})
}

func (v versionsAt) explain(err error) error {
	if errors.Is(err, fs.ErrPermission) {
		return v.o.pastError("this key may not read old versions", "use a key with the rights s3:ListBucketVersions and s3:GetObjectVersion", err)
	}
	return err
}

func (v versionsAt) Open(ctx context.Context, key string) (io.ReadCloser, error) {
	in, _, err := v.OpenRange(ctx, key, 0, -1)
	return in, err
}

func (v versionsAt) OpenRange(ctx context.Context, key string, offset, length int64) (io.ReadCloser, int64, error) {
	then, err := v.around(ctx, key)
	if _, existed := then[key]; err == nil && !existed {
		err = fmt.Errorf("%s: %w", key, fs.ErrNotExist)
	}
	if err != nil {
		return nil, 0, err
	}
	in, size, err := v.Store.OpenRange(store.WithVersion(ctx, then[key].ID), key, offset, length)
	return in, size, v.explain(err)
}

func (v versionsAt) List(ctx context.Context, prefix string) (objects []store.Object, _ error) {
	then, err := v.around(ctx, prefix)
	for key, version := range then {
		if strings.HasPrefix(key, prefix) {
			objects = append(objects, version.Object)
		}
	}
	slices.SortFunc(objects, func(a, b store.Object) int { return strings.Compare(a.Key, b.Key) })
	return objects, err
}

func (v versionsAt) Names(ctx context.Context, prefix string) ([]string, error) {
	objects, err := v.List(ctx, prefix)
	names := map[string]bool{}
	for _, o := range objects {
		names[strings.Split(o.Key[len(prefix):], "/")[0]] = true
	}
	return slices.Sorted(maps.Keys(names)), err
}
