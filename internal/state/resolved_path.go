package state

import (
	"crypto/sha256"
	"encoding/hex"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/lists"
)

// ResolvedPath records how the configured path of a source resolved through symbolic links when it was backed up. A
// manifest must not reveal configured paths, so it has only the digests, which a plan compares.
type ResolvedPath struct {
	Real  string `json:"real,omitempty"`  // the path with all symbolic links resolved
	Links []Link `json:"links,omitempty"` // the symbolic links, in the order in which they are followed

	PathDigest  string   `json:"path_digest"`            // a digest of the configured path
	RealDigest  string   `json:"real_digest"`            // a digest of the resolved path
	LinkDigests []string `json:"link_digests,omitempty"` // a digest of each symbolic link and its target
}

// NewResolvedPath returns the record of a path that resolves to target through the given links, which may be empty.
func NewResolvedPath(path, target string, links []Link) *ResolvedPath {
	return &ResolvedPath{
		Real:        target,
		Links:       links,
		PathDigest:  pathDigest(path),
		RealDigest:  pathDigest(path, target),
		LinkDigests: lists.Map(links, func(l Link) string { return pathDigest(path, l.Path, l.Target) }),
	}
}

// pathDigest returns a short hexadecimal digest of a sequence of paths.
func pathDigest(paths ...string) string {
	sum := sha256.Sum256([]byte("requeen path\x00" + strings.Join(paths, "\x00")))
	return hex.EncodeToString(sum[:6])
}

// digestsOnly returns a copy with only the digests, for a manifest. It returns nil if r is nil.
func (r *ResolvedPath) digestsOnly() *ResolvedPath {
	if r == nil {
		return nil
	}
	return &ResolvedPath{PathDigest: r.PathDigest, RealDigest: r.RealDigest, LinkDigests: r.LinkDigests}
}

// isForPath reports whether r is the record for the given configured path. It returns false if r is nil.
func (r *ResolvedPath) isForPath(path string) bool {
	return r != nil && r.PathDigest == pathDigest(path)
}

// changedLinks returns the observed symbolic links that the record does not contain. It returns nil if the path still
// resolves to the same target.
func (r *ResolvedPath) changedLinks(observed LinkedPath) (moved []Link) {
	if r.RealDigest == pathDigest(observed.Path, observed.Real) {
		return nil
	}
	for _, l := range observed.Links {
		if !slices.Contains(r.LinkDigests, pathDigest(observed.Path, l.Path, l.Target)) {
			moved = append(moved, l.Link)
		}
	}
	return moved
}
