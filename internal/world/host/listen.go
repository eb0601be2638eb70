package host

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/world/host/ssh"
)

// temporaryTCPListenerScript accepts TCP connections on a port until its standard input ends. It runs for 30 s at most,
// because the engine needs the port next. It needs no root, and leaves no systemd unit behind.
const temporaryTCPListenerScript = `command -v systemd-socket-activate >/dev/null 2>&1 || { echo 'Failed to find systemd-socket-activate'; exit 0; }
LC_ALL=C SYSTEMD_LOG_LEVEL=info SYSTEMD_LOG_TARGET=console timeout 30 systemd-socket-activate --accept --listen "$1" sh -c : 2>&1 </dev/null &
read -r _
kill $! 2>/dev/null
wait`

// listenStartTimeout is how long a host may take to start listening on a port.
const listenStartTimeout = 15 * time.Second

// WhileListening calls f while the host accepts TCP connections on port. It starts a temporary listener unless another
// program already has the port, and stops that listener before it returns. If nothing can listen, it returns an error
// without calling f.
func (h *Host) WhileListening(ctx context.Context, port string, f func()) error {
	input, endInput := io.Pipe()
	output, written := io.Pipe()
	ended := make(chan error, 1)
	go func() {
		ended <- h.Run(ctx, ssh.Command{Script: temporaryTCPListenerScript, Args: []string{port}, Stdin: input, Stdout: written})
		_ = written.Close()
	}()
	late := time.AfterFunc(listenStartTimeout, func() { _ = endInput.Close() })
	err := awaitListening(output)
	if late.Stop() && err == nil {
		go func() { _, _ = io.Copy(io.Discard, output) }()
		f()
		_ = endInput.Close()
		return <-ended
	}
	_ = endInput.Close()
	_, _ = io.Copy(io.Discard, output)
	if failed := <-ended; failed != nil {
		return failed
	}
	if err == nil {
		err = errNoListener
	}
	return fmt.Errorf("no listener could be started on port %s of %s: %w", port, h.Target().Name, err)
}

var errNoListener = errors.New("systemd-socket-activate did not start")

// awaitListening reads the output of temporaryTCPListenerScript until it shows that something listens on the port. It skips other
// lines, which a login shell's rc files may print.
func awaitListening(output io.Reader) error {
	for lines := bufio.NewScanner(output); lines.Scan(); {
		switch line := lines.Text(); {
		case strings.Contains(line, "Listening on"),
			strings.Contains(line, "Address already in use"),
			strings.Contains(line, "Address in use"):
			return nil
		case strings.HasPrefix(line, "Failed to "):
			return errors.New(line)
		}
	}
	return errNoListener
}
