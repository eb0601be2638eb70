package objectstore

import (
	"crypto/md5"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
)

// RecordETags lets a gateway list the files of a pattern below data with their MD5, as if they had been uploaded.
// meta is the directory of its option --sidecar.
func RecordETags(data, meta, pattern string) error {
	files, err := filepath.Glob(filepath.Join(data, pattern))
	for _, file := range files {
		content, unread := os.ReadFile(file)
		dir := filepath.Join(meta, strings.TrimPrefix(file, data), "meta")
		err = errors.Join(err, unread, os.MkdirAll(dir, 0o700), os.WriteFile(filepath.Join(dir, "etag"), fmt.Appendf(nil, `"%x"`, md5.Sum(content)), 0o600))
	}
	return err
}
