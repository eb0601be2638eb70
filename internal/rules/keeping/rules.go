package keeping

import (
	"cmp"
	"slices"
	"time"

	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/schema"
)

// Rules converts a keep block of the configuration to the retention rules that a plan stores.
func Rules(k *schema.Keep) document.KeepRules {
	return document.KeepRules{
		Last:          k.Last,
		Hourly:        k.Hourly,
		Daily:         k.Daily,
		Weekly:        k.Weekly,
		Monthly:       k.Monthly,
		Yearly:        k.Yearly,
		WithinSeconds: int64(k.Within / time.Second),
		TimeZone:      cmp.Or(k.TimeZone, schema.DefaultTimeZone),
		Forget:        slices.Clone(k.Forget),
	}
}
