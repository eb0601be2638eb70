package host

import (
	"fmt"
	"testing"
)

func TestOnlyAContainersOwnFixedPortsCount(t *testing.T) {
	line := func(address string, inode int) string {
		return fmt.Sprintf("0: %s 00000000:0000 0A 00000000:00000000 00:00000000 00000000 0 0 %d 1\n", address, inode)
	}
	ssh := line("00000000:0016", 1)
	output := "in host\n" + ssh + "in agent\n" + ssh + "in web\n" + line("00000000:01BB", 2) + line("00000000:0050", 3) +
		line("00000000000000000000000000000000:0050", 4) + line("0B00007F:1000", 5) + line("00000000:9000", 6)
	if got := fmt.Sprint(parsePorts(output)); got != "map[web:[80 443]]" {
		t.Error(got)
	}
}
