//go:build lab

package scenario

import (
	"encoding/json"
	"path"
	"regexp"
	"slices"
	"strings"
)

// listDataScript prints a line "KIND NAME" for each named volume with files, and for each writable bind mount and
// anonymous volume with files that a running container has. An anonymous volume is named OWNER:PATH.
const listDataScript = `has_files() { [ -n "$(find "$1/." "$1" -type f -print -quit 2>/dev/null)" ]; }
for name in $(docker volume ls -q | grep -Evx '[0-9a-f]{64}'); do
	dir=$(docker volume inspect -f '{{or (index .Options "device") .Mountpoint}}' "$name")
	if has_files "$dir"; then echo "volume $name"; fi
done
for id in $(docker ps -q); do
	owner=$(docker inspect -f '{{or (index .Config.Labels "com.docker.swarm.service.name") .Name}}' "$id")
	docker inspect -f '{{range .Mounts}}{{if .RW}}{{.Type}}|{{.Name}}|{{.Source}}|{{.Destination}}{{println}}{{end}}{{end}}' "$id" |
	while IFS='|' read -r type name source target; do
		[ -n "$source" ] && has_files "$source" || continue
		if [ "$type" = bind ]; then echo "directory $source"; fi
		if echo "$name" | grep -Eqx '[0-9a-f]{64}'; then echo "volume ${owner#/}:$target"; fi
	done
done`

// accountsForAllData lists the hosts' data with Docker and find alone. Each item must be in the newest backup, or be
// named by status. It returns those that are only named.
func (s *shop) accountsForAllData(hostsByNode map[string]string) (onlyNamed []string) {
	s.t.Helper()
	type source struct {
		Kind, Name, Node string
		Missing          bool
	}
	var backup struct{ Data []source }
	must(s.t, json.Unmarshal([]byte(s.does("backup", "show", "latest", "-json").stdout), &backup))
	status := s.run("status", "-all").both()
	for node, host := range hostsByNode {
		lines := strings.Split(s.on(host, listDataScript), "\n")
		if lines[0] == "" {
			s.t.Fatalf("%s has no data", node)
		}
		slices.Sort(lines)
		for _, line := range slices.Compact(lines) {
			kind, name, _ := strings.Cut(line, " ")
			holds := func(d source) bool {
				held, _, _ := strings.Cut(d.Name, "@")
				isInside := kind == "directory" && strings.HasPrefix(path.Clean(name), held+"/")
				return d.Kind == kind && d.Node == node && !d.Missing && (held == name || isInside)
			}
			switch id := kind + "." + name; {
			case slices.ContainsFunc(backup.Data, holds):
			case regexp.MustCompile(regexp.QuoteMeta(id) + `[.,:"]?(\s|$)`).MatchString(status):
				onlyNamed = append(onlyNamed, id)
			default:
				s.t.Errorf("%s on %s has files, but is neither in the backup nor named by status:\n%s", id, node, status)
			}
		}
	}
	slices.Sort(onlyNamed)
	return onlyNamed
}
