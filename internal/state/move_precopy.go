package state

import (
	"crypto/sha256"
	"fmt"
)

// MovePrecopyKey returns the key under which a host keeps the preliminary copy of a source that a move makes before its
// cut-over. place is the volume's name or the directory's path.
func MovePrecopyKey(kind, place string) string {
	return fmt.Sprintf("%s-%.12x", kind, sha256.Sum256([]byte(place)))
}
