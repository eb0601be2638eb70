package sftp

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/repository/store"
)

// keyServer is a server that reads authorized_keys from the login's home, with the key of a schedule.
type keyServer struct {
	*sshd
	t     *testing.T
	admin *sftpStore
	key   store.AuthorizedKey
}

func startKeyServer(t *testing.T, config string) keyServer {
	s := keyServer{sshd: startSSHDWithConfig(t, "AuthorizedKeysFile HOME/.ssh/authorized_keys\n"+config), t: t}
	must(t, exec.Command("ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", s.dir+"/schedule").Run())
	s.key = store.AuthorizedKey{Owner: "requeen-schedule-prod:state", From: "127.0.0.1",
		Public: strings.Join(strings.Fields(s.read(s.dir + "/schedule.pub"))[:2], " ")}
	must(t, errors.Join(os.Mkdir(s.home+"/.ssh", 0o700), os.Mkdir(s.home+"/swarm", 0o700)))
	s.setScheduleLine("")
	s.write(t, "schedule.config", strings.Replace(s.read(s.dir+"/config"), s.dir+"/user", s.dir+"/schedule", 1)+
		"Port "+strconv.Itoa(s.port)+"\nBatchMode yes\n")
	s.admin = s.open(t, "/~/swarm")
	return s
}

func (s keyServer) read(name string) string {
	text, err := os.ReadFile(name)
	must(s.t, err)
	return string(text)
}

func (s keyServer) setScheduleLine(line string) {
	must(s.t, os.WriteFile(s.home+"/.ssh/authorized_keys", []byte(s.read(s.dir+"/user.pub")+line), 0o600))
}

func (s keyServer) scheduleLine() string {
	return strings.TrimSpace(strings.TrimPrefix(s.read(s.home+"/.ssh/authorized_keys"), s.read(s.dir+"/user.pub")))
}

// tryLogin changes to the repository's directory with the schedule's key.
func (s keyServer) tryLogin(string) error {
	client := exec.Command("sftp", "-b", "-", "-F", s.dir+"/schedule.config", "nas")
	client.Stdin = strings.NewReader("cd " + s.home + "/swarm\n")
	return client.Run()
}

func (s keyServer) runsCommands() bool {
	marker := s.home + "/ran"
	for _, command := range []string{"touch " + marker, "sha256sum /dev/null; touch " + marker} {
		_ = exec.Command("ssh", "-n", "-F", s.dir+"/schedule.config", "nas", command).Run()
	}
	return os.Remove(marker) == nil
}

func (s keyServer) isSettled() bool {
	has, err := s.admin.HasKey(s.t.Context(), s.key.Public)
	must(s.t, err)
	return has
}

// withHome makes logins start in the test's home, and lets a forced command find the unpacked sftp-server.
func withHome(t *testing.T) string {
	probe := startSSHDWithConfig(t, "Subsystem sftp PROGRAM\n")
	text, err := os.ReadFile(probe.dir + "/sshd_config")
	must(t, err)
	_, rest, _ := strings.Cut(string(text), "Subsystem sftp ")
	program, _, _ := strings.Cut(rest, "\n")
	return "Subsystem sftp PROGRAM -d HOME\nSetEnv PATH=/usr/bin:/bin:" + filepath.Dir(program) + "\n"
}

func TestKeyOfAnEarlierReleaseIsRestrictedAndRevoked(t *testing.T) {
	s := startKeyServer(t, withHome(t))
	s.setScheduleLine("restrict " + s.key.Public + " " + s.key.Owner + ":swarm\n")
	if !s.runsCommands() || s.isSettled() {
		t.Fatal("the key is taken for a restricted one")
	}
	must(t, s.admin.AddKey(t.Context(), s.key, s.tryLogin))
	line := s.scheduleLine()
	if s.runsCommands() || !s.isSettled() || !strings.HasPrefix(line, keyOptions[0]) {
		t.Errorf("the key is not restricted: %s", line)
	}

	t.Setenv("RQ_SSH_CONFIG", s.dir+"/schedule.config")
	asSchedule, pack, sum := storePack(t, s.sshd, s.home+"/swarm")
	if !asSchedule.ConfirmsSHA256(t.Context(), pack, sum) {
		t.Error("the restricted key can't have a pack hashed")
	}

	must(t, s.admin.AddKey(t.Context(), s.key, func(string) error { return errors.New("no route to host") }))
	if s.scheduleLine() != line {
		t.Errorf("an outage has changed the line to %s", s.scheduleLine())
	}

	must(t, s.admin.RemoveKey(t.Context(), s.key.Public))
	if s.scheduleLine() != "" || s.tryLogin("") == nil {
		t.Errorf("the key is not revoked: %q", s.scheduleLine())
	}
}

func TestKeyIsRestrictedOnlyAsFarAsItWorks(t *testing.T) {
	s := startKeyServer(t, withHome(t))
	must(t, s.admin.AddKey(t.Context(), s.key, func(string) error { return nil }))
	if !strings.HasPrefix(s.scheduleLine(), `from="127.0.0.1",`+keyOptions[0]) {
		t.Errorf("where every login works, the line is %s", s.scheduleLine())
	}
	must(t, s.admin.AddKey(t.Context(), s.key, s.tryLogin)) // this server reads from a pipe, so it sees no such address
	if s.tryLogin("") != nil || s.runsCommands() || strings.Contains(s.scheduleLine(), "from=") {
		t.Errorf("behind NAT, the line is %s", s.scheduleLine())
	}

	// OpenSSH accepts every option, so the login check stands in for servers that don't.
	for refused, wantPrefix := range map[string]string{
		"sftp-server": onlyInternalSFTP, "command=": "restrict ssh-ed25519", "restrict": "ssh-ed25519",
	} {
		s.setScheduleLine("")
		must(t, s.admin.AddKey(t.Context(), s.key, func(from string) error {
			if strings.Contains(s.scheduleLine(), refused) {
				return errors.New("refused")
			}
			return s.tryLogin(from)
		}))
		if !strings.HasPrefix(s.scheduleLine(), wantPrefix) || !s.isSettled() || s.tryLogin("") != nil {
			t.Errorf("without %s, the line is %s", refused, s.scheduleLine())
		}
	}

	edited := `from="10.0.0.0/8",restrict ` + s.key.Public + " " + s.key.Owner + ":swarm"
	s.setScheduleLine(edited + "\n")
	must(t, s.admin.AddKey(t.Context(), s.key, s.tryLogin))
	if s.scheduleLine() != edited || !s.isSettled() {
		t.Errorf("an edited line has become %s", s.scheduleLine())
	}
}
