//go:build slow

package host

import (
	"net"
	"testing"

	"github.com/requeen/requeen/internal/world/host/ssh"
)

func TestWhileListening(t *testing.T) {
	taken, free := ports(t)
	h := newFakeSSH(t).host(t, ssh.Target{User: "root"}, Options{})
	for address, afterwards := range map[string]ssh.TCPAnswer{taken: ssh.TCPOpen, free: ssh.TCPRefused} {
		_, port, _ := net.SplitHostPort(address)
		var meanwhile ssh.TCPAnswer
		err := h.WhileListening(t.Context(), port, func() { meanwhile, _ = h.DialTCP(t.Context(), address) })
		if now, _ := h.DialTCP(t.Context(), address); err != nil || meanwhile != ssh.TCPOpen || now != afterwards {
			t.Errorf("%s is %s and then %s, want open and then %s: %v", address, meanwhile, now, afterwards, err)
		}
	}
	if err := h.WhileListening(t.Context(), "no port", func() { t.Error("nothing listens") }); err == nil {
		t.Error("no error")
	}
}
