package host

import (
	"encoding/base64"
	"net"
	"slices"
	"strconv"
	"strings"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
)

// readSetup reads the addresses, taken ports and ranges of IDs from the values of a probe.
func readSetup(h *state.Host, values map[string]string) {
	lines := func(key string) []string {
		text, _ := base64.StdEncoding.DecodeString(values[key]) // what can't be read stays unknown
		return strings.Split(string(text), "\n")
	}
	for _, line := range lines("addresses") { // 2: eth0 inet 10.0.0.11/24 …
		if f := strings.Fields(line); len(f) > 3 && !strings.HasPrefix(f[3], "fe80:") {
			h.Addresses = append(h.Addresses, state.InterfaceAddress{Interface: f[1], Prefix: f[3]})
		}
	}
	for _, line := range lines("listeners") { // udp UNCONN 0 0 127.0.0.53%lo:53 …
		if f := strings.Fields(line); len(f) > 4 {
			address, digits, _ := net.SplitHostPort(f[4])
			address, _, _ = strings.Cut(address, "%")
			number, _ := strconv.ParseUint(digits, 10, 16) // 0 in the line of titles
			if port := state.FixedPort(address, uint16(number), f[0]); port != "" {
				h.TakenPorts = append(h.TakenPorts, port)
			}
		}
	}
	h.TakenPorts = lists.Set(h.TakenPorts)
	if _, user, group := state.SplitDataRoot(values["data_root"]); user != "" {
		h.IDRanges = state.IDRanges{UserIDs: rangesFrom(lines("subuid"), user), GroupIDs: rangesFrom(lines("subgid"), group)}
	}
}

// rangesFrom returns the ranges of the owner whose first one begins at an ID. The lines are OWNER:START:COUNT.
// Docker's own user comes first, since another one may have the same range.
func rangesFrom(lines []string, first string) string {
	var owners []string
	ranges := map[string][]string{}
	for _, line := range lines {
		owner, ids, _ := strings.Cut(strings.TrimSpace(line), ":")
		if ranges[owner] = append(ranges[owner], ids); strings.HasPrefix(ids, first+":") {
			owners = append(owners, owner)
		}
	}
	if slices.Contains(owners, "dockremap") {
		owners = []string{"dockremap"}
	}
	if len(owners) == 0 {
		return ""
	}
	return strings.Join(ranges[owners[0]], " ")
}
