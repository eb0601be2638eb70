package keeping

import (
	"cmp"
	"slices"
	"time"

	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/schema"
)

// Rules returns the rules of a keep block.
func Rules(k *schema.Keep) document.KeepRules {
	return document.KeepRules{Last: k.Last, Hourly: k.Hourly, Daily: k.Daily, Weekly: k.Weekly, Monthly: k.Monthly, Yearly: k.Yearly,
		WithinSeconds: int64(k.Within / time.Second), TimeZone: cmp.Or(k.TimeZone, schema.DefaultTimeZone), Forget: slices.Clone(k.Forget)}
}
