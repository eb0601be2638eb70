package state

import (
	"crypto/sha256"
	"fmt"
)

// CopyKey names the copy that a move makes ahead of a source, by the name of its volume or the path of its directory.
func CopyKey(kind, place string) string {
	return fmt.Sprintf("%s-%.12x", kind, sha256.Sum256([]byte(place)))
}
