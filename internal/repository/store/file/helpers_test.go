package file

import (
	"context"
	"errors"
	"os"
)

func absent(path string) bool {
	_, err := os.Lstat(path)
	return errors.Is(err, os.ErrNotExist)
}

var ctx = context.Background()

const testID = "20260301T040506Z-0a1b2c"
