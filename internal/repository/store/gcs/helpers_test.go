package gcs

import "context"

var ctx = context.Background()
