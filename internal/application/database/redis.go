package database

import (
	_ "embed" // the script
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"
)

// Redis and its fork.
const (
	Redis  = "redis"
	Valkey = "valkey"
)

//go:embed redis.sh
var redisScript string

var redis, valkey = redisKind(Redis, "Redis", "keydb-server"), redisKind(Valkey, "Valkey")

func redisKind(name, title string, forks ...string) Kind {
	return Kind{
		Name: name, Title: title, Script: redisScript, IsCache: true, HasMembers: true,
		Server: Server{Processes: append(forks, name+"-server"), Log: "*.aof", NeedsAddress: true,
			OtherRole: regexp.MustCompile(`\[sentinel\]|\s--sentinel\b`)},
		Snapshot: Snapshot{
			Login: redisLogin,
			Remedy: "A snapshot needs " + name + "-cli in the container, a socket or a port without TLS, and the password, as in " +
				strings.ToUpper(name) + "_PASSWORD_FILE. With appendonly yes it needs none of these",
		},
		IsDataFile: func(file string, _ []byte) bool {
			return !strings.HasPrefix(path.Base(file), "temp-") && slices.Contains([]string{".rdb", ".aof", ".manifest"}, path.Ext(file))
		},
	}
}

// redisLogin returns the server's addresses as arguments, and its possible passwords as numbered variables.
func redisLogin(c Container) (args, env []string) {
	for i, password := range redisPasswords(c) {
		env = append(env, fmt.Sprintf("RQ_PASSWORD_%d=%s", i+1, password))
	}
	return c.Addresses, env
}
