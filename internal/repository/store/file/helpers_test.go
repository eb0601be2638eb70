package file

import (
	"context"
	"errors"
	"os"
	"time"
)

func absent(path string) bool {
	_, err := os.Lstat(path)
	return errors.Is(err, os.ErrNotExist)
}

var (
	ctx   = context.Background()
	taken = time.Date(2026, 3, 1, 4, 5, 6, 0, time.UTC)
)

const testID = "20260301T040506Z-0a1b2c"
