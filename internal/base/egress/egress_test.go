package egress

import "testing"

func TestDestinationsHaveOneText(t *testing.T) {
	for text, want := range map[string]string{
		"*": "*", "*:53": "*:53", "10.0.0.25:587": "10.0.0.25:587", "10.0.0.25/32": "10.0.0.25",
		"10.0.0.0/8:8000-8010": "10.0.0.0/8:8000-8010", "10.0.0.1:80-80": "10.0.0.1:80", "::ffff:10.0.0.1": "10.0.0.1",
		"2001:DB8::1": "2001:db8::1", "[2001:db8::/32]:443": "[2001:db8::/32]:443",
	} {
		if d, err := Parse(text); err != nil || d.String() != want {
			t.Errorf("%s is %s, want %s: %v", text, d, want, err)
		}
	}
}

func TestWhatIsNoDestinationAllowsNothing(t *testing.T) {
	for _, text := range []string{"", ":53", "all", "smtp.example.com:587", "10.0.0.1:", "10.0.0.1:0", "10.0.0.1:70000",
		"10.0.0.1:90-80", "10.0.0.1/8", "10.0.0.*", "fe80::1%eth0", "10.0.0.1 -j ACCEPT"} {
		if d, err := Parse(text); err == nil {
			t.Errorf("%q is read as %s", text, d)
		}
	}
}
