package sftp

import (
	"context"
	"net"
	"net/url"
	"strconv"
	"strings"

	"github.com/requeen/requeen/internal/repository/store"
)

// ResticSettings hands over no key: a host logs in with root's own ssh and its configuration.
func (s *sftpStore) ResticSettings(_ context.Context, dir string) (map[string]string, error) {
	target := s.server.target
	u := url.URL{Scheme: "sftp", Path: "/" + s.path(dir)} // to restic two slashes begin an absolute path
	if u.Host = strings.TrimSuffix(net.JoinHostPort(target.Host, strconv.Itoa(target.Port)), ":0"); target.User != "" {
		u.User = url.User(target.User)
	}
	return map[string]string{store.ResticRepository: u.String()}, nil
}
