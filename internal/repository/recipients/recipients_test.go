package recipients

import "testing"

func TestSame(t *testing.T) {
	const one, two = "ssh-ed25519 AAAA1", "ssh-ed25519 AAAA2"
	for name, c := range map[string]struct {
		a, b []string
		want bool
	}{
		"another comment":     {[]string{one + " ann@desk"}, []string{one + " the old key"}, true},
		"another order":       {[]string{one, "age1x"}, []string{"age1x", one}, true},
		"one stands twice":    {[]string{one, one + " ann"}, []string{one}, true},
		"another key":         {[]string{one + " ann"}, []string{two + " ann"}, false},
		"one more":            {[]string{one}, []string{one, two}, false},
		"nobody, and nobody":  {nil, []string{}, true},
		"nobody and somebody": {nil, []string{one}, false},
	} {
		if HaveSameKeys(c.a, c.b) != c.want || HaveSameKeys(c.b, c.a) != c.want {
			t.Errorf("%s: want %v", name, c.want)
		}
	}
}
