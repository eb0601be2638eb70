package archive

import (
	"errors"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"
)

// content is bytes that don't compress, the same for the same seed.
func content(seed uint64, n int) []byte {
	out := make([]byte, n)
	src := rand.NewChaCha8([32]byte{byte(seed)})
	_, _ = src.Read(out)
	return out
}

// tree gives the paths below root, with modes, sorted.
func tree(t *testing.T, root string) []string {
	t.Helper()
	var list []string
	err := filepath.Walk(root, func(path string, info os.FileInfo, err error) error {
		if err != nil {
			return err
		}
		if rel, _ := filepath.Rel(root, path); rel != "." {
			list = append(list, info.Mode().String()+" "+rel)
		}
		return nil
	})
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		t.Fatal(err)
	}
	return list
}
