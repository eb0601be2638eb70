package host

import (
	"context"
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"github.com/requeen/requeen/internal/world/host/scripts"
	"github.com/requeen/requeen/internal/world/host/ssh"
)

// ServerLogin is an ssh login at an SFTP server.
type ServerLogin struct {
	Alias      string // the host in a repository's URL
	Host, User string
	Port       int
	HostKey    string // the type and the key that the server must show
	IsCA       bool   // HostKey must have signed the server's certificate
}

var serverName = regexp.MustCompile(`^[\w:][\w.:-]*$`)

// ServerRoute returns the name of the route to an SFTP server. No node has such a name.
func ServerRoute(alias string) string { return "sftp:" + alias }

// PutServerRoute lets the runs of a schedule on this host reach an SFTP server. It tries the login, and keeps
// no route that fails: root's own ssh configuration applies then.
func (h *Host) PutServerRoute(ctx context.Context, a AccessOf, l ServerLogin) error {
	isKey := l.HostKey != "" && publicKey.FindString(l.HostKey) == l.HostKey
	if !serverName.MatchString(l.Alias) || !serverName.MatchString(l.Host) || !loginName.MatchString(l.User) || !isKey {
		return fmt.Errorf("%q at %q as %q can't be written to ssh's configuration", l.Alias, l.Host, l.User)
	}
	known := "* " + l.HostKey + "\n" // only this route reads the file
	if l.IsCA {
		known = "@cert-authority " + known
	}
	name := ServerRoute(l.Alias)
	config := fmt.Sprintf(routeConfig, h.ownKeyDir(a), name, l.Host, l.User, l.Port, l.Alias)
	_, err := h.changeAccess(ctx, scripts.OwnKey, a, "route", name, l.Alias, config, known, "sftp")
	return err
}

// SFTPTrial is how far root on a host gets at an SFTP server.
type SFTPTrial struct {
	Failure  string // ssh's last message, "" if the login works
	Answered bool   // the server was reached
}

const sftpTrialScript = `timeout 30 ssh -n -s -o BatchMode=yes -o StrictHostKeyChecking=yes -o UpdateHostKeys=no -o ControlPath=none \
	-o ConnectTimeout=10 -o LogLevel=ERROR "$@" sftp 2>&1 >/dev/null && echo works || true`

// TrySFTP logs in to a server with root's own keys and ssh configuration. It changes nothing.
func (h *Host) TrySFTP(ctx context.Context, server ssh.Target) (SFTPTrial, error) {
	var args []string
	if server.User != "" {
		args = append(args, "-l", server.User)
	}
	if server.Port != 0 {
		args = append(args, "-p", strconv.Itoa(server.Port))
	}
	out, err := h.Output(ctx, ssh.Command{Script: sftpTrialScript, Args: append(args, "--", server.Host), Root: true})
	last := strings.TrimSpace(out)
	last = strings.TrimSpace(last[strings.LastIndex(last, "\n")+1:])
	switch {
	case err != nil:
		return SFTPTrial{}, err
	case last == "works":
		return SFTPTrial{Answered: true}, nil
	case last == "":
		return SFTPTrial{Failure: "no answer"}, nil
	}
	isRefused := strings.Contains(out, "Host key verification failed") || strings.Contains(out, "Permission denied (")
	return SFTPTrial{Failure: last, Answered: isRefused}, nil
}
