package applications

import (
	"regexp"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/lists"
)

// Workload describes a Swarm service or standalone container for finding its dependencies. Env and Args may hold
// passwords, so they must never be stored or printed.
type Workload struct {
	Application string
	// NamesByNetwork maps each network to the workload's name and aliases on it. The key of a node-local network must include
	// the node.
	NamesByNetwork map[string][]string
	Env, Args      []string
}

// InferApplicationDependencies maps each application to the other applications whose host names appear in its
// environment or arguments, and with which it shares a network. The result contains only sorted application names, and
// so no secrets.
func InferApplicationDependencies(all []Workload) map[string][]string {
	type address struct{ network, host string }
	owners := map[address][]string{}
	for _, w := range all {
		for network, names := range w.NamesByNetwork {
			for _, name := range names {
				for _, host := range []string{name, "tasks." + name, name + "." + network} {
					at := address{network, strings.ToLower(host)}
					owners[at] = append(owners[at], w.Application)
				}
			}
		}
	}
	uses := map[string][]string{}
	for _, w := range all {
		hostLists := append(lists.Map(w.Env, extractHostNames), extractHostNames(strings.Join(w.Args, " ")))
		for _, host := range slices.Concat(hostLists...) {
			var found []string
			for network := range w.NamesByNetwork {
				found = append(found, owners[address{network, strings.TrimSuffix(host, ".")}]...)
			}
			// Many stacks have a service "db", and each stack means its own.
			if len(found) > 0 && !slices.Contains(found, w.Application) {
				uses[w.Application] = lists.SortedUnique(append(found, uses[w.Application]...))
			}
		}
	}
	return uses
}

// TransitiveDependencies returns, sorted, the other applications on which the named applications depend, directly or
// indirectly. uses is a result of Dependencies.
func TransitiveDependencies(uses map[string][]string, names ...string) []string {
	all := slices.Clone(names)
	for i := 0; i < len(all); i++ {
		all = lists.AppendIfAbsent(all, uses[all[i]]...)
	}
	return lists.SortedUnique(all[len(names):])
}

var (
	credentialsPattern = regexp.MustCompile(`[^\s/=,"':]*(:[^\s/]*)?@`)
	// hostNamePatterns match the positions in which a word is a host name. A name alone is not enough: in
	// POSTGRES_USER=shop it is a user.
	hostNamePatterns = []*regexp.Regexp{
		regexp.MustCompile(`(?://|@?tcp\(|@)([\w.:,-]+/?)`),
		regexp.MustCompile(`([\w.-]+:\d+\b|\btasks\.[\w.-]+)`),
		regexp.MustCompile(`(?:(?:host|hostname|server|addr|address|url|uri|endpoint|broker|node|seed|upstream|` +
			`backend|data source)(?:e?s)?(?:_?\d+)?["']?\s*[=:]|` +
			`(?:^|\s)(?:-h|--?[\w.-]*(?:host|server))\s)[\s"'\[]*([\w.:,-]+/?)`),
	}
)

// extractHostNames returns, in lower case, the words of an environment variable or command line that appear to be host
// names.
func extractHostNames(text string) (hosts []string) {
	text = credentialsPattern.ReplaceAllString(strings.ToLower(text), "@")
	for _, form := range hostNamePatterns {
		for _, match := range form.FindAllStringSubmatch(strings.ReplaceAll(text, "://", ":/ //"), -1) {
			for entry := range strings.SplitSeq(match[1], ",") {
				if isScheme := strings.HasSuffix(entry, ":/"); !isScheme {
					host, _, _ := strings.Cut(strings.TrimPrefix(strings.TrimSuffix(entry, "/"), "tcp:"), ":")
					hosts = append(hosts, host)
				}
			}
		}
	}
	return hosts
}
