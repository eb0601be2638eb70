package recovery

import (
	"testing"
	"time"
)

func TestSafetyIDIsABackupsOfNow(t *testing.T) {
	now := time.Date(2026, 3, 1, 3, 5, 0, 0, time.UTC)
	if have := safetyID("20260301T030000Z-0a1b2c", now); have != "20260301T030500Z-0a1b2c" {
		t.Error(have)
	}
}

func TestSameEndpoint(t *testing.T) {
	for _, c := range []struct {
		a, b string
		want bool
	}{
		{"10.0.0.1:2377", "10.0.0.1:2377", true}, {"10.0.0.1:2377", "10.0.0.2:2377", false}, {"10.0.0.1:2377", "10.0.0.1:2378", false},
		{"[fd00::1]:2377", "[fd00:0:0::1]:2377", true}, {"10.0.0.1", "10.0.0.1:2377", false}, {"", "", false},
		{"", "10.0.0.1:2377", false}, {"eth0:2377", "eth1:2377", false},
	} {
		if have := sameEndpoint(c.a, c.b); have != c.want {
			t.Errorf("%q and %q: %v", c.a, c.b, have)
		}
	}
}
