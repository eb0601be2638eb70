package state

import (
	"crypto/sha256"
	"encoding/hex"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/lists"
)

// ResolvedPath records where the path of a declared source led when it was read. A manifest names no declared paths,
// so it has only the digests, and a plan compares those.
type ResolvedPath struct {
	Real  string `json:"real,omitempty"`  // the path without links
	Links []Link `json:"links,omitempty"` // in the order in which they are followed

	PathDigest  string   `json:"path_digest"`            // identifies the declared path
	RealDigest  string   `json:"real_digest"`            // identifies Real
	LinkDigests []string `json:"link_digests,omitempty"` // identify the Links
}

// NewResolvedPath returns the record of a path that leads to target, through links or without any.
func NewResolvedPath(path, target string, links []Link) *ResolvedPath {
	return &ResolvedPath{Real: target, Links: links, PathDigest: pathDigest(path), RealDigest: pathDigest(path, target),
		LinkDigests: lists.Map(links, func(l Link) string { return pathDigest(path, l.Path, l.Target) })}
}

func pathDigest(paths ...string) string {
	sum := sha256.Sum256([]byte("requeen path\x00" + strings.Join(paths, "\x00")))
	return hex.EncodeToString(sum[:6])
}

func (r *ResolvedPath) public() *ResolvedPath {
	if r == nil {
		return nil
	}
	return &ResolvedPath{PathDigest: r.PathDigest, RealDigest: r.RealDigest, LinkDigests: r.LinkDigests}
}

// describes reports whether there is a record, and it is of that path.
func (r *ResolvedPath) describes(path string) bool {
	return r != nil && r.PathDigest == pathDigest(path)
}

// movedLinks returns the links that the record lacks, unless the path still leads to the same place.
func (r *ResolvedPath) movedLinks(now LinkedPath) (moved []Link) {
	if r.RealDigest == pathDigest(now.Path, now.Real) {
		return nil
	}
	for _, l := range now.Links {
		if !slices.Contains(r.LinkDigests, pathDigest(now.Path, l.Path, l.Target)) {
			moved = append(moved, l.Link)
		}
	}
	return moved
}
