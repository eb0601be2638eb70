package backup

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"regexp"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/output/terminal"
	"github.com/requeen/requeen/internal/repository/tarball"
	"github.com/requeen/requeen/internal/world/privatedir"
	"github.com/requeen/requeen/schema"
)

// provingRoom is what reading a raft log takes beside the copy, in bytes.
const provingRoom = 192 << 20

// takeIn takes the swarm directory in a file, a directory or standard input into private storage.
func (s *Commands) takeIn(ctx context.Context, private *privatedir.Directory, from, place string) (tarball.Found, error) {
	o := tarball.Options{Place: place, Room: func(n int64) error { return private.EnsureRoom(n + provingRoom) }, Read: s.readSoFar()}
	if from == "-" {
		if terminal.IsTerminal(s.In) {
			return tarball.Found{}, diag.Diagnostic{Severity: diag.Error, Summary: "Standard input is empty", Remedy: "send an archive: ssh root@m1 tar cz -C /var/lib/docker swarm | requeen backup import -"}
		}
		return tarball.Unpack(ctx, s.In, private.Dir(), o)
	}
	file, err := os.Open(from)
	if err != nil {
		return tarball.Found{}, cantOpen(err)
	}
	defer file.Close()
	info, err := file.Stat()
	switch {
	case err != nil:
		return tarball.Found{}, err
	case info.IsDir() && place != "":
		return tarball.Found{}, diag.Diagnostic{Severity: diag.Error, Summary: "-path is for archives", Detail: from + " is a directory.", Remedy: "use the swarm directory itself: requeen backup import " + words.Argument(from) + "/" + words.Argument(place)}
	case info.IsDir():
		return tarball.Copy(ctx, from, private.Dir(), o)
	}
	return tarball.Unpack(ctx, file, private.Dir(), o)
}

func cantOpen(err error) error {
	d := diag.Diagnostic{Severity: diag.Error, Summary: "The file or directory can't be read",
		Detail: err.Error() + ".", Remedy: "check the path. With -chdir=DIR, a relative path starts in that directory"}
	if errors.Is(err, fs.ErrPermission) {
		d.Remedy = "run the command as root, or as the file's owner"
	}
	return d
}

// readSoFar tells from time to time how much of a large archive was read.
func (s *Commands) readSoFar() func(int64) {
	told := time.Now()
	return func(n int64) {
		if time.Since(told) > 10*time.Second {
			told = time.Now()
			fmt.Fprintf(s.Err, "%s read …\n", words.Size(n))
		}
	}
}

// unlockKeys finds keys in a text, such as all that docker swarm unlock-key prints, or a list of several.
var unlockKeys = regexp.MustCompile(`SWMKEY-1-[A-Za-z0-9+/]{43}`)

// keys are the unlock keys that may open an import: those of -unlock-key, and the configured one.
func (opts ImportOptions) keys(stdin io.Reader, cfg *schema.Config) ([][]byte, error) {
	var list [][]byte
	if opts.UnlockKey != "" {
		var text []byte
		var err error
		if opts.UnlockKey == "-" {
			text, err = io.ReadAll(io.LimitReader(stdin, 1<<20))
		} else {
			text, err = os.ReadFile(opts.UnlockKey)
		}
		if err == nil {
			list = unlockKeys.FindAll(bytes.ReplaceAll(text, []byte{0}, nil), -1) // without what UTF-16 puts in between
		}
		if err != nil && !unlockKeys.MatchString(opts.UnlockKey) {
			return nil, diag.Diagnostic{Severity: diag.Error, Summary: "The file of -unlock-key can't be read", Detail: err.Error() + ".", Remedy: "use a file with the key in it"}
		}
		if len(list) == 0 {
			return nil, diag.Diagnostic{Severity: diag.Error, Summary: "The file of -unlock-key has no unlock key in it",
				Detail: "An unlock key starts with SWMKEY-1- and has 52 characters. Don't type the key itself: other users can see command lines.", Remedy: "write the key into a file, then: -unlock-key FILE"}
		}
	}
	if k := cfg.Cluster.UnlockKey; k.Known() {
		list = append(list, []byte(k.Reveal()))
	}
	return list, nil
}
