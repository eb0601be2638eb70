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

// RepositoryHosts has the names of the nodes on whose hosts each repository is stored. It omits a repository that is declared
// to survive the loss of its host.
type RepositoryHosts map[string][]string

// FindRepositoryHosts returns the hosts of all declared repositories.
func FindRepositoryHosts(cfg *schema.Config, st *state.State) RepositoryHosts {
	hosts := RepositoryHosts{}
	for i := range cfg.Repositories {
		r := &cfg.Repositories[i]
		server, isKnown := repositoryServer(r, st.Repository(r.Name))
		if r.SurvivesHostLoss || !isKnown {
			continue
		}
		for k := range cfg.Nodes {
			if n := &cfg.Nodes[k]; isServer(n, st, r, server) {
				hosts[r.Name] = append(hosts[r.Name], n.Name)
			}
		}
	}
	return hosts
}

// IsLostWith reports whether the named repository is lost with a node's host.
func (hosts RepositoryHosts) IsLostWith(repository, node string) bool {
	return slices.Contains(hosts[repository], node)
}

// isServer reports whether a node's host is the server of a repository.
func isServer(n *schema.Node, st *state.State, r *schema.Repository, server string) bool {
	if server == "" || isLoopback(server) {
		return n.Name == st.ObservedOn
	}
	h := st.Host(n.Name)
	isOwnName := server == n.Address || h != nil && server == h.Hostname
	return isOwnName || server == n.Connection.SSH.Host && !isOtherSSHServer(r, n.Connection.SSH.Port)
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
