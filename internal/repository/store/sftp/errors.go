package sftp

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"github.com/pkg/sftp"

	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/repository/repoerr"
	"github.com/requeen/requeen/internal/world/host/ssh"
)

// The protocol's statuses. Those above 8 are of later versions, and some servers send them all the same.
const (
	statusFailure     = 4
	statusUnsupported = 8
	statusExists      = 11
	statusNoSpace     = 14
	statusQuota       = 15
)

// errUnreachable marks a failure to connect that may pass by itself.
var errUnreachable = repoerr.ErrAway

func hasStatus(err error, codes ...uint32) bool {
	var status *sftp.StatusError
	return errors.As(err, &status) && slices.Contains(codes, status.Code)
}

// command returns what the user types to connect as requeen does.
func (a address) command() string {
	command := "sftp "
	if a.config != "" {
		command += "-F " + words.Argument(a.config) + " "
	}
	if a.target.Port != 0 {
		command += "-P " + strconv.Itoa(a.target.Port) + " "
	}
	if a.target.User != "" {
		command += a.target.User + "@"
	}
	if strings.Contains(a.target.Host, ":") {
		return command + "[" + a.target.Host + "]"
	}
	return command + a.target.Host
}

func notStarted(err error) error {
	return repoerr.Plain(err.Error(), "install the OpenSSH client", nil)
}

// notConnected returns why a closed connection gave no session.
func (a address) notConnected(c *connection, cause error) error {
	failure, message := c.process.Failure()
	key, try := cmp.Or(failure.HostKey, "its key"), "try: "+a.command()
	switch {
	case errors.Is(failure, ssh.ErrJump):
		return repoerr.Plain(failure.Diagnostic.Detail, failure.Diagnostic.Remedy, errUnreachable)
	case errors.Is(failure, ssh.ErrHostKeyUnknown):
		return repoerr.Plain("ssh has no key on record for "+a.target.Host+", and requeen never accepts one unseen",
			"compare "+key+" with the fingerprint that the server's owner publishes, then connect once: "+failure.Accept, nil)
	case errors.Is(failure, ssh.ErrHostKeyChanged):
		return repoerr.Plain(failure.Diagnostic.Detail,
			"find out why, and compare "+key+" with the fingerprint that the server's owner publishes. Only then: "+cmp.Or(failure.Accept, a.command()), nil)
	case errors.Is(failure, ssh.ErrAuth):
		return repoerr.Plain("the server refused the login: "+strings.TrimSuffix(message, "."),
			"requeen types no password. Put your public key on the server, and load the key with ssh-add or name it as IdentityFile in the ssh configuration; "+try, nil)
	case strings.Contains(message, "subsystem request failed"):
		return repoerr.Plain("the server offers no SFTP", "turn SFTP on there for this user, or name its port in the URL; "+try, nil)
	case c.isMute.Load():
		return a.lost(c)
	case !errors.Is(cause, io.ErrUnexpectedEOF) && !isLoss(cause):
		return repoerr.Plain("the server answers with something else than SFTP", "see to it that the user's login shell prints nothing there; "+try, nil)
	}
	return repoerr.Plain("there is no connection: "+strings.TrimSuffix(cmp.Or(message, "the server ended the session"), "."), "check the host, the port and the network; "+try, errUnreachable)
}

// lost returns why a closed connection ended.
func (a address) lost(c *connection) error {
	_, message := c.process.Failure()
	if c.isMute.Load() {
		message = "the server was silent for " + c.silence.String()
	}
	return repoerr.Plain("the connection was lost: "+strings.TrimSuffix(cmp.Or(message, "the server ended the session"), "."), "check the server and the network; try: "+a.command(), errUnreachable)
}

// nasVolume matches how a path begins in the shell of a Synology, whose SFTP has the shares at the top.
var nasVolume = regexp.MustCompile(`^/volume[0-9]+/`)

func (s *sftpStore) noRoot() error {
	remedy := "mount its disk there. For a new repository make it: echo " + words.Argument("mkdir "+words.Argument(s.root)) + " | " + s.server.command()
	if volume := nasVolume.FindString(s.root); volume != "" {
		remedy = "a Synology shows its shares without the volume: write /" + strings.TrimPrefix(s.root, volume) + " in the URL. If it was there before, " + remedy
	} else if path.IsAbs(s.root) {
		remedy = "if it is in the home directory, write /~" + s.root + " in the URL. If it was there before, " + remedy
	} else {
		remedy = "if it was there before, " + remedy
	}
	return repoerr.Plain("the server has no directory "+s.root, remedy, nil)
}

// explain puts the server's answer about a file into plain words. It never returns fs.ErrNotExist:
// callers to whom that is an answer check for it first.
func (s *sftpStore) explain(name string, err error) error {
	var plain *repoerr.Trouble
	isEnded := errors.Is(err, context.Canceled) || errors.Is(err, context.DeadlineExceeded)
	switch {
	case err == nil, isEnded, isLoss(err), errors.As(err, &plain):
		return err
	case errors.Is(err, fs.ErrPermission):
		return repoerr.Plain("the server denies access to "+name, "give this user the right to read and write below "+s.root+" there", fs.ErrPermission)
	case errors.Is(err, fs.ErrNotExist):
		return repoerr.Plain(name+" is missing on the server, or is no directory", "check what is there: "+s.server.command(), nil)
	}
	return fmt.Errorf("%s: %w", name, err)
}

// minRoom is the free space below which a disk counts as full.
const minRoom = 4 << 20

var errFull = repoerr.Plain("the server's disk or quota is full", "", syscall.ENOSPC)

// noRoom returns errFull where that is why a change failed, else err. OpenSSH answers only "Failure" then.
func (s *sftpStore) noRoom(c *connection, err error) error {
	if hasStatus(err, statusNoSpace, statusQuota) {
		return errFull
	}
	if hasStatus(err, statusFailure) && c.offers("statvfs") {
		if disk, err := c.StatVFS(s.root); err == nil && (disk.Bavail*disk.Frsize < minRoom || disk.Files > 0 && disk.Favail == 0) {
			return errFull
		}
	}
	return err
}

// notWritten is noRoom for a write to an open file, which has few other reasons to fail. A user's
// quota does not show in the disk's free space.
func (s *sftpStore) notWritten(c *connection, err error) error {
	if err = s.noRoom(c, err); hasStatus(err, statusFailure) {
		return repoerr.Plain("the server takes no more data ("+err.Error()+"): its quota is probably used up, or its disk fails", "", syscall.EDQUOT)
	}
	return err
}
