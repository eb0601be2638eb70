package ssh

import (
	"os"
	"strings"
	"testing"
)

func TestBulkLogsInByItselfOrSharesTheMaster(t *testing.T) {
	f := newFakeSSH(t)
	h := f.host(t, Target{User: "root"}, Options{})
	logins := func(isBulk bool) int {
		t.Helper()
		count := func() int {
			calls, _ := os.ReadFile(f.Path("argv"))
			return strings.Count(string(calls), "ControlPath=none")
		}
		before := count()
		if out, err := h.Output(t.Context(), Command{Script: "cat", Stdin: strings.NewReader("data"), IsBulk: isBulk}); err != nil || out != "data" {
			t.Fatalf("the command printed %q: %v", out, err)
		}
		return count() - before
	}
	if n := logins(true); n != 0 {
		t.Errorf("%d further logins before SeparateBulk", n)
	}
	h.UseSeparateBulkConnections()
	if ordinary, bulk := logins(false), logins(true); ordinary != 0 || bulk != 1 {
		t.Errorf("%d logins for an ordinary command, and %d for bulk", ordinary, bulk)
	}
	write(t, f.Path("refuse"), "ssh: connect to host m1.example.com port 22: Connection refused\n", 0o644)
	if first, second := logins(true), logins(true); first != 1 || second != 0 {
		t.Errorf("behind a firewall that limits logins: %d tries, and then %d", first, second)
	}
}
