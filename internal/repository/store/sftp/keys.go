package sftp

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/netip"
	"net/url"
	"os"
	"regexp"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/repository/store"
)

var _ store.SSHServer = (*sftpStore)(nil)

// authorizedKeysPaths are the paths at which an SFTP user may see authorized_keys: relative to the initial directory,
// or at the root if the user is chrooted to the home directory.
var authorizedKeysPaths = []string{".ssh/authorized_keys", "/.ssh/authorized_keys"}

// maxAuthorizedKeysBytes is the maximum number of bytes that are read from authorized_keys.
const maxAuthorizedKeysBytes = 4 << 20

// ed25519KeyPattern is the regular expression for an ed25519 public key in the form "type base64". All such keys have
// the same length.
const ed25519KeyPattern = `ssh-ed25519 [A-Za-z0-9+/]{68}`

var isEd25519Key = regexp.MustCompile(`^` + ed25519KeyPattern + `$`).MatchString

var errNoAuthorizedKeys = errors.New("the login sees no .ssh/authorized_keys, " +
	"so the server keeps authorized keys in another location")

func (s *sftpStore) Login(ctx context.Context) (store.Login, error) {
	return callWithReconnect(ctx, s.server, func(c *connection) (store.Login, error) {
		a, err := c.process.AcceptedLogin()
		return store.Login{
			Alias: s.server.target.Host, Host: a.Host, User: a.User, Port: a.Port, HostKey: a.HostKey, IsCA: a.IsCA,
			Directory: s.root,
		}, err
	})
}

func (s *sftpStore) HasKey(ctx context.Context, public string) (bool, error) {
	return callWithReconnect(ctx, s.server, func(c *connection) (bool, error) {
		name, text, err := readAuthorizedKeys(c)
		if line := findKeyLine(text, public); err != nil || line != "" && !isUnrestricted(line) {
			return err == nil, err
		}
		file, err := c.OpenFile(name, os.O_WRONLY)
		if err != nil {
			return false, wrapWriteError(name, err)
		}
		return false, file.Close()
	})
}

// AddKey finds the options for a key by trying them, because no server tells which ones it supports, or from which
// address it sees a host. It leaves a line alone that still works, or that somebody else has written.
func (s *sftpStore) AddKey(ctx context.Context, key store.AuthorizedKey, tryLogin func(from string) error) error {
	if !isEd25519Key(key.Public) {
		return fmt.Errorf("%q is not an ed25519 key", key.Public)
	}
	if _, err := netip.ParseAddr(key.From); err != nil {
		key.From = ""
	}
	current, err := callWithReconnect(ctx, s.server, func(c *connection) (string, error) {
		_, text, err := readAuthorizedKeys(c)
		return findKeyLine(text, key.Public), err
	})
	old, isOwn := parseKeyLine(current)
	if err != nil || current != "" && !isOwn {
		_ = tryLogin("")
		return err
	}
	isSettled := isOwn && !isUnrestricted(current)
	if isSettled && (old.from == "" || old.from == key.From) && tryLogin(old.from) == nil {
		return nil
	}
	// Two clusters with the same name may share a login, but not a directory.
	line := keyLine{public: key.Public, comment: url.PathEscape(key.Owner) + ":" + (&url.URL{Path: s.root}).EscapedPath()}
	for _, line.options = range keyOptions {
		if err := s.writeKeyLine(ctx, line); err != nil {
			_ = tryLogin(old.from)
			return err
		}
		if tryLogin("") == nil {
			return s.settleKeyLine(ctx, line, key.From, tryLogin)
		}
	}
	if isSettled { // no login works, so the options were not the cause
		return s.writeKeyLine(ctx, old)
	}
	line.options = onlyInternalSFTP
	return s.writeKeyLine(ctx, line)
}

// settleKeyLine finishes a line with which a login has succeeded. It limits the line to the address from, unless the
// server sees the host under another one, as behind NAT.
func (s *sftpStore) settleKeyLine(ctx context.Context, line keyLine, from string, tryLogin func(string) error) error {
	if !line.forcesCommand() {
		line.isLastResort = true
		return s.writeKeyLine(ctx, line)
	}
	if from == "" {
		return nil
	}
	limited := line
	limited.from = from
	if err := s.writeKeyLine(ctx, limited); err != nil || tryLogin(from) == nil {
		return err
	}
	err := s.writeKeyLine(ctx, line)
	_ = tryLogin("")
	return err
}

// writeKeyLine replaces the lines that have the same key or the same comment.
func (s *sftpStore) writeKeyLine(ctx context.Context, line keyLine) error {
	return s.replaceLines(ctx, line.String(), func(other string) bool {
		return hasKey(other, line.public) || isActive(other) && slices.Contains(strings.Fields(other), line.comment)
	})
}

func (s *sftpStore) RemoveKey(ctx context.Context, public string) error {
	if !isEd25519Key(public) {
		return fmt.Errorf("%q is not an ed25519 key", public)
	}
	return s.replaceLines(ctx, "", func(line string) bool { return hasKey(line, public) })
}

// replaceLines removes some lines from authorized_keys, and appends added unless it is "". It never creates or replaces
// the file, and moves no other line. So an interruption leaves the other keys valid, and the file keeps the owner and
// the mode that sshd requires. A removed line in front of others becomes an empty comment.
func (s *sftpStore) replaceLines(ctx context.Context, added string, isRemoved func(line string) bool) error {
	return s.server.runWithReconnect(ctx, func(c *connection) error {
		name, text, err := readAuthorizedKeys(c)
		if err != nil {
			return err
		}
		end, offset := 0, 0 // end follows the last line that stays
		for raw := range strings.Lines(text) {
			line := strings.TrimRight(raw, "\r\n")
			if isRemoved(line) {
				blank := "#" + strings.Repeat(" ", len(line)-1)
				if err := writeAt(c, name, os.O_WRONLY, blank, offset); err != nil {
					return err
				}
			} else if !isBlankedLine(line) {
				end = offset + len(raw)
			}
			offset += len(raw)
		}
		// Somebody else may have added a key meanwhile. If the server can't truncate, the comments stay.
		if end < len(text) && hasSize(c, name, len(text)) && c.Truncate(name, int64(end)) == nil {
			text = text[:end]
		}
		if added == "" {
			return nil
		}
		written := added + "\n"
		if text != "" && !strings.HasSuffix(text, "\n") {
			written = "\n" + written
		}
		return writeAt(c, name, os.O_WRONLY|os.O_APPEND, written, len(text))
	})
}

func hasSize(c *connection, name string, size int) bool {
	info, err := c.Stat(name)
	return err == nil && info.Size() == int64(size)
}

func writeAt(c *connection, name string, flag int, text string, offset int) error {
	file, err := c.OpenFile(name, flag)
	if err != nil {
		return wrapWriteError(name, err)
	}
	_, err = file.WriteAt([]byte(text), int64(offset))
	return wrapWriteError(name, errors.Join(err, syncAndClose(file)))
}

// readAuthorizedKeys returns the path and the content of the SFTP user's authorized_keys file.
func readAuthorizedKeys(c *connection) (name, text string, err error) {
	for _, name := range authorizedKeysPaths {
		file, err := c.Open(name)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		var data []byte
		if err == nil {
			data, err = io.ReadAll(io.LimitReader(file, maxAuthorizedKeysBytes))
			err = errors.Join(err, file.Close())
		}
		if len(data) == maxAuthorizedKeysBytes {
			err = errors.New("it is too large")
		}
		if err != nil {
			return "", "", fmt.Errorf("the login can't read %s: %w", name, err)
		}
		return name, string(data), nil
	}
	return "", "", errNoAuthorizedKeys
}

func wrapWriteError(name string, err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("the login can't write to %s: %w", name, err)
}
