package repourl

import (
	"net/url"
	"path"
	"regexp"
	"strconv"
	"strings"
	"unicode"
)

const sftpRemedy = "Write sftp://user@host/path, or sftp://user@host/~/path for a path in the home directory. " +
	"Put a port after the host, as in host:23."

// These patterns match the host and user names that ssh can't mistake for anything else, such as an option.
var (
	sftpHostPattern = regexp.MustCompile(`^[\w:][\w.:%-]*$`)
	sftpUserPattern = regexp.MustCompile(`^\w[\w.+-]*$`)
)

// DisplayableUser returns the user information of a URL if it is safe to display, which is only true of a valid sftp:// URL.
// Otherwise it returns nil.
func DisplayableUser(u *url.URL) *url.Userinfo {
	if u.Scheme != "sftp" || len(sftpProblems(u)) > 0 {
		return nil
	}
	return u.User
}

func sftpProblems(u *url.URL) []Problem {
	bad := func(text, remedy string) []Problem {
		return []Problem{{Summary: notURL, Text: text, Remedy: remedy, Secret: true}}
	}
	_, hasPassword := u.User.Password()
	switch {
	case hasPassword:
		return bad("It holds a password, and that doesn't belong in a URL",
			"Remove it, and replace that password, because others may know it by now. "+
				"requeen logs in with your ssh key: put it on the server with ssh-copy-id -s.")
	case u.Opaque != "" || !sftpHostPattern.MatchString(u.Hostname()):
		return bad("It names no server", sftpRemedy)
	case u.User != nil && !sftpUserPattern.MatchString(u.User.Username()):
		return bad("The user's name may only have letters, digits, '.', '_', '+' and '-'",
			"Leave it out, and set User for this host in the ssh configuration.")
	case u.Port() != "" && !isPort(u.Port()):
		return bad("The port is not a number from 1 to 65535", sftpRemedy)
	case u.RawQuery != "" || u.ForceQuery || u.Fragment != "":
		return bad("It has a query or a fragment, and sftp:// takes neither",
			"Leave it out. Keys and other options belong in the ssh configuration.")
	case u.Path == "":
		return bad("It names no directory", sftpRemedy)
	case strings.Contains(u.EscapedPath(), "@"): // a password that contains a slash is parsed as part of the path
		return bad("Its path has an @, so it may hold a password",
			"Remove the password. If the @ belongs to a directory's name, write %40.")
	case !isCleanRemotePath(u.Path):
		return bad("The path has to be a plain one, without \"..\" or double slashes, "+
			"and ~ can only be its whole first part", sftpRemedy)
	}
	return nil
}

func isPort(text string) bool {
	n, err := strconv.ParseUint(text, 10, 16)
	return err == nil && n > 0
}

// isCleanRemotePath reports whether p is a clean path without control characters. Its first element may be "~", but no
// other element may start with a tilde.
func isCleanRemotePath(p string) bool {
	p = strings.TrimSuffix(p, "/") + "/"
	isClean := strings.TrimSuffix(path.Clean(p), "/")+"/" == p
	hasMisplacedTilde := strings.Contains(strings.TrimPrefix(p, "/~/"), "/~")
	return isClean && !hasMisplacedTilde && !strings.ContainsFunc(p, unicode.IsControl)
}
