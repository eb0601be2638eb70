package ci

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

func TestSSHUsesTheKeysOfTheJob(t *testing.T) {
	private, checkout := t.TempDir(), t.TempDir()
	file := func(name, text string) string {
		if err := os.WriteFile(filepath.Join(checkout, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		return filepath.Join(checkout, name)
	}
	env := map[string]string{TokenEnvName: "token", SSHKeyEnvName: "pasted\r\nkey", IdentityEnvName: file("variable", "identity")}
	secrets, err := ReadSecrets(func(name string) string { return env[name] })
	if err != nil {
		t.Fatal(err)
	}
	runnerConfig := file("runner config", "Host localhost\n Port 2222\n StrictHostKeyChecking no\n UserKnownHostsFile /dev/null\n")
	keys, err := secrets.WriteKeysAndSSHConfig(private, file("known_hosts", "host key"), runnerConfig)
	if err != nil {
		t.Fatal(err)
	}
	sshKey, knownHosts := filepath.Join(private, "ssh_key"), filepath.Join(private, "known_hosts")
	for path, want := range map[string]string{sshKey: "pasted\nkey\n", knownHosts: "host key\n", keys.IdentityPath: "identity\n"} {
		if got, err := os.ReadFile(path); string(got) != want {
			t.Errorf("%s has %q, want %q (%v)", path, got, want, err)
		}
	}
	settings, err := exec.Command("ssh", "-G", "-F", keys.SSHConfigPath, "localhost").CombinedOutput() // -G does not connect
	for _, want := range []string{"port 2222", "stricthostkeychecking true", "identityfile " + sshKey, "userknownhostsfile " + knownHosts} {
		if !strings.Contains(string(settings), want+"\n") {
			t.Errorf("the settings of ssh lack %q (%v):\n%s", want, err, settings)
		}
	}
}
