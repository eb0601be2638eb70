package host

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/world/helper/fill"
	"github.com/requeen/requeen/internal/world/helper/packs"
	"github.com/requeen/requeen/internal/world/helper/putback"
	"github.com/requeen/requeen/internal/world/helper/staging"
	"github.com/requeen/requeen/internal/world/host/ssh"
)

// The exit statuses of the helper. cmd hands them to the shell unchanged.
const (
	helperOK       = 0
	helperFailed   = 1
	helperWrongKey = 3
)

// RunHelper is what "requeen host-helper ARGS…" does on a host: "check" tells
// that the binary runs, "dial-socket PATH" relays standard input and output to a
// unix socket, "fill" serves a fill.Request, "put-back" a putback.Request,
// "count DIR FILE…" counts the rows of SQLite files, "dial-port PORT" relays to a local TCP port,
// "stage STAGE PLACE", "excluded …" and "unshare ASIDE PLACE" are those of package staging,
// "packs RESTIC ARGUMENT…" runs restic on the repository at standard input and output,
// "widen-pipes" enlarges the pipes on standard input and output for the next command,
// "unlock --socket PATH [--timeout 60s]" reads the unlock key from
// standard input and unlocks the engine. It gives the exit status: 0 done (also
// when the engine is not locked), 3 wrong key, 1 any other failure, which is
// told on standard error and never holds the key.
//
// The caller supplies decompress, because this package must not depend on a third-party library.
func RunHelper(args []string, decompress staging.Decompressor, stdin io.Reader, stdout io.Writer) (status int) {
	if len(args) == 0 {
		return helperSays(errors.New("check, dial-socket or unlock is missing"))
	}
	switch args[0] {
	case "check":
		_, _ = fmt.Fprintln(stdout, "ok")
		return helperOK
	case "dial-socket":
		if len(args) != 2 {
			return helperSays(errors.New("dial-socket needs a path"))
		}
		return helperSays(relay(args[1], stdin, stdout))
	case "count":
		return helperSays(runCountSubcommand(args[1:], stdout))
	case "dial-port":
		return helperSays(relayStdioToPort(args[len(args)-1], stdin, stdout))
	case "excluded":
		return helperSays(runExcludedSubcommand(args[1:], stdout))
	case "fill":
		return helperSays(fill.Serve(decompress, stdin, stdout))
	case "packs":
		return packsMain(args[1:], stdin, stdout)
	case "put-back":
		return helperSays(putback.Serve(stdin, stdout))
	case "stage", "unshare":
		if len(args) != 3 {
			return helperSays(errors.New(args[0] + " needs two paths"))
		}
		if args[0] == "unshare" {
			return helperSays(staging.RemoveSharedHardLinks(args[1], args[2]))
		}
		return helperSays(staging.Serve(args[1], args[2], decompress, stdin, stdout))
	case "widen-pipes":
		ssh.EnlargePipeBuffer(os.Stdin)
		ssh.EnlargePipeBuffer(os.Stdout)
		return helperOK
	case "unlock":
		return unlockMain(args[1:], stdin)
	}
	return helperSays(fmt.Errorf("%q is not a command of the helper", args[0]))
}

// resticInputDescriptor is where restic.sh passes the stream that restic backs up.
const resticInputDescriptor = 5

// packsMain adds nothing to the words of a restic that has failed: their last line is the cause.
func packsMain(args []string, stdin io.Reader, stdout io.Writer) int {
	if len(args) == 0 {
		return helperSays(errors.New("packs needs a program"))
	}
	ssh.EnlargePipeBuffer(os.Stdin)
	ssh.EnlargePipeBuffer(os.Stdout)
	var input io.Reader
	if slices.Contains(args, "--stdin") {
		input = os.NewFile(resticInputDescriptor, "restic's input")
	}
	err := packs.RunRestic(context.Background(), struct {
		io.Reader
		io.Writer
	}{stdin, stdout}, input, os.Stderr, args[0], args[1:]...)
	if exit, hasRun := errors.AsType[*exec.ExitError](err); hasRun && exit.Exited() {
		return exit.ExitCode()
	}
	return helperSays(err)
}

func helperSays(err error) int {
	if err == nil {
		return helperOK
	}
	_, _ = fmt.Fprintln(os.Stderr, "requeen host-helper:", err)
	return helperFailed
}

// relay copies both ways until the socket ends; the end of stdin ends the
// sending half only.
func relay(path string, stdin io.Reader, stdout io.Writer) error {
	conn, err := net.Dial("unix", path)
	if err != nil {
		return err
	}
	return splice(conn, stdin, stdout)
}

// splice is relay for an open connection, which it closes.
func splice(conn net.Conn, stdin io.Reader, stdout io.Writer) error {
	defer conn.Close()
	go func() {
		_, _ = io.Copy(conn, stdin)
		if u, ok := conn.(interface{ CloseWrite() error }); ok {
			_ = u.CloseWrite()
		}
	}()
	_, err := io.Copy(stdout, conn)
	return err
}

func unlockMain(args []string, stdin io.Reader) int {
	flags := flag.NewFlagSet("unlock", flag.ContinueOnError)
	flags.SetOutput(io.Discard)
	socket := flags.String("socket", "/run/docker.sock", "")
	limit := flags.Duration("timeout", time.Minute, "")
	if err := flags.Parse(args); err != nil {
		return helperSays(err)
	}
	raw, err := io.ReadAll(io.LimitReader(stdin, 4<<10))
	if err != nil {
		return helperSays(err)
	}
	key := strings.TrimSpace(string(raw))
	if key == "" {
		return helperSays(errors.New("no key came on standard input"))
	}
	ctx, cancel := context.WithTimeout(context.Background(), *limit)
	defer cancel()
	switch err := unlock(ctx, *socket, key, 250*time.Millisecond); {
	case errors.Is(err, errWrongKey):
		_ = helperSays(err)
		return helperWrongKey
	default:
		return helperSays(err)
	}
}

var errWrongKey = errors.New("the engine refuses this unlock key")

// unlock posts the key until the engine takes it, says that it is not locked, or
// refuses it for good.
func unlock(ctx context.Context, socket, key string, pause time.Duration) error {
	client := &http.Client{Transport: &http.Transport{
		DisableKeepAlives: true,
		DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
			return (&net.Dialer{}).DialContext(ctx, "unix", socket)
		},
	}}
	body, err := json.Marshal(map[string]string{"UnlockKey": key})
	if err != nil {
		return err
	}
	last := errors.New("the engine did not answer")
	for {
		done, err := tryUnlock(ctx, client, body)
		if done {
			return err
		}
		if ctx.Err() == nil {
			last = err
		}
		select {
		case <-time.After(pause):
		case <-ctx.Done():
			return fmt.Errorf("not unlocked in time: %s", strings.ReplaceAll(last.Error(), key, "(key)"))
		}
	}
}

// tryUnlock posts once; done says that asking again would not help. The engine
// answers 200 (unlocked), 409 (not locked), 401 (wrong key), 400 (no key at all),
// and 503 or 500 while it is not yet so far.
func tryUnlock(ctx context.Context, client *http.Client, body []byte) (done bool, err error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://docker/swarm/unlock", bytes.NewReader(body))
	if err != nil {
		return true, err
	}
	req.Header.Set("Content-Type", "application/json")
	resp, err := client.Do(req)
	if err != nil {
		return false, err
	}
	defer resp.Body.Close()
	text, _ := io.ReadAll(io.LimitReader(resp.Body, 4<<10))
	switch resp.StatusCode {
	case http.StatusOK, http.StatusNoContent, http.StatusConflict:
		return true, nil
	case http.StatusUnauthorized, http.StatusForbidden, http.StatusBadRequest:
		return true, errWrongKey
	}
	return false, fmt.Errorf("the engine answered %s: %s", resp.Status, strings.TrimSpace(string(text)))
}
