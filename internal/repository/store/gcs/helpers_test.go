package gcs

import (
	"context"
	"time"
)

var (
	ctx   = context.Background()
	taken = time.Date(2026, 3, 1, 4, 5, 6, 0, time.UTC)
)
