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

// These are SFTP status codes. The codes above 8 belong to later protocol versions, but some servers send them anyway.
const (
	statusFailure     = 4
	statusUnsupported = 8
	statusExists      = 11
	statusNoSpace     = 14
	statusQuota       = 15
)

// errUnreachable marks a failure to connect that may be temporary.
var errUnreachable = repoerr.ErrAway

func hasStatus(err error, codes ...uint32) bool {
	var status *sftp.StatusError
	return errors.As(err, &status) && slices.Contains(codes, status.Code)
}

// sftpCommandLine returns the sftp command line with which the user can connect in the same way as requeen.
func (a address) sftpCommandLine() string {
	command := "sftp "
	if a.sshConfigFile != "" {
		command += "-F " + words.Argument(a.sshConfigFile) + " "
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

func sshNotStartedError(err error) error {
	return repoerr.Plain(err.Error(), "install the OpenSSH client", nil)
}

// explainConnectFailure returns an error that explains why the closed connection c failed to start an SFTP session,
// with a remedy.
func (a address) explainConnectFailure(c *connection, cause error) error {
	failure, message := c.process.Failure()
	key := cmp.Or(failure.HostKey, "its key")
	try := "try: " + a.sftpCommandLine()
	switch {
	case errors.Is(failure, ssh.ErrJump):
		return repoerr.Plain(failure.Diagnostic.Detail, failure.Diagnostic.Remedy, errUnreachable)
	case errors.Is(failure, ssh.ErrHostKeyUnknown):
		return repoerr.Plain("ssh does not know the host key of "+a.target.Host+", "+
			"and requeen never accepts an unverified key",
			"compare "+key+" with the fingerprint that the server's owner publishes, then connect once: "+
				failure.Accept, nil)
	case errors.Is(failure, ssh.ErrHostKeyChanged):
		return repoerr.Plain(failure.Diagnostic.Detail,
			"find out why, and compare "+key+" with the fingerprint that the server's owner publishes. Only then: "+
				cmp.Or(failure.Accept, a.sftpCommandLine()), nil)
	case errors.Is(failure, ssh.ErrAuth):
		return repoerr.Plain("the server refused the login: "+strings.TrimSuffix(message, "."),
			"requeen does not log in with passwords. Put your public key on the server, "+
				"and load the key with ssh-add or name it as IdentityFile in the ssh configuration; "+try, nil)
	case strings.Contains(message, "subsystem request failed"):
		return repoerr.Plain("the server offers no SFTP",
			"enable SFTP for this user on the server, or name its port in the URL; "+try, nil)
	case c.hasTimedOut.Load():
		return a.explainLostConnection(c)
	case !errors.Is(cause, io.ErrUnexpectedEOF) && !isConnectionLost(cause):
		return repoerr.Plain("the server answers with something other than SFTP",
			"make sure that the user's login shell on the server prints nothing; "+try, nil)
	}
	return repoerr.Plain(
		"the connection failed: "+strings.TrimSuffix(cmp.Or(message, "the server ended the session"), "."),
		"check the host, the port and the network; "+try, errUnreachable)
}

// explainLostConnection returns an error that explains why the closed connection c ended, with a remedy.
func (a address) explainLostConnection(c *connection) error {
	_, message := c.process.Failure()
	if c.hasTimedOut.Load() {
		message = "the server did not respond for " + c.idleTimeout.String()
	}
	return repoerr.Plain(
		"the connection was lost: "+strings.TrimSuffix(cmp.Or(message, "the server ended the session"), "."),
		"check the server and the network; try: "+a.sftpCommandLine(), errUnreachable)
}

// synologyVolumePattern matches the volume at the start of a path in a Synology's shell. Synology's SFTP server omits
// the volume, and shows the shares at the top level.
var synologyVolumePattern = regexp.MustCompile(`^/volume[0-9]+/`)

func (s *sftpStore) missingRootError() error {
	remedy := "mount its disk on the server. For a new repository, create the directory: echo " +
		words.Argument("mkdir "+words.Argument(s.root)) + " | " + s.server.sftpCommandLine()
	if volume := synologyVolumePattern.FindString(s.root); volume != "" {
		remedy = "a Synology shows its shares without the volume: write /" + strings.TrimPrefix(s.root, volume) +
			" in the URL. If it was there before, " + remedy
	} else if path.IsAbs(s.root) {
		remedy = "if it is in the home directory, write /~" + s.root + " in the URL. If it was there before, " + remedy
	} else {
		remedy = "if it was there before, " + remedy
	}
	return repoerr.Plain("the server has no directory "+s.root, remedy, nil)
}

// explainFileError converts the server's error about a file into a readable error with a remedy. The result never
// matches fs.ErrNotExist, so callers that expect a missing file must check for that first.
func (s *sftpStore) explainFileError(name string, err error) error {
	var plain *repoerr.Trouble
	isCancelled := errors.Is(err, context.Canceled) || errors.Is(err, context.DeadlineExceeded)
	switch {
	case err == nil, isCancelled, isConnectionLost(err), errors.As(err, &plain):
		return err
	case errors.Is(err, fs.ErrPermission):
		return repoerr.Plain("the server denies access to "+name,
			"give this user the right to read and write below "+s.root+" there", fs.ErrPermission)
	case errors.Is(err, fs.ErrNotExist):
		return repoerr.Plain(name+" is missing on the server, or is not a directory",
			"check what is there: "+s.server.sftpCommandLine(), nil)
	}
	return fmt.Errorf("%s: %w", name, err)
}

// minFreeBytes is the number of free bytes below which a disk counts as full.
const minFreeBytes = 4 << 20

var errDiskOrQuotaFull = repoerr.Plain("the server's disk or quota is full", "", syscall.ENOSPC)

// detectDiskFull returns errDiskOrQuotaFull if a change failed because the server's disk or quota is full, and otherwise err.
// OpenSSH reports a full disk only as "Failure", so the free space is then queried.
func (s *sftpStore) detectDiskFull(c *connection, err error) error {
	if hasStatus(err, statusNoSpace, statusQuota) {
		return errDiskOrQuotaFull
	}
	if hasStatus(err, statusFailure) && c.hasOpenSSHExtension("statvfs") {
		if disk, err := c.StatVFS(s.root); err == nil && isOutOfSpaceOrInodes(disk) {
			return errDiskOrQuotaFull
		}
	}
	return err
}

// isOutOfSpaceOrInodes reports whether a file system has run out of space or of inodes.
func isOutOfSpaceOrInodes(disk *sftp.StatVFS) bool {
	isOutOfSpace := disk.Bavail*disk.Frsize < minFreeBytes
	isOutOfInodes := disk.Files > 0 && disk.Favail == 0
	return isOutOfSpace || isOutOfInodes
}

// explainWriteError explains the error of a write to an open file. Such a write has few reasons to fail, so a generic
// failure on a disk with free space is blamed on the user's quota, which the free space does not reflect.
func (s *sftpStore) explainWriteError(c *connection, err error) error {
	if err = s.detectDiskFull(c, err); hasStatus(err, statusFailure) {
		return repoerr.Plain(
			"the server accepts no more data ("+err.Error()+"): its quota is probably used up, or its disk is failing",
			"", syscall.EDQUOT)
	}
	return err
}
