package host

import (
	"context"
	"fmt"
	"net/netip"
	"path"
	"regexp"
	"strconv"
	"strings"

	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/host/scripts"
	"github.com/requeen/requeen/internal/world/host/ssh"
)

// SFTPLogin describes how to log in to an SFTP server with SSH.
type SFTPLogin struct {
	// Alias is the host name as it is written in the repository's URL.
	Alias      string
	Host, User string
	Port       int
	// HostKey is the key type and the public key that the server must present, separated by a space.
	HostKey string
	// IsCA reports whether HostKey belongs to a certificate authority, which must have signed the server's certificate.
	IsCA bool
	// Directory is the repository's directory: absolute, or relative to the one in which the login starts.
	Directory string
}

var serverNamePattern = regexp.MustCompile(`^[\w:][\w.:-]*$`)

// sftpArgumentEscaper escapes text for use between double quotes in a command of the sftp client.
var sftpArgumentEscaper = strings.NewReplacer(`\`, `\\`, `"`, `\"`)

// AddSFTPRoute adds an ssh_config entry with which a schedule's runs on this host reach an SFTP server. It tries the
// login first. If that fails to reach the repository's directory, the runs keep their earlier entry, or else use root's
// own SSH configuration. from is the host's address from which the runs must connect, or "" for any.
func (h *Host) AddSFTPRoute(ctx context.Context, a ScheduleAccessGuard, l SFTPLogin, from string) error {
	isKey := l.HostKey != "" && publicKeyPattern.FindString(l.HostKey) == l.HostKey
	hasValidNames := serverNamePattern.MatchString(l.Alias) &&
		serverNamePattern.MatchString(l.Host) &&
		userNamePattern.MatchString(l.User)
	if !hasValidNames || !isKey {
		return fmt.Errorf("%q at %q as %q can't be written to ssh's configuration", l.Alias, l.Host, l.User)
	}
	known := "* " + l.HostKey + "\n" // The wildcard is safe, because only this route reads the file.
	if l.IsCA {
		known = "@cert-authority " + known
	}
	name := state.SFTPRouteName(l.Alias)
	config := fmt.Sprintf(sshHostBlockFormat, h.scheduleSSHDir(a), name, l.Host, l.User, l.Port, l.Alias)
	if from != "" {
		if _, err := netip.ParseAddr(from); err != nil {
			return err
		}
		config += "  BindAddress " + from + "\n"
	}
	directory := l.Directory
	if !path.IsAbs(directory) {
		directory = "./" + directory // so that it can't be taken for an option
	}
	check := `cd "` + sftpArgumentEscaper.Replace(directory) + `"`
	_, err := h.runSSHAccessScript(ctx, scripts.ManageScheduleKey, a, "route", name, l.Alias, config, known, check)
	return err
}

// RemoveSFTPRoute removes the ssh_config entry with which a schedule's runs on this host reach an SFTP server.
func (h *Host) RemoveSFTPRoute(ctx context.Context, a ScheduleAccessGuard, server string) error {
	if !serverNamePattern.MatchString(server) {
		return fmt.Errorf("host: %q is not the name of a server", server)
	}
	_, err := h.runSSHAccessScript(ctx, scripts.ManageScheduleKey, a, "forget", state.SFTPRouteName(server))
	return err
}

// SFTPLoginResult is the result of an attempt by a host's root user to log in to an SFTP server.
type SFTPLoginResult struct {
	// FailureMessage is ssh's last error message, or "" if the login works.
	FailureMessage string
	// WasServerReached reports whether the server was reached, even if the login or the host key check then failed.
	WasServerReached bool
}

const sftpLoginScript = `timeout 30 ssh -n -s -o BatchMode=yes -o StrictHostKeyChecking=yes -o UpdateHostKeys=no -o ControlPath=none \
	-o ConnectTimeout=10 -o LogLevel=ERROR "$@" sftp 2>&1 >/dev/null && echo works || true`

// TrySFTPLogin tries to log in from the host to an SFTP server, with root's own keys and SSH configuration. It changes
// nothing.
func (h *Host) TrySFTPLogin(ctx context.Context, server ssh.Target) (SFTPLoginResult, error) {
	var args []string
	if server.User != "" {
		args = append(args, "-l", server.User)
	}
	if server.Port != 0 {
		args = append(args, "-p", strconv.Itoa(server.Port))
	}
	out, err := h.Output(ctx, ssh.Command{Script: sftpLoginScript, Args: append(args, "--", server.Host), Root: true})
	last := strings.TrimSpace(out)
	last = strings.TrimSpace(last[strings.LastIndex(last, "\n")+1:])
	switch {
	case err != nil:
		return SFTPLoginResult{}, err
	case last == "works":
		return SFTPLoginResult{WasServerReached: true}, nil
	case last == "":
		return SFTPLoginResult{FailureMessage: "no answer"}, nil
	}
	isRefused := strings.Contains(out, "Host key verification failed") || strings.Contains(out, "Permission denied (")
	return SFTPLoginResult{FailureMessage: last, WasServerReached: isRefused}, nil
}
