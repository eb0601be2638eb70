package words

import "testing"

func TestTheCommandsForANewHostStayWhole(t *testing.T) {
	for _, want := range []string{
		"sed -i /^dockremap:/d /etc/subuid /etc/subgid; echo dockremap:100000:65536 >>/etc/subuid; systemctl restart docker",
		"docker ps; ss -lntup 'sport = :80 or sport = :443'",
	} {
		if _, command, _ := CutSuggestedCommand("Then type there, as root: " + want + ". Plan again."); command != want {
			t.Errorf("got %q, want %q", command, want)
		}
	}
}
