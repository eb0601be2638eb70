package database

import (
	_ "embed" // the script
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"
)

// These are the kind names of Redis and its fork Valkey.
const (
	Redis  = "redis"
	Valkey = "valkey"
)

//go:embed redis.sh
var redisScript string

var (
	redis  = redisKind(Redis, "Redis", "keydb-server")
	valkey = redisKind(Valkey, "Valkey")
)

func redisKind(name, title string, forks ...string) Kind {
	return Kind{
		Name: name, DisplayName: title, ShellFunctions: redisScript, IsCache: true, SupportsReplication: true,
		RecognitionRules: ServerRecognitionRules{ProcessNames: append(forks, name+"-server"),
			AppendOnlyLogPattern: "*.aof", NeedsListenAddresses: true,
			DatalessProcessTitle: regexp.MustCompile(`\[sentinel\]|\s--sentinel\b`)},
		Snapshot: SnapshotMethod{
			ConnectionArgsAndEnv: redisConnectionArguments,
			FailureRemedy: "A snapshot needs " + name + "-cli in the container, a socket or a port without TLS, " +
				"and the password, as in " + strings.ToUpper(name) +
				"_PASSWORD_FILE. With appendonly yes it needs none of these",
		},
		IsDataFile: func(file string, _ []byte) bool {
			return !strings.HasPrefix(path.Base(file), "temp-") &&
				slices.Contains([]string{".rdb", ".aof", ".manifest"}, path.Ext(file))
		},
	}
}

// redisConnectionArguments returns the server's addresses as script arguments, and its candidate passwords as the
// environment variables RQ_PASSWORD_1, RQ_PASSWORD_2 and so on.
func redisConnectionArguments(c ServerContainerInfo) (args, env []string) {
	for i, password := range candidateRedisPasswords(c) {
		env = append(env, fmt.Sprintf("RQ_PASSWORD_%d=%s", i+1, password))
	}
	return c.ListenAddresses, env
}
