package host

import (
	"encoding/base64"
	"slices"
	"testing"

	"github.com/requeen/requeen/internal/state"
)

func TestReadSetup(t *testing.T) {
	values := map[string]string{
		"addresses": "2: eth0    inet 10.0.0.11/24 brd 10.0.0.255 scope global eth0\\ valid_lft forever\n2: eth0    inet6 fe80::1/64 scope link\n",
		"listeners": "Netid State Recv-Q Send-Q Local Address:Port Peer Address:Port\nudp UNCONN 0 0 127.0.0.53%lo:53 0.0.0.0:*\nudp UNCONN 0 0 0.0.0.0:41234 0.0.0.0:*\n" +
			"tcp LISTEN 0 128 0.0.0.0:22 0.0.0.0:*\ntcp LISTEN 0 128 [::]:22 [::]:*\ntcp LISTEN 0 9 *:80 *:*\ntcp LISTEN 0 9 [::1]:25 [::]:*\n",
		"subuid": "ubuntu:100000:65536\ndockremap:100000:70000\ndockremap:500000:10\n",
		"subgid": "other:5000:1\nops:998:1\nops:100000:65536\n",
	}
	for key, text := range values {
		values[key] = base64.StdEncoding.EncodeToString([]byte(text))
	}
	values["data_root"] = "/var/lib/docker/100000.998"
	var h state.Host
	addNetworkFactsAndSubordinateIDs(&h, values)
	if !slices.Equal(h.Addresses, []state.InterfaceAddress{{Interface: "eth0", Prefix: "10.0.0.11/24"}}) {
		t.Errorf("addresses: %v", h.Addresses)
	}
	if !slices.Equal(h.TakenPorts, []string{"127.0.0.53:53/udp", "22/tcp", "80/tcp", "[::1]:25/tcp"}) {
		t.Errorf("ports: %v", h.TakenPorts)
	}
	if h.IDRanges != (state.IDRanges{UserIDs: "100000:70000 500000:10", GroupIDs: "998:1 100000:65536"}) {
		t.Errorf("ranges: %v", h.IDRanges)
	}
}
