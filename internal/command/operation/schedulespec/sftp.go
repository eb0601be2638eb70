package schedulespec

import (
	"context"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/command/operation/workspace"
	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/host/ssh"
	"github.com/requeen/requeen/schema"
)

// sftpTimeout limits all questions to one SFTP server about its logins.
const sftpTimeout = 45 * time.Second

// SFTPTarget returns the server in a repository's URL, and reports whether it is an SFTP server. r may be nil.
func SFTPTarget(r *schema.Repository) (ssh.Target, bool) {
	if r == nil {
		return ssh.Target{}, false
	}
	u, err := url.Parse(r.URL)
	if err != nil || u.Scheme != "sftp" {
		return ssh.Target{}, false
	}
	port, _ := strconv.Atoi(u.Port())
	return ssh.Target{Host: u.Hostname(), User: u.User.Username(), Port: port}, true
}

// SFTPRepositories returns the names of a backup block's repositories that are on SFTP servers.
func SFTPRepositories(cfg *schema.Config, b *schema.Backup) []string {
	return lists.Filter(b.Places(), func(name string) bool {
		_, isSFTP := SFTPTarget(cfg.Repository(name))
		return isSFTP
	})
}

// authorizedRepositories returns the SFTP repositories whose servers should accept the key of a block's schedule.
func authorizedRepositories(cfg *schema.Config, b *schema.Backup) []string {
	if b.Schedule == nil || !b.Schedule.Authorize {
		return nil
	}
	return SFTPRepositories(cfg, b)
}

// WithSFTPServer calls f with the server of the named repository. It does nothing unless the observation has read that
// repository.
func WithSFTPServer(
	ctx context.Context, ws *workspace.Workspace, st *state.State, name string,
	f func(context.Context, repository.Server),
) {
	if seen := st.Repository(name); seen == nil || seen.Looked != state.Present {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, sftpTimeout)
	defer cancel()
	options := ws.RepositoryOptions(ws.Config(), *ws.Config().Repository(name), "")
	options.AsOf = "" // schedules use the present repository
	r, err := repository.Open(ctx, options)
	if err != nil {
		return // unlikely, since the observation has just opened it
	}
	defer func() { _ = r.Close() }()
	if server, ok := r.SSHServer(); ok {
		f(ctx, server)
	}
}

// markSchedulesWithOutdatedLogins marks a schedule as stale if installing it again would renew its login at an SFTP server.
func markSchedulesWithOutdatedLogins(ctx context.Context, ws *workspace.Workspace, st *state.State) {
	if ws.ScheduleNodeName != "" {
		return
	}
	cfg := ws.Config()
	for _, b := range cfg.Backups {
		for _, name := range authorizedRepositories(cfg, &b) {
			h := st.Host(b.Schedule.On)
			if h == nil || h.Schedule(cfg.Cluster.Name, b.Name) == nil {
				continue
			}
			WithSFTPServer(ctx, ws, st, name, func(ctx context.Context, server repository.Server) {
				if isLoginOutdated(ctx, server, h.Access.Key(cfg.Cluster.Name, b.Name)) {
					installed := h.Schedule(cfg.Cluster.Name, b.Name)
					installed.Stale = append(installed.Stale, "the login at repository "+name)
				}
			})
		}
	}
}

// isLoginOutdated reports whether requeen could add a schedule's key to a server or restrict it there, or whether the
// server has another host key than the schedule knows. key may be nil.
func isLoginOutdated(ctx context.Context, server repository.Server, key *state.ScheduleKey) bool {
	if key == nil || key.Public == "" {
		return true
	}
	if hasKey, err := server.HasKey(ctx, key.Public); !hasKey && err == nil {
		return true
	}
	login, err := server.Login(ctx)
	if err != nil || login.IsCA {
		return false
	}
	route := key.Route(state.SFTPRouteName(login.Alias))
	if route == nil || route.Address != login.Host || route.Port != login.Port {
		return false
	}
	return !slices.Equal(route.HostKeys, ssh.Fingerprints(strings.Fields(login.HostKey)[1:]))
}
