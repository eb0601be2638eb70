package azure

import "context"

var ctx = context.Background()
