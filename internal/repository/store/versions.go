package store

import "context"

// Version is one state of an object in a bucket. Its Modified is when that state began.
type Version struct {
	Object
	ID         string
	IsDeletion bool
}

// Unversioned is the ID of an object that was stored while its bucket kept no versions.
const Unversioned = "null"

// Versioned is a Store that may keep what was deleted or overwritten.
type Versioned interface {
	// Versions returns the versions of each key below a prefix, the newest first, or errors.ErrUnsupported.
	Versions(ctx context.Context, prefix string) (map[string][]Version, error)
}

type versionKey struct{}

// WithVersion returns a context in which a Versioned store opens this version of an object.
func WithVersion(ctx context.Context, id string) context.Context {
	return context.WithValue(ctx, versionKey{}, id)
}

// VersionIn returns the ID of WithVersion, or "".
func VersionIn(ctx context.Context) string {
	id, _ := ctx.Value(versionKey{}).(string)
	return id
}
