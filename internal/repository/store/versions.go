package store

import "context"

// Version is one version or delete marker of an object in a versioned bucket. Its Modified field is the time at which
// the version was created.
type Version struct {
	Object
	ID             string
	IsDeleteMarker bool
}

// NullVersionID is the version ID of an object that was stored while versioning was off in its bucket.
const NullVersionID = "null"

// Versioned is implemented by stores that may keep old versions of deleted or overwritten objects.
type Versioned interface {
	// Versions returns the versions of each key below prefix, newest first, or errors.ErrBackupAPIUnsupported.
	Versions(ctx context.Context, prefix string) (map[string][]Version, error)
}

type versionKey struct{}

// WithVersion returns a context in which a Versioned store opens this version of an object.
func WithVersion(ctx context.Context, id string) context.Context {
	return context.WithValue(ctx, versionKey{}, id)
}

// VersionFromContext returns the version ID that WithVersion put into ctx, or "" if there is none.
func VersionFromContext(ctx context.Context) string {
	id, _ := ctx.Value(versionKey{}).(string)
	return id
}
