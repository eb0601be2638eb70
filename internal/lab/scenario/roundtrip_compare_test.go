//go:build lab

package scenario

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// This file uses none of the product's code: it asks Docker's client, and runs programs in the containers.

// facts are a server as its containers see it. A key is "APPLICATION/PART KIND DETAIL".
type facts map[string]string

// allowedDifferences is the manual's list, with the facts that each entry covers.
var allowedDifferences = []struct {
	text string
	keys *regexp.Regexp
}{
	{"IDs, start times, and the addresses that Docker chooses", regexp.MustCompile(` start$|\.ForceUpdate$`)},
	{"Labels that begin with `io.requeen.`", regexp.MustCompile(`Labels\.io\.requeen\.`)},
	{"The hostname that Docker generates for a task, unless data are filed under it: then it is written into the service",
		regexp.MustCompile(`-broker service\..*\.Hostname$`)},
	{"A container on the host's network gets an entry in `/etc/hosts` for its hostname, if the new host has another name",
		regexp.MustCompile(`-agent container\.HostConfig\.ExtraHosts\.`)},
	{"The name of an image whose tag has moved; the image is the same", regexp.MustCompile(`\.(Config|ContainerSpec)\.Image$`)},
	{"A container's anonymous volume is mounted by its generated name, so `docker rm -v` leaves it", regexp.MustCompile(`\.Source, generated$`)},
	{"Data and containers that a restore has set aside", regexp.MustCompile(`\.requeen-|^aside/`)},
}

func TestManualListsAllowedDifferences(t *testing.T) {
	page, err := os.ReadFile("../../../docs/reference/differences.md")
	must(t, err)
	for _, allowed := range allowedDifferences {
		if !strings.Contains(strings.Join(strings.Fields(string(page)), " "), "- "+allowed.text+".") {
			t.Errorf("the manual lacks: %s", allowed.text)
		}
	}
}

// differences returns the facts that differ and may not, sorted.
func (f facts) differences(have facts) (list []string) {
	all := maps.Clone(f)
	maps.Copy(all, have)
	for _, key := range slices.Sorted(maps.Keys(all)) {
		isAllowed := f[key] == have[key]
		for _, allowed := range allowedDifferences {
			isAllowed = isAllowed || allowed.keys.MatchString(key)
		}
		if !isAllowed {
			list = append(list, fmt.Sprintf("%s: want %q, have %q", key, f[key], have[key]))
		}
	}
	return list
}

// with returns the facts, but those of other wherever the key matches a pattern.
func (f facts) with(pattern string, other facts) facts {
	keys, mixed := regexp.MustCompile(pattern), maps.Clone(f)
	maps.DeleteFunc(mixed, func(key, _ string) bool { return keys.MatchString(key) })
	for key, value := range other {
		if keys.MatchString(key) {
			mixed[key] = value
		}
	}
	return mixed
}

// addJSON adds a fact for each field that is not empty.
func (f facts) addJSON(key string, value json.RawMessage) {
	var fields map[string]json.RawMessage
	var items []json.RawMessage
	switch {
	case json.Unmarshal(value, &fields) == nil:
		for name, field := range fields {
			f.addJSON(key+"."+name, field)
		}
	case json.Unmarshal(value, &items) == nil:
		for i, item := range items {
			f.addJSON(fmt.Sprint(key, ".", i), item)
		}
	case !slices.Contains([]string{`""`, "0", "false"}, string(value)):
		f[key] = strings.Trim(string(value), `"`)
	}
}

type inspectedContainer struct {
	ID, Name, Image    string
	Config, HostConfig json.RawMessage
	State              struct {
		Status, StartedAt string
		Pid               int
	}
	Mounts []struct {
		Type, Name, Source, Destination string
		RW                              bool
	}
	NetworkSettings struct {
		Networks map[string]struct{ Aliases []string }
	}
}

// listFiles defines a shell's function that prints "KEY|VALUE" for each file below its arguments.
const listFiles = `files() {
	find "$@" -exec stat -c 'file %n|%F %u:%g %a' {} +
	find "$@" -type l -exec stat -c 'link %n|%N' {} +
	find "$@" -type f ! -name 'main.db*' ! -name middlewares.yml -exec md5sum {} + | sed -E 's/^([^ ]*)  (.*)/content \2|\1/'
}
`

// probe returns the script that prints a container's own facts. A database is judged by its rows.
func (c inspectedContainer) probe(neighbours []string) string {
	script := listFiles + `echo "hostname|$(hostname)"; [ -e /check ] || files /run/secrets` + "\n"
	for _, m := range c.Mounts {
		isOfHost := strings.HasPrefix(m.Destination, "/host/") || slices.Contains([]string{"/etc/localtime", "/var/run/docker.sock"}, m.Destination)
		if !isOfHost {
			script += fmt.Sprintf(`if [ -e /check ]; then echo "rows|$(/check || echo %s)"; files %s -maxdepth 0; else files %[2]s; fi`+"\n", noAnswer, m.Destination)
		}
	}
	for _, name := range neighbours {
		script += fmt.Sprintf(`echo "reaches %s|$(printf 'GET / HTTP/1.0\r\n\r\n' | nc -w 3 %[1]s 80 | tail -n 1 | grep . || echo %s)"`+"\n", name, noAnswer)
	}
	return fmt.Sprintf("POSTGRES_USER=shop nsenter -t %d -m -n -u -r -w /bin/sh -c %s", c.State.Pid, singleQuoted(script))
}

const noAnswer = "no-answer"

// taskLabels are written by the swarm, with its IDs.
var taskLabels = regexp.MustCompile(`Labels\.com\.docker\.swarm\.`)

// observeFacts runs its scripts with run, on a host or in a sandbox.
func observeFacts(run func(script string) (string, error), applications []*drawnApplication) (facts, error) {
	out, err := run(`set -e; inspect() { [ $# = 1 ] && echo [] || docker inspect --type "$@"; }
		printf '{"Host": "%s", "Containers":' "$(cat /proc/sys/kernel/hostname)"; inspect container $(docker ps -aqf label=part)
		echo ',"Services":'; inspect service $(docker service ls -q)
		echo ',"Networks":'; inspect network $(docker network ls -q); echo '}'`)
	if err != nil {
		return nil, err
	}
	var engine struct {
		Host       string
		Containers []inspectedContainer
		Services   []struct{ Spec json.RawMessage }
		Networks   []struct {
			ID, Name, Driver     string
			Internal, Attachable bool
		}
	}
	if err := json.Unmarshal([]byte(out), &engine); err != nil {
		return nil, err
	}
	seen, names, networks := facts{}, map[string]string{engine.Host: "the host's name"}, map[string]string{}
	for _, n := range engine.Networks {
		names[n.ID], networks[n.Name] = n.Name, fmt.Sprint(n.Driver, " ", n.Internal, n.Attachable)
	}
	for _, service := range engine.Services {
		spec := facts{}
		spec.addJSON("", service.Spec)
		seen.addJSON(spec[".TaskTemplate.ContainerSpec.Labels.part"]+" service", service.Spec)
	}
	script := listFiles + "exec 2>/dev/null; files /etc/dokploy /captain /srv /opt/*/files | sed 's|^|host |'\n"
	script += `sed -En 's/^ *(redirect-.*|regex:.*)/host middleware \1|there/p' ` + middlewares + "\n"
	for _, c := range engine.Containers {
		names[c.ID[:12]] = "its own ID"
		if key := seen.addContainer(c, networks); key != "" && c.State.Pid != 0 {
			script += c.probe(neighboursOf(key, applications)) + " | sed 's|^|" + key + " |'\n"
		}
	}
	if out, err = run(script); err != nil {
		return nil, err
	}
	for line := range strings.Lines(out) {
		key, value, _ := strings.Cut(strings.TrimSpace(line), "|")
		seen[key] = value
	}
	for key, value := range seen {
		if taskLabels.MatchString(key) || strings.Contains(key, "/main.db-") {
			delete(seen, key)
		} else if name := names[value]; name != "" && !seen.isKeptHostname(key) {
			seen[key] = name
		}
	}
	return seen, nil
}

// isKeptHostname reports whether a key is a hostname that a restore must keep: that of a broker or a standalone container.
func (f facts) isKeptHostname(key string) bool {
	part, fact, _ := strings.Cut(key, " ")
	isHostname := fact == "hostname" || fact == "container.Config.Hostname"
	return isHostname && (strings.HasSuffix(part, "-broker") || f[part+" name"] != "")
}

// generatedName matches the name that an engine generates for an anonymous volume.
var generatedName = regexp.MustCompile(`^[0-9a-f]{64}$`)

// addContainer adds a container's definition, and returns its part. It returns "" for a task that has ended.
func (f facts) addContainer(c inspectedContainer, networks map[string]string) string {
	config := facts{}
	config.addJSON("", c.Config)
	key, isTask := config[".Labels.part"], config[".Labels.com.docker.swarm.task.id"] != ""
	if name := strings.Split(config[".Labels.com.docker.swarm.task.name"], "."); len(name) == 3 && name[1] != "1" {
		key += "." + name[1] // a further replica
	}
	switch isStopped := c.State.Pid == 0; {
	case isStopped && isTask:
		return ""
	case isStopped && strings.Contains(c.Name, "-before-"):
		key = "aside/" + key
	case isStopped:
		c.State.Status = "stopped"
	}
	if !isTask {
		f[key+" name"] = c.Name
	}
	f[key+" state"] += c.State.Status
	f[key+" image"], f[key+" start"] = c.Image, c.ID+" "+c.State.StartedAt
	f.addJSON(key+" container.Config", c.Config)
	if isTask { // the fact "hostname" has what the task sees
		delete(f, key+" container.Config.Hostname")
	}
	host := facts{}
	host.addJSON(key+" container.HostConfig", c.HostConfig)
	for field, value := range host {
		if strings.HasSuffix(field, ".Source") && generatedName.MatchString(value) {
			field += ", generated" // the mount's own fact below still compares the name
		}
		f[field] = value
	}
	for _, m := range c.Mounts {
		f[key+" mount "+m.Destination] = fmt.Sprint(m.Type, " ", cmp.Or(m.Name, m.Source), " ", m.RW)
	}
	for name, endpoint := range c.NetworkSettings.Networks {
		aliases := slices.DeleteFunc(endpoint.Aliases, func(alias string) bool { return alias == c.ID[:12] })
		f[key+" network "+name] = fmt.Sprint(networks[name], slices.Compact(slices.Sorted(slices.Values(aliases))))
	}
	return key
}

// neighboursOf returns the names that a part has to reach: a proxy its sites, a site its other parts, and those the site.
func neighboursOf(key string, applications []*drawnApplication) (names []string) {
	for _, a := range applications {
		if key == "panels/"+a.proxy {
			names = append(names, a.name)
		}
		for _, p := range a.parts[1:] {
			if p.answers() && key == a.name+"/"+a.name {
				names = append(names, p.name)
			} else if p.answers() && key == a.name+"/"+p.name {
				names = append(names, a.name)
			}
		}
	}
	return names
}
