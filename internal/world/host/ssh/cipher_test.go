package ssh

import (
	"strings"
	"testing"
)

func TestTheFastCipherYieldsToTheConfiguration(t *testing.T) {
	for configured, want := range map[string]string{
		"echo ciphers chacha,ctr," + preferredAESCipher: "-o Ciphers=" + preferredAESCipher + ",chacha,ctr",
		"echo ciphers ctr,chacha," + preferredAESCipher: "",
		"echo ciphers chacha":                           "",
		"exit 255":                                      "",
	} {
		f := newFakeSSH(t)
		write(t, f.Path("ssh"), "#!/bin/sh\ncase $* in\n'-G -F /dev/null '*) echo ciphers chacha,ctr,"+preferredAESCipher+" ;;\n-G*m1.example.com) "+configured+" ;;\nesac\n", 0o755)
		if got := strings.Join(f.host(t, Target{}, Options{}).argsToPreferAESCipher(t.Context()), " "); got != want {
			t.Errorf("%s: the arguments are %q, want %q", configured, got, want)
		}
	}
}
