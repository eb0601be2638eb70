package repourl

import "testing"

func TestLocation(t *testing.T) {
	for _, c := range []struct {
		a, b   string
		isSame bool
	}{
		{"file:///srv/b", "file://localhost/srv/b/", true},
		{"s3://bucket", "s3://bucket/?region=eu-west-1&part_size=64", true},
		{"file:///srv/b", "file:///srv/b2", false},
		{"s3://bucket?endpoint=https://a.example", "s3://bucket?endpoint=https://b.example", false},
		{"sftp://a@nas/~/b", "sftp://b@nas/~/b", false},
	} {
		if a, b := CanonicalLocation(c.a), CanonicalLocation(c.b); (a == b) != c.isSame {
			t.Errorf("%s is %s, and %s is %s", c.a, a, c.b, b)
		}
	}
}
