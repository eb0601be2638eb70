package runlog

import (
	"strings"
	"testing"
)

// TestPasswordWithAnAt: "the credentials of URLs are left out", says docs/how-to/monitoring.md. Up to the last @ all is
// credentials, for curl as for net/url.
func TestPasswordWithAnAt(t *testing.T) {
	for _, text := range []string{"proxy http://bob:p@ssw0rd@proxy:3128 refused", "postgres://app:top/ssw0rd@db/app is away"} {
		if have := clean(text); strings.Contains(have, "ssw0rd") {
			t.Errorf("%q becomes %q", text, have)
		}
	}
}
