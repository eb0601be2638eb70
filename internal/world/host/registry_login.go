package host

import (
	"cmp"
	"context"
	"encoding/base64"
	"encoding/json"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/host/ssh"
)

const (
	// dockerHubCredentialsKey is the server name under which docker login stores the credentials for Docker Hub.
	dockerHubCredentialsKey = "https://index.docker.io/v1/"
	// registryCredentialLookupTimeout limits the lookup of registry credentials, because a credential helper may wait for a
	// passphrase.
	registryCredentialLookupTimeout = 20 * time.Second

	readDockerConfigScript = `cat "${DOCKER_CONFIG:-${HOME:-/root}/.docker}/config.json"`
	credentialHelperScript = `printf %s "$2" | "docker-credential-$1" get`
)

// registryLogin holds registry credentials in the JSON format of the Docker Engine API.
type registryLogin struct {
	Username      string `json:"username,omitempty"`
	Password      string `json:"password,omitempty"`
	IdentityToken string `json:"identitytoken,omitempty"`
	Server        string `json:"serveraddress"`
}

// RegistryLogin returns the credentials that docker login has stored on the host for an image's registry, encoded for
// the Docker Engine API. It returns "" if there are none. The SSH user's credentials take precedence over root's.
func (h *Host) RegistryLogin(ctx context.Context, reference string) string {
	ctx, cancel := context.WithTimeout(ctx, registryCredentialLookupTimeout)
	defer cancel()
	for _, isRoot := range []bool{false, true} {
		login := readStoredRegistryLogin(reference, func(script string, args ...string) []byte {
			// An error is ignored here, because the registry later reports the missing login.
			out, _ := h.Output(ctx, ssh.Command{Script: script, Args: args, Root: isRoot})
			return []byte(out)
		})
		if login.Password+login.IdentityToken != "" {
			text, _ := json.Marshal(login) // Strings always marshal.
			return base64.URLEncoding.EncodeToString(text)
		}
	}
	return ""
}

// readStoredRegistryLogin returns one user's stored credentials for an image's registry, from Docker's config.json or
// from a credential helper. The function argument runs a script as that user, and returns its output.
func readStoredRegistryLogin(reference string, runScript func(script string, args ...string) []byte) registryLogin {
	login := registryLogin{Server: dockerHubCredentialsKey}
	if registry := state.ImageRegistry(reference); registry != state.DockerHub {
		login.Server = registry
	}
	var config struct {
		Auths map[string]struct {
			Auth          []byte
			IdentityToken string
		}
		CredsStore  string
		CredHelpers map[string]string
	}
	_ = json.Unmarshal(runScript(readDockerConfigScript), &config) // A malformed entry does not affect the others.
	if helper := cmp.Or(config.CredHelpers[login.Server], config.CredsStore); helper != "" {
		var answer struct{ Username, Secret string }
		// The helper prints no JSON for an unknown server, which leaves the answer empty.
		_ = json.Unmarshal(runScript(credentialHelperScript, helper, login.Server), &answer)
		if answer.Username == "<token>" {
			login.IdentityToken = answer.Secret
		} else {
			login.Username, login.Password = answer.Username, answer.Secret
		}
		return login
	}
	entry, isExact := config.Auths[login.Server]
	for server, other := range config.Auths {
		if !isExact && registryHost(server) == login.Server {
			entry = other
		}
	}
	login.Username, login.Password, _ = strings.Cut(string(entry.Auth), ":")
	login.IdentityToken = entry.IdentityToken
	return login
}

func registryHost(address string) string {
	host, _, _ := strings.Cut(strings.TrimPrefix(strings.TrimPrefix(address, "https://"), "http://"), "/")
	return host
}
