package database

import (
	"slices"
	"testing"
)

func TestRedisPasswords(t *testing.T) {
	files := map[string]string{
		"/run/secrets/pw":       "secret\n",
		"/etc/redis/redis.conf": "# requirepass foobared\nport 1\n  RequirePass \"a \\\"b$c\"\r\n",
		"redis.conf":            "requirepass relative",
		"/data/own.conf":        "include own.conf\ninclude /etc/more\n",
		"/etc/more":             "requirepass 'included'\n",
		"/srv/moved.conf":       "requirepass moved\n",
		"start.sh":              "#!/bin/sh\n# It's simple.\nP=\"$(cat \"$FILE\")\"\nexec redis-server \\\n  --requirepass \\\n  \"$P\"\n",
	}
	shell := func(script string) []string { return []string{"sh", "-c", script} }
	for _, c := range []struct {
		command        []string
		variable, want string
	}{
		{[]string{"redis-server", "--requirepass", "a $b'"}, "", "a $b'"},
		{shell("redis-server --requirepass plain#1 --port 1"), "", "plain#1"},
		{shell("redis-server --requirepass 'a $c'"), "", "a $c"},
		{shell(`redis-server --requirepass "it's\$"`), "", "it's$"},
		{shell(`redis-server --requirepass "${P}"`), "P=from=env", "from=env"},
		{shell(`redis-server --requirepass ${P:-default}`), "", "default"},
		{shell(`redis-server --requirepass "$(cat /run/secrets/pw)"`), "", "secret"},
		{shell("redis-server --requirepass `cat /run/secrets/pw`"), "", "secret"},
		{shell(`redis-server --requirepass $(< $F)`), "F=/run/secrets/pw", "secret"},
		{shell(`export P=$(cat /run/secrets/pw) && exec redis-server --requirepass "$P"`), "", "secret"},
		{[]string{"start.sh"}, "FILE=/run/secrets/pw", "secret"},
		{[]string{"redis-server", "/etc/redis/redis.conf"}, "", `a "b$c`},
		{[]string{"redis-server", "redis.conf"}, "", "relative"},
		{[]string{"redis-server", "./own.conf"}, "", "included"},
		{shell("cd /srv; redis-server moved.conf"), "", "moved"},
		{[]string{"valkey-server"}, "VALKEY_EXTRA_FLAGS=--save 60 1 --requirepass p$w;", "p$w;"},
		{[]string{"/entrypoint"}, `REDIS_ARGS=--requirepass "two words"`, "two words"},
		{[]string{"/entrypoint"}, "REDIS_HOST_PASSWORD=named", "named"},
		{[]string{"/entrypoint"}, "VALKEY_PASSWORD_FILE=/run/secrets/pw", "secret"},
	} {
		have := candidateRedisPasswords(ServerContainerInfo{Command: c.command, Env: []string{c.variable, "POSTGRES_PASSWORD=other"}, DataDirectory: "/data",
			ReadFile: func(name string) string { return files[name] }})
		if !slices.Contains(have, c.want) || slices.Contains(have, "other") || slices.Contains(have, "foobared") {
			t.Errorf("%q with %q has the passwords %q, want %q", c.command, c.variable, have, c.want)
		}
	}
}
