package host

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strconv"
	"strings"

	"github.com/requeen/requeen/internal/world/host/ssh"
)

// DialPort connects to a TCP port of a container in the sandbox, whether or not the port is published.
func (s *Sandbox) DialPort(ctx context.Context, container string, port int) (net.Conn, error) {
	answer, err := s.innerHost.engineAPIRequest(ctx, "", http.MethodGet, "/containers/"+container+"/json", "")
	if err != nil {
		return nil, err
	}
	var found struct{ State struct{ Pid int } }
	if json.Unmarshal(answer, &found) != nil || found.State.Pid == 0 {
		return nil, fmt.Errorf("container %s does not run", container)
	}
	conn, err := s.innerHost.DialCommand(ssh.Lasting(ctx), ssh.Command{
		Script: `exec nsenter --target="$1" --net "$2" host-helper dial-port "$3"`,
		Args:   []string{strconv.Itoa(found.State.Pid), s.innerHost.helperPath, strconv.Itoa(port)},
	})
	if err != nil {
		return nil, err
	}
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
	if _, err := io.ReadFull(conn, make([]byte, 1)); err != nil {
		_ = conn.Close()
		return nil, cmp.Or(context.Cause(ctx), err)
	}
	return conn, nil
}

// relayStdioToPort relays stdin and stdout to a TCP port, on the first local address that accepts the connection. It writes
// one byte to stdout to signal that it is connected.
func relayStdioToPort(port string, stdin io.Reader, stdout io.Writer) error {
	addresses, err := net.InterfaceAddrs()
	for _, address := range addresses {
		ip, _, _ := strings.Cut(address.String(), "/")
		if conn, err := net.DialTimeout("tcp", net.JoinHostPort(ip, port), ssh.DialWait); err == nil {
			_, _ = io.WriteString(stdout, "\n")
			return splice(conn, stdin, stdout)
		}
	}
	return cmp.Or(err, errors.New("nothing listens on port "+port))
}

// ForwardLocalPort listens on this machine's loopback address until ctx ends, and relays each client to a connection from dial.
// It returns the address on which it listens. The operating system picks the port, because the application's own port
// could attract production clients or keep production from starting.
func ForwardLocalPort(ctx context.Context, dial func(context.Context) (net.Conn, error)) (address string, _ error) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return "", err
	}
	context.AfterFunc(ctx, func() { _ = listener.Close() })
	go func() {
		for {
			client, err := listener.Accept()
			if err != nil {
				return
			}
			go func() {
				defer func() { _ = client.Close() }()
				if conn, err := dial(ctx); err == nil {
					defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
					_ = splice(conn, client, client)
				}
			}()
		}
	}()
	return listener.Addr().String(), nil
}
