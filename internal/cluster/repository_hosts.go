package cluster

import (
	"cmp"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/schema"
)

// IsRepositoryLostWith reports whether the named repository is stored on a node's host, and is not declared to survive
// the loss of that host.
func IsRepositoryLostWith(cfg *schema.Config, st *state.State, repository, node string) bool {
	r := cfg.Repository(repository)
	if r == nil || r.SurvivesHostLoss {
		return false
	}
	server, isKnown := repositoryServer(r, st.Repository(repository))
	if !isKnown {
		return false
	}
	if server == "" || isLoopback(server) {
		return node == st.ObservedOn && cfg.Node(node) != nil
	}
	declared := cfg.Node(node)
	if declared == nil {
		return false
	}
	h := st.Host(node)
	isOwnName := server == declared.Address || h != nil && server == h.Hostname
	return isOwnName || server == declared.Connection.SSH.Host && !isOtherSSHServer(r, declared.Connection.SSH.Port)
}

// MayRepositoryBeForwarded reports whether the named repository is served at a loopback address. That server may store the
// files on this machine, or pass them on as rclone and SSH tunnels do.
func MayRepositoryBeForwarded(cfg *schema.Config, st *state.State, repository string) bool {
	server, _ := repositoryServer(cfg.Repository(repository), st.Repository(repository))
	return isLoopback(server)
}

func isLoopback(server string) bool {
	return slices.Contains([]string{"localhost", "127.0.0.1", "::1"}, server)
}

// isOtherSSHServer reports whether a repository uses SFTP on another port than a node's SSH. A router may forward the
// ports of one name to several machines.
func isOtherSSHServer(r *schema.Repository, nodePort int) bool {
	const defaultPort = 22
	at, err := url.Parse(r.URL)
	if err != nil || at.Scheme != "sftp" {
		return false
	}
	port, _ := strconv.Atoi(at.Port()) // 0 if the URL has none
	return cmp.Or(port, defaultPort) != cmp.Or(nodePort, defaultPort)
}

// repositoryServer returns the name or address of the machine that stores a repository, or "" for the machine that runs
// requeen. isKnown is false for a cloud provider's storage. observed may be nil.
func repositoryServer(r *schema.Repository, observed *state.Repository) (server string, isKnown bool) {
	at, err := url.Parse(r.URL)
	switch {
	case err != nil:
		return "", false
	case at.Scheme == "sftp":
		return at.Hostname(), true
	case at.Scheme == "file" && (observed == nil || observed.Share == ""):
		return "", true
	case at.Scheme == "file":
		server = shareServer(observed.Share)
		return server, server != ""
	}
	endpoint, err := url.Parse(at.Query().Get("endpoint"))
	if err != nil || endpoint.Host == "" {
		return "", false
	}
	return endpoint.Hostname(), true
}

// shareServer returns the server of a share of the form "KIND [USER@]SERVER:PATH" or "KIND //SERVER/PATH". It returns ""
// for a cluster file system, whose share names no server.
func shareServer(share string) string {
	_, source, _ := strings.Cut(share, " ")
	source = strings.TrimPrefix(source, "//")
	end := strings.IndexAny(source, ":/")
	if end < 0 {
		return ""
	}
	return source[strings.IndexByte(source[:end], '@')+1 : end]
}
