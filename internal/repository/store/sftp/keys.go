package sftp

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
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
		}, err
	})
}

func (s *sftpStore) HasKey(ctx context.Context, public string) (bool, error) {
	return callWithReconnect(ctx, s.server, func(c *connection) (bool, error) {
		name, text, err := readAuthorizedKeys(c)
		if err != nil || hasKey(text, public) {
			return err == nil, err
		}
		file, err := c.OpenFile(name, os.O_WRONLY)
		if err != nil {
			return false, wrapWriteError(name, err)
		}
		return false, file.Close()
	})
}

// AddKey adds a public key to authorized_keys, or overwrites the owner's earlier key. It writes only its own line, and
// never creates, truncates or replaces the file. So an interruption leaves the other keys valid, and the file keeps the
// owner and the mode that sshd requires.
func (s *sftpStore) AddKey(ctx context.Context, owner, public string) error {
	if !isEd25519Key(public) {
		return fmt.Errorf("%q is not an ed25519 key", public)
	}
	// Two clusters with the same name may share a login, but not a directory.
	comment := url.PathEscape(owner) + ":" + (&url.URL{Path: s.root}).EscapedPath()
	return s.server.runWithReconnect(ctx, func(c *connection) error {
		name, text, err := readAuthorizedKeys(c)
		if err != nil || hasKey(text, public) {
			return err
		}
		offset, written := authorizedKeysEdit(text, public, comment)
		flag := os.O_WRONLY
		if offset == len(text) {
			flag |= os.O_APPEND // somebody else may add a key meanwhile
		}
		file, err := c.OpenFile(name, flag)
		if err != nil {
			return wrapWriteError(name, err)
		}
		_, err = file.WriteAt([]byte(written), int64(offset))
		return wrapWriteError(name, errors.Join(err, syncAndClose(file)))
	})
}

// authorizedKeysEdit returns the text to write into authorized_keys, and its offset. The edit overwrites the key on the
// line that has the given comment, or appends a line if there is none.
func authorizedKeysEdit(text, public, comment string) (offset int, written string) {
	own := regexp.MustCompile(`(?m)^(?:[^#\s].* )?(` + ed25519KeyPattern + `) ` + regexp.QuoteMeta(comment) + `\r?$`)
	if at := own.FindStringSubmatchIndex(text); at != nil {
		return at[2], public
	}
	written = "restrict " + public + " " + comment + "\n"
	if text != "" && !strings.HasSuffix(text, "\n") {
		written = "\n" + written
	}
	return len(text), written
}

func hasKey(text, public string) bool {
	return public != "" && slices.ContainsFunc(strings.Split(text, "\n"), func(line string) bool {
		return strings.Contains(line, public) && !strings.HasPrefix(strings.TrimSpace(line), "#")
	})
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
