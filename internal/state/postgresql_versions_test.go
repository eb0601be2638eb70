package state

import "testing"

func TestPostgreSQLMajorVersion(t *testing.T) {
	for _, c := range []struct {
		program, image string
		want           int
	}{
		{"/usr/lib/postgresql/15/bin/postgres", "postgres:latest", 15},
		{"/usr/pgsql-16/bin/postgres", "localhost/postgres:20", 16},
		{"/usr/local/bin/postgres", "postgres:17.2-alpine@sha256:aa", 17},
		{"", "localhost:5000/postgis:15-3.4", 15},
		{"", "localhost/timescaledb:2.14.2-pg16", 16},
		{"", "localhost/pgvector:pg17", 17},
		{"", "localhost/shop-db:12", 0},
		{"", "localhost/postgres:2", 0},
		{"", "localhost/postgres:20270104", 0},
		{"", "localhost:15/postgres", 0},
		{"", "postgres:alpine", 0},
		{"", "", 0},
	} {
		if got := PostgreSQLMajorVersion(c.program, c.image); got != c.want {
			t.Errorf("%+v: got %d", c, got)
		}
	}
}
