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

// addNetworkFactsAndSubordinateIDs sets the host's network addresses, its ports in use and its subordinate ID ranges from a
// probe's values.
func addNetworkFactsAndSubordinateIDs(h *state.Host, values map[string]string) {
	lines := func(key string) []string {
		text, _ := base64.StdEncoding.DecodeString(values[key]) // A value that can't be decoded stays unknown.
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
			number, _ := strconv.ParseUint(digits, 10, 16) // The header line yields 0.
			if port := state.FormatNonEphemeralPort(address, uint16(number), f[0]); port != "" {
				h.TakenPorts = append(h.TakenPorts, port)
			}
		}
	}
	h.TakenPorts = lists.SortedUnique(h.TakenPorts)
	if _, user, group := state.SplitUsernsDataRoot(values["data_root"]); user != "" {
		h.IDRanges = state.IDRanges{
			UserIDs: subordinateIDRanges(lines("subuid"), user), GroupIDs: subordinateIDRanges(lines("subgid"), group),
		}
	}
}

// subordinateIDRanges finds the owner of the subordinate ID range that starts at the ID first. It returns all of that
// owner's ranges as START:COUNT, separated by spaces, or "" if there is no such owner. The lines are those of
// /etc/subuid or /etc/subgid. Docker's user dockremap is preferred, because another user may have the same range.
func subordinateIDRanges(lines []string, first string) string {
	var owners []string
	ranges := map[string][]string{}
	for _, line := range lines {
		owner, ids, _ := strings.Cut(strings.TrimSpace(line), ":")
		ranges[owner] = append(ranges[owner], ids)
		if strings.HasPrefix(ids, first+":") {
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
