package state

import "testing"

func TestImageChange(t *testing.T) {
	held := BackupData{Databases: []Database{{Kind: PostgreSQL, Name: "db"}}}
	for _, c := range []struct {
		was, now  string
		isChanged bool
	}{
		{"postgres:15", "postgres:17", true},
		{"postgres:15.3-alpine@sha256:aa", "postgres:15.4@sha256:bb", false},
		{"registry:5000/postgres@sha256:aa", "registry:5000/postgres@sha256:bb", true},
		{"postgres:latest", "postgres:latest", false},
		{"postgres:15", "", false},
	} {
		b := Backup{TaskImages: []TaskImage{{Service: "db", Reference: c.was}}}
		if was, _ := b.ImageChange(held, func(string) string { return c.now }); (was != "") != c.isChanged {
			t.Errorf("%+v: %q", c, was)
		}
	}
}
