package s3

import "context"

var ctx = context.Background()
