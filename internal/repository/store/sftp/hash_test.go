package sftp

import (
	"crypto/sha256"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/repository/store"
	"github.com/requeen/requeen/internal/repository/store/storetest"
	"github.com/requeen/requeen/internal/world/host/ssh"
)

const withShell = "Subsystem sftp " + internalSFTP + "\n"

// startScriptedSSHD starts a server that runs a script in place of every command, and counts the runs.
func startScriptedSSHD(t *testing.T, script string) (server *sshd, commands func() int) {
	t.Helper()
	server = startSSHDWithConfig(t, "Subsystem sftp PROGRAM\nForceCommand sh HOME/login\n")
	must(t, os.WriteFile(server.home+"/login", []byte(`cd "${0%/*}"
case $SSH_ORIGINAL_COMMAND in */sftp-server*) exec $SSH_ORIGINAL_COMMAND ;; esac
echo >>commands
run() { eval "$SSH_ORIGINAL_COMMAND"; }
`+script), 0o600))
	return server, func() int {
		lines, _ := os.ReadFile(server.home + "/commands")
		return len(lines)
	}
}

// storePack stores an object in a new repository. Like a pack's, its key ends in its SHA-256.
func storePack(t *testing.T, server *sshd, root string) (s *sftpStore, key, sum string) {
	t.Helper()
	s = server.open(t, (&url.URL{Path: root}).EscapedPath())
	_, err := s.MakeRoot(t.Context())
	must(t, err)
	content := storetest.Content(1, 100_000)
	sum = fmt.Sprintf("%x", sha256.Sum256(content))
	must(t, store.WriteAll(t.Context(), s, "prod/"+sum, content))
	return s, "prod/" + sum, sum
}

func requireOneLoginAndNoProbe(t *testing.T, server *sshd, s *sftpStore, key string) {
	t.Helper()
	if keys := storetest.Keys(t, s, "prod/"); keys != key || server.logins.Load() != 1 {
		t.Errorf("%s are stored after %d logins", keys, server.logins.Load())
	}
}

func TestAShellConfirmsOnlyIntactObjects(t *testing.T) {
	server := startSSHDWithConfig(t, withShell)
	s, key, sum := storePack(t, server, server.home+"/swarm")
	var asking sync.WaitGroup
	for range 12 { // more than the server has sessions
		asking.Go(func() {
			if !s.ConfirmsSHA256(t.Context(), key, sum) {
				t.Error("an intact object is not confirmed")
			}
		})
	}
	asking.Wait()
	requireOneLoginAndNoProbe(t, server, s, key)

	server.disconnect()
	if storetest.Keys(t, s, "prod/"); !s.ConfirmsSHA256(t.Context(), key, sum) {
		t.Error("an intact object is not confirmed over a new connection")
	}
	must(t, os.Truncate(s.path(key), 99_999))
	if s.ConfirmsSHA256(t.Context(), key, sum) {
		t.Error("a truncated object is confirmed")
	}
}

func TestEitherProgramConfirms(t *testing.T) {
	for missing, wantCommands := range map[string]int{"sha256sum": 2, "openssl": 3} {
		// sha256sum stands in for OpenSSL, which this machine may lack. Both print a binary file's line alike.
		server, commands := startScriptedSSHD(t, `case $SSH_ORIGINAL_COMMAND in `+missing+`*) exit 127 ;; esac
openssl() { [ "$1 $2 $3" = "dgst -sha256 -r" ] && sha256sum -b "$4"; }; run`)
		s, key, sum := storePack(t, server, "/~/swarm")
		if !s.ConfirmsSHA256(t.Context(), key, sum) || commands() != wantCommands {
			t.Errorf("without %s, the object is not confirmed by %d commands; there were %d", missing, wantCommands, commands())
		}
	}
}

func TestPathsAreQuotedOrNotSent(t *testing.T) {
	server, commands := startScriptedSSHD(t, "echo welcome; echo warning >&2; run")
	for name, isSent := range map[string]bool{
		"plain": true, "-option": true, "Zoë's  backups": true, "=a,b:c@d+e": true,
		"$(touch ran)": false, "`touch ran`": false, "';touch ran;'": false, `a\b`: false, "a\nb": false, "a&b": false,
		"%PATH%": false, "a!b": false, "*": false,
	} {
		before := commands()
		s, key, sum := storePack(t, server, "/~/"+name)
		if got := s.ConfirmsSHA256(t.Context(), key, sum); got != isSent || (commands() > before) != isSent {
			t.Errorf("%q: confirmed %v after %d commands", name, got, commands()-before)
		}
	}
}

func TestServersWithoutCommandsConfirmNothing(t *testing.T) {
	for name, config := range map[string]string{
		"forced internal-sftp": withShell + "ForceCommand internal-sftp\n",
		"forced sftp-server":   withShell + "ForceCommand PROGRAM\n",
		"one session":          withShell + "MaxSessions 1\n",
		"no program":           withShell + "SetEnv PATH=HOME\n",
	} {
		t.Run(name, func(t *testing.T) {
			server := startSSHDWithConfig(t, config)
			s, key, sum := storePack(t, server, server.home+"/swarm")
			s.server.timeouts.hashProbe = time.Hour // these answer without a timeout
			if s.ConfirmsSHA256(t.Context(), key, sum) {
				t.Error("the object is confirmed")
			}
			requireOneLoginAndNoProbe(t, server, s, key)
		})
	}
}

func TestAnUnreliableShellIsNotAskedAgain(t *testing.T) {
	const afterProbe = "case $SSH_ORIGINAL_COMMAND in *.tmp) run; exit ;; esac; "
	const hang = "while echo >&2; do sleep 0.1; done" // ends with the connection
	for name, c := range map[string]struct {
		script   string
		commands int
	}{
		"succeeds silently":     {"true", 2},
		"echoes the command":    {`echo "$SSH_ORIGINAL_COMMAND"`, 2},
		"answers from the name": {`name=${SSH_ORIGINAL_COMMAND##* }; echo "${name##*/}  $name"`, 2},
		"sees another path":     {"cd /; run", 2},
		"sees an intact copy":   {"mkdir copy; cp -r swarm copy; rm copy/swarm/prod/*.tmp; cd copy; run", 2},
		"answers, but fails":    {"run; false", 2},
		"prints without end":    {"yes", 2},
		"hangs":                 {hang, 1},
		"fails after the probe": {afterProbe + "false", 2},
		"hangs after the probe": {afterProbe + hang, 2},
	} {
		t.Run(name, func(t *testing.T) {
			server, commands := startScriptedSSHD(t, c.script)
			s, key, sum := storePack(t, server, "/~/swarm")
			s.server.timeouts.hashProbe, s.server.timeouts.hash = time.Hour, time.Hour
			switch name {
			case "hangs":
				s.server.timeouts.hashProbe = time.Second
			case "hangs after the probe":
				s.server.timeouts.hash = time.Second
			}
			for range 2 {
				if s.ConfirmsSHA256(t.Context(), key, sum) {
					t.Error("the object is confirmed")
				}
			}
			for deadline := time.Now().Add(time.Minute); commands() < c.commands && time.Now().Before(deadline); {
				time.Sleep(10 * time.Millisecond) // on a busy machine, a command may start after its timeout
			}
			if commands() != c.commands {
				t.Errorf("%d commands, want %d", commands(), c.commands)
			}
			requireOneLoginAndNoProbe(t, server, s, key)
		})
	}
}

func TestControlSocketsAreOptionalAndRemoved(t *testing.T) {
	server := startSSHDWithConfig(t, withShell)
	temp, err := os.MkdirTemp("/tmp", "") // ssh uses TMPDIR only if its name is short
	must(t, err)
	t.Cleanup(func() { _ = os.RemoveAll(temp) })
	reconnect := func(s *sftpStore) {
		c, err := s.server.connection(t.Context())
		must(t, err)
		c.close()
		storetest.Keys(t, s, "prod/")
	}
	sockets := func() string {
		names, _ := filepath.Glob(temp + "/*")
		return strings.Join(names, " ")
	}

	t.Setenv("TMPDIR", temp+"/missing")
	s, key, sum := storePack(t, server, server.home+"/swarm")
	if s.ConfirmsSHA256(t.Context(), key, sum) {
		t.Error("the object is confirmed without a control socket")
	}
	requireOneLoginAndNoProbe(t, server, s, key)

	t.Setenv("TMPDIR", temp)
	reconnect(s)
	first := sockets()
	if reconnect(s); first == "" || strings.Contains(sockets(), first) {
		t.Errorf("the first connection had %q, and the second has %q", first, sockets())
	}
	if ssh.RemoveSubsystemSockets(); sockets() != "" {
		t.Errorf("%s is left", sockets())
	}
}
