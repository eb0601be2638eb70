package sftp

import (
	"context"
	"net"
	"net/url"
	"strconv"
	"strings"

	"github.com/requeen/requeen/internal/repository/store"
)

// ResticSettings returns the environment variables with which restic uses dir on the server as its repository. They
// contain no key, because a host logs in with root's own ssh configuration.
func (s *sftpStore) ResticSettings(_ context.Context, dir string) (map[string]string, error) {
	target := s.server.target
	u := url.URL{Scheme: "sftp", Path: "/" + s.path(dir)} // restic expects two slashes before an absolute path
	u.Host = strings.TrimSuffix(net.JoinHostPort(target.Host, strconv.Itoa(target.Port)), ":0")
	if target.User != "" {
		u.User = url.User(target.User)
	}
	return map[string]string{store.ResticRepositoryEnv: u.String()}, nil
}
