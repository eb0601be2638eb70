package database

import (
	_ "embed" // the script
	"os"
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

var redis, valkey = redisKind(Redis, "Redis"), redisKind(Valkey, "Valkey")

func redisKind(name, title string) Kind {
	return Kind{
		Name: name, Title: title, Script: redisScript, IsCache: true,
		Server: Server{Processes: []string{name + "-server"}, Log: "*.aof", NeedsTitle: true, IgnoresMounts: true, Signs: []string{"*.aof"}},
		Snapshot: Snapshot{
			Login:  func(c Container) (args, env []string) { return []string{redisPortOf(c.Title)}, redisLogin(c) },
			Remedy: "Give its container " + name + "-cli, and the password in " + strings.ToUpper(name) + "_PASSWORD_FILE. With appendonly yes it needs neither",
		},
		IsDataFile: func(file string, _ []byte) bool {
			return !strings.HasPrefix(path.Base(file), "temp-") && slices.Contains([]string{".rdb", ".aof", ".manifest"}, path.Ext(file))
		},
	}
}

func redisPortOf(title string) string {
	if found := redisPort.FindStringSubmatch(title); found != nil {
		return found[1]
	}
	return "6379"
}

var (
	redisPort     = regexp.MustCompile(`^\S+ \S*:(\d+)`)
	redisConfig   = regexp.MustCompile(`/\S+\.conf\b`)
	redisPassword = regexp.MustCompile(`--requirepass\s+(?:"?\$\((?:cat |< ?)([^)]+)\)|'([^']*)'|"([^"]*)"|(\S+))`)
)

// redisLogin returns what a container's command says of the password, as variables for the script. The
// command may be one for a shell.
func redisLogin(s Container) (env []string) {
	command := strings.Join(s.Args, " ")
	env = []string{"RQ_CONFIG=" + redisConfig.FindString(command)}
	if at := slices.Index(s.Args, "--requirepass"); at >= 0 && at+1 < len(s.Args) {
		return append(env, "RQ_PASSWORD="+s.Args[at+1])
	}
	found := redisPassword.FindStringSubmatch(command)
	if found == nil {
		return env
	}
	variable := func(name string) string {
		if at := slices.IndexFunc(s.Env, func(v string) bool { return strings.HasPrefix(v, name+"=") }); at >= 0 {
			return s.Env[at][len(name)+1:]
		}
		return ""
	}
	return append(env, "RQ_PASSWORD_FILE="+os.Expand(strings.Trim(found[1], `" `), variable), "RQ_PASSWORD="+found[2]+os.Expand(found[3]+found[4], variable))
}
