package sftp

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"path"
	"regexp"
	"sync"
	"sync/atomic"
	"time"

	"github.com/requeen/requeen/internal/base/runlog"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/repository/store"
	"github.com/requeen/requeen/internal/world/host/ssh"
)

var _ store.ServerHasher = (*sftpStore)(nil)

// maxConcurrentHashes limits the commands that run at once. OpenSSH allows ten sessions in a connection by default.
const maxConcurrentHashes = 4

// isSafeInAnyShell reports whether a quoted path has no character that a shell could interpret. The server's shell is
// unknown, and csh, fish and those of Windows do not follow POSIX's rules for quotes.
var isSafeInAnyShell = regexp.MustCompile(`^[\pL\pM\pN /._+,:=@'-]+$`).MatchString

// hashPrograms are the commands that print a file's SHA-256, in the order in which they are tried. OpenSSL uses the
// processor's SHA instructions, which Debian 12's sha256sum does not.
var hashPrograms = []string{"openssl dgst -sha256 -r", "sha256sum"}

// hasher records whether a server computes the SHA-256 of the files in one repository.
type hasher struct {
	probeOnce sync.Once
	program   string      // the one of hashPrograms that has passed the probe
	isUsable  atomic.Bool // set when the probe has passed, and cleared for good by the first failure
	slots     chan struct{}
}

// ConfirmsSHA256 has the server compute a file's SHA-256. The first call finds a program for that with a probe. If it finds
// none, or if a later command fails, the server is not asked again.
func (s *sftpStore) ConfirmsSHA256(ctx context.Context, key, sum string) bool {
	if !isSafeInAnyShell(s.path(key)) {
		return false
	}
	known, _ := s.server.hashersByRoot.LoadOrStore(s.root, &hasher{slots: make(chan struct{}, maxConcurrentHashes)})
	h := known.(*hasher)
	h.probeOnce.Do(func() {
		h.program = s.findHashProgram(ctx, key)
		h.isUsable.Store(h.program != "")
	})
	release, err := ssh.Acquire(ctx, h.slots)
	if err != nil {
		return false
	}
	defer release()
	if h.isUsable.Load() && s.compareSHA256(ctx, h.program, s.path(key), sum, s.server.timeouts.hash) == nil {
		return true
	}
	h.isUsable.Store(false)
	return false
}

// findHashProgram returns the first program with which the server hashes a temporary file next to key, or "". The file's
// name and content are random, so the right answer proves that the shell reads the same directory as SFTP, and not a
// copy of it.
func (s *sftpStore) findHashProgram(ctx context.Context, key string) string {
	w, err := s.create(ctx, key)
	if err != nil {
		return ""
	}
	defer w.Cancel()
	content := []byte(rand.Text())
	_, _ = w.Write(content) // the next call returns any error
	if w.flushAndClose() != nil {
		return ""
	}
	sum := sha256.Sum256(content)
	for _, program := range hashPrograms {
		err := s.compareSHA256(ctx, program, w.tempPath, hex.EncodeToString(sum[:]), s.server.timeouts.hashProbe)
		if err == nil {
			return program
		}
		if errors.Is(err, context.DeadlineExceeded) { // A shell that hangs would do so again.
			break
		}
	}
	return ""
}

// compareSHA256 returns nil if a program on the server succeeds within timeout, and prints sum for the named file.
func (s *sftpStore) compareSHA256(ctx context.Context, program, name, sum string, timeout time.Duration) (err error) {
	if !path.IsAbs(name) {
		name = "./" + name // so that it can't be taken for an option
	}
	command := program + " " + words.Argument(name)
	call := runlog.Begin("repository", s.server.target.Host, command)
	defer func() { call.End(err) }()
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	c, err := s.server.connection(ctx)
	if err != nil {
		return err
	}
	out, err := c.process.Output(ctx, command)
	if err != nil {
		return errors.Join(ctx.Err(), err)
	}
	// A login script may print lines before the answer. An asterisk stands for binary mode.
	if answer := words.LastLine(out); answer != sum+"  "+name && answer != sum+" *"+name {
		return fmt.Errorf("the answer is %.100q instead of %s", answer, sum)
	}
	return nil
}
