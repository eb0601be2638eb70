package applications

import (
	"regexp"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/lists"
)

// Workload is a service or a container outside the swarm. Env and Args may hold passwords: never store or print them.
type Workload struct {
	Application string
	// Names are its name and aliases on each network. The key of a node's own network must include the node.
	Names     map[string][]string
	Env, Args []string
}

// Dependencies returns, for each application, the other applications that its variables and arguments name as hosts
// on a common network. The result holds only names of applications, sorted.
func Dependencies(all []Workload) map[string][]string {
	type address struct{ network, host string }
	owners := map[address][]string{}
	for _, w := range all {
		for network, names := range w.Names {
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
		for _, host := range slices.Concat(append(lists.Map(w.Env, hostsIn), hostsIn(strings.Join(w.Args, " ")))...) {
			var found []string
			for network := range w.Names {
				found = append(found, owners[address{network, strings.TrimSuffix(host, ".")}]...)
			}
			if len(found) > 0 && !slices.Contains(found, w.Application) { // many stacks have a "db", and each means its own
				uses[w.Application] = lists.Set(append(found, uses[w.Application]...))
			}
		}
	}
	return uses
}

// Required returns the other applications that some applications depend on, directly or not, sorted.
func Required(uses map[string][]string, names ...string) []string {
	all := slices.Clone(names)
	for i := 0; i < len(all); i++ {
		all = lists.AppendNew(all, uses[all[i]]...)
	}
	return lists.Set(all[len(names):])
}

var (
	login = regexp.MustCompile(`[^\s/=,"':]*(:[^\s/]*)?@`)
	// A name alone is no host: in POSTGRES_USER=shop it is a user.
	hostForms = []*regexp.Regexp{
		regexp.MustCompile(`(?://|@?tcp\(|@)([\w.:,-]+/?)`),
		regexp.MustCompile(`([\w.-]+:\d+\b|\btasks\.[\w.-]+)`),
		regexp.MustCompile(`(?:(?:host|hostname|server|addr|address|url|uri|endpoint|broker|node|seed|upstream|backend|data source)(?:e?s)?(?:_?\d+)?["']?\s*[=:]|(?:^|\s)(?:-h|--?[\w.-]*(?:host|server))\s)[\s"'\[]*([\w.:,-]+/?)`),
	}
)

// hostsIn returns the words of a variable or a command line that stand where a host does, in lower case.
func hostsIn(text string) (hosts []string) {
	text = login.ReplaceAllString(strings.ToLower(text), "@")
	for _, form := range hostForms {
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
