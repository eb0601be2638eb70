package host

import (
	"context"
	"strings"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/world/host/ssh"
)

// portsScript prints "in ID" and the listening sockets for the network of the host, and for that of each container.
// It skips empty tables, since the kernel searches all connections of the machine for each table.
const portsScript = `export LC_ALL=C
{ echo /proc/self/cgroup:host; grep -HsoE '[0-9a-f]{64}(\.scope)?$' /proc/[0-9]*/cgroup; } | sort -t: -uk2 | while IFS=: read -r file id; do
	echo "in ${id%.scope}"
	for family in '' 6; do
		grep -qs "^TCP$family: inuse 0" "${file%/*}/net/sockstat$family" || grep -hs ':0000 0A ' "${file%/*}/net/tcp$family" || :
	done
done`

// firstRandomPort begins the range from which the kernel chooses a port for a program that names none.
const firstRandomPort = 32768

// ListeningPorts returns the TCP ports on which each container listens, by its ID. It leaves out those that the next
// start need not have: ports on loopback, random ones, and those of a network that the host or another container shares.
func (h *Host) ListeningPorts(ctx context.Context) (map[string][]int, error) {
	var output strings.Builder
	err := h.Run(ctx, ssh.Command{Script: portsScript, Stdout: &output, Root: true})
	return parsePorts(output.String()), err
}

func parsePorts(output string) map[string][]int {
	owners, container := map[listener][]string{}, ""
	for line := range strings.SplitSeq(output, "\n") {
		if id, isID := strings.CutPrefix(line, "in "); isID {
			container = id
		} else if l, ok := parseListener(line); ok && !l.isLocal && l.address.Port() < firstRandomPort {
			owners[l] = lists.AppendNew(owners[l], container)
		}
	}
	ports := map[string][]int{}
	for l, ids := range owners {
		if len(ids) == 1 {
			ports[ids[0]] = lists.Set(append(ports[ids[0]], int(l.address.Port())))
		}
	}
	return ports
}
