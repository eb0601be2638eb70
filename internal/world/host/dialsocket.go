package host

import (
	"context"
	"errors"
	"fmt"
	"net"
	"path/filepath"
	"strings"

	"github.com/requeen/requeen/internal/world/host/ssh"
	"github.com/requeen/requeen/internal/world/keepalive"
)

// PrepareSocketRelay uploads the helper binary if the host needs it to relay socket connections, so that a later dial
// does not wait for a slow upload. On other hosts it does nothing.
func (h *Host) PrepareSocketRelay(ctx context.Context) error {
	if h.Target().Become == "" && !h.needsSocketRelay.Load() {
		return nil
	}
	_, err := h.EnsureHelper(ctx)
	return err
}

// DialSocket connects to a Unix socket on the host. It uses SSH forwarding if the login user can reach the socket. If
// the user has to become root, or sshd forwards nothing, the helper binary relays the connection as root.
//
// That sshd forwards nothing shows only when the first connection is read, as ssh.ErrNotForwarded. Dial again then.
func (h *Host) DialSocket(ctx context.Context, path string) (net.Conn, error) {
	if !filepath.IsAbs(path) || strings.ContainsAny(path, ":\n") {
		return nil, fmt.Errorf("%s: %q is not the path of a socket", h.Target().Name, path)
	}
	if h.Target().Become != "" {
		return h.dialSocketThroughHelper(ctx, path)
	}
	if isForBulk(ctx) && !h.Target().Local {
		if conn, err := h.dialSocketThroughHelper(ctx, path); err == nil {
			return conn, nil
		}
	}
	conn, err := h.DialUnix(ctx, path)
	if errors.Is(err, ssh.ErrNotForwarded) {
		return h.dialSocketWithoutForwarding(ctx, path)
	}
	return conn, err
}

type bulkKey struct{}

// ForBulk returns a context in which DialSocket uses an SSH connection of its own if it can, like a bulk command.
func ForBulk(ctx context.Context) context.Context {
	return context.WithValue(ssh.Lasting(ctx), bulkKey{}, true)
}

func isForBulk(ctx context.Context) bool { return ctx.Value(bulkKey{}) != nil }

// EngineConnections returns the idle connections to the host's Docker daemon, which all of a command's clients share.
func (h *Host) EngineConnections() *keepalive.Pool { return &h.engineConnections }

// stopKeepingRelays closes the idle connections to Docker from now on, if each of them takes an SSH session.
func (h *Host) stopKeepingRelays() {
	if h.Target().Become != "" || h.needsSocketRelay.Load() {
		h.engineConnections.Close()
	}
}

// dialSocketWithoutForwarding is the fallback for an sshd that has refused to forward a socket. The helper also reports
// why the socket itself does not answer.
func (h *Host) dialSocketWithoutForwarding(ctx context.Context, path string) (net.Conn, error) {
	h.needsSocketRelay.Store(true)
	conn, err := h.dialSocketThroughHelper(ctx, path)
	if err != nil {
		return nil, fmt.Errorf("sshd on %s does not forward connections to %s (AllowTcpForwarding, "+
			"AllowStreamLocalForwarding or DisableForwarding in sshd_config, or restrict in authorized_keys), "+
			"and the fallback failed: %w",
			h.Target().Name, path, err)
	}
	return conn, nil
}

// dialSocketThroughHelper connects to a Unix socket on the host through "HELPER host-helper dial-socket PATH", which
// runs as root.
func (h *Host) dialSocketThroughHelper(ctx context.Context, path string) (net.Conn, error) {
	helper, err := h.EnsureHelper(ctx)
	if err != nil {
		return nil, err
	}
	return h.DialCommand(ctx, ssh.Command{
		Script: `exec "$1" host-helper dial-socket "$2"`, Args: []string{helper, path}, Root: true, IsBulk: isForBulk(ctx),
	})
}
