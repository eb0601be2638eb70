package ci

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
)

// The environment variables that a workflow sets.
const (
	TokenEnvName         = "REQUEEN_CI_TOKEN"
	CommentSecretEnvName = "REQUEEN_CI_SECRET"
	SSHKeyEnvName        = "REQUEEN_SSH_KEY"
	IdentityEnvName      = "REQUEEN_IDENTITY"
	RequestEnvName       = "REQUEEN_REQUEST"
	DigestEnvName        = "REQUEEN_DIGEST"
)

// HiddenSecretEnvNames lists the variables that are hidden from the configuration and from the programs that requeen starts.
var HiddenSecretEnvNames = []string{TokenEnvName, CommentSecretEnvName, SSHKeyEnvName, IdentityEnvName}

// Secrets holds a job's API token, the key that signs its comments, and its private keys.
type Secrets struct {
	Token, CommentSecret string
	sshKey, identity     string
}

// ReadSecrets reads the job's secrets from its environment.
func ReadSecrets(getenv func(string) string) (s Secrets, err error) {
	if s.sshKey, err = readKeyFromEnvOrFile(getenv, SSHKeyEnvName); err != nil {
		return s, err
	}
	if s.identity, err = readKeyFromEnvOrFile(getenv, IdentityEnvName); err != nil {
		return s, err
	}
	s.Token, s.CommentSecret = strings.TrimSpace(getenv(TokenEnvName)), cmp.Or(getenv(CommentSecretEnvName), s.sshKey)
	const remedy = "create the secret in the repository's settings, and pass it to the job in this variable"
	if s.Token == "" {
		return s, newDiagnostic(TokenEnvName+" is empty", "The job needs a token for the forge's API.", remedy)
	}
	if s.sshKey == "" {
		return s, newDiagnostic(SSHKeyEnvName+" is empty", "The job needs a private key to log in to the hosts.", remedy)
	}
	return s, nil
}

// readKeyFromEnvOrFile returns the key in an environment variable. If the value is an absolute path, as in a GitLab
// variable of the type File, the key is read from that file.
func readKeyFromEnvOrFile(getenv func(string) string, variable string) (string, error) {
	key := getenv(variable)
	if filepath.IsAbs(key) {
		data, err := os.ReadFile(key)
		if err != nil { // The message omits the path, which may be part of a key.
			return "", fmt.Errorf("the file that %s names can't be read: %w", variable, errors.Unwrap(err))
		}
		key = string(data)
	}
	return strings.TrimSpace(strings.ReplaceAll(key, "\r\n", "\n")), nil
}

// KeyFiles holds the paths of the files that Secrets.WriteKeysAndSSHConfig has created.
type KeyFiles struct {
	SSHConfigPath string
	// IdentityPath is "" if the job has no identity for decrypting backups.
	IdentityPath string
}

const sshConfigTemplate = `IdentityFile %q
IdentitiesOnly yes
UserKnownHostsFile %q
GlobalKnownHostsFile /dev/null
StrictHostKeyChecking yes
Include %q
`

// WriteKeysAndSSHConfig stores the keys in a private directory, with an SSH configuration that trusts only the hosts in the file
// knownHosts. That configuration includes the absolute path runnerConfig, or else
// ~/.ssh/config, for users, ports and jump hosts.
func (s Secrets) WriteKeysAndSSHConfig(directory, knownHosts, runnerConfig string) (KeyFiles, error) {
	hostKeys, err := os.ReadFile(knownHosts)
	if err != nil {
		return KeyFiles{}, newDiagnostic("The file with the SSH host keys can't be read", err.Error()+".",
			"commit the file known_hosts next to the configuration. To generate it: requeen init -ci=FORGE")
	}
	include := cmp.Or(runnerConfig, "~/.ssh/config")
	write := func(name, text string) string {
		path := filepath.Join(directory, name)
		// ssh needs a final newline, which a pasted key lacks.
		err = errors.Join(err, os.WriteFile(path, []byte(text+"\n"), 0o600))
		return path
	}
	config := fmt.Sprintf(sshConfigTemplate, write("ssh_key", s.sshKey), write("known_hosts", string(hostKeys)), include)
	files := KeyFiles{SSHConfigPath: write("ssh_config", config)}
	if s.identity != "" {
		files.IdentityPath = write("identity", s.identity)
	}
	return files, err
}
