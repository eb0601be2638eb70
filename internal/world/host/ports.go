package host

import (
	"context"
	"strings"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/world/host/ssh"
)

// listeningPortsScript prints "in ID" and the listening TCP sockets, for the host's network namespace and for each
// container's. It skips empty socket tables, because the kernel scans all connections of the machine for each table
// that is read.
const listeningPortsScript = `export LC_ALL=C
{ echo /proc/self/cgroup:host; grep -HsoE '[0-9a-f]{64}(\.scope)?$' /proc/[0-9]*/cgroup; } | sort -t: -uk2 | while IFS=: read -r file id; do
	echo "in ${id%.scope}"
	for family in '' 6; do
		grep -qs "^TCP$family: inuse 0" "${file%/*}/net/sockstat$family" || grep -hs ':0000 0A ' "${file%/*}/net/tcp$family" || :
	done
done`

// firstEphemeralPort is the first port of the range from which the kernel picks one for a program that requests none.
const firstEphemeralPort = 32768

// ListeningPorts returns the TCP ports on which each container listens, by container ID. It omits the ports that the
// container may not have after its next start: ports on loopback, ephemeral ports, and ports in a network namespace
// that is shared with the host or another container.
func (h *Host) ListeningPorts(ctx context.Context) (map[string][]int, error) {
	var output strings.Builder
	err := h.Run(ctx, ssh.Command{Script: listeningPortsScript, Stdout: &output, Root: true})
	return parsePorts(output.String()), err
}

func parsePorts(output string) map[string][]int {
	owners := map[listeningSocket][]string{}
	container := ""
	for line := range strings.SplitSeq(output, "\n") {
		if id, isID := strings.CutPrefix(line, "in "); isID {
			container = id
			continue
		}
		l, ok := parseListener(line)
		if !ok {
			continue
		}
		if !l.isLoopback && l.address.Port() < firstEphemeralPort {
			owners[l] = lists.AppendIfAbsent(owners[l], container)
		}
	}
	ports := map[string][]int{}
	for l, ids := range owners {
		if len(ids) == 1 {
			ports[ids[0]] = lists.SortedUnique(append(ports[ids[0]], int(l.address.Port())))
		}
	}
	return ports
}
