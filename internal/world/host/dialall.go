package host

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strconv"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/base/parallel"
	"github.com/requeen/requeen/internal/world/host/ssh"
)

// dialScript connects to each IP address and port at once, with bash, which most hosts
// have, and tells of each what came of it; nothing of one that could not be tried.
const dialScript = `command -v bash >/dev/null 2>&1 && command -v timeout >/dev/null 2>&1 || exit 127
seconds=$1
shift
dial() { # IP PORT
	said=$(timeout "$seconds" bash -c 'exec 3<>"/dev/tcp/$1/$2"' requeen "$1" "$2" 2>&1)
	case $? in
	0) said=open ;;
	124) said=silent ;;
	*)
		case $said in
		*'onnection refused'*) said=refused ;;
		*'No route to host'* | *'imed out'* | *'Host is down'*) said=silent ;;
		*) return ;;
		esac
		;;
	esac
	echo "dialled=$1 $2 $said"
}
while [ $# -gt 1 ]; do
	dial "$1" "$2" &
	shift 2
done
wait`

// DialTCP tells whether addr, an IP address with a port, accepts a TCP connection
// that comes from the host, within five seconds or until ctx ends. An error comes
// with TCPUnknown only: the host could not be asked, or can't tell.
func (h *Host) DialTCP(ctx context.Context, addr string) (ssh.TCPAnswer, error) {
	answers, err := h.DialAll(ctx, []string{addr})
	if answer, tried := answers[addr]; tried {
		return answer, err
	}
	return ssh.TCPUnknown, err
}

// DialAll is DialTCP of several addresses at once. Those of which the host can't tell
// are TCPUnknown, and the error says why; without an answer none was tried.
func (h *Host) DialAll(ctx context.Context, addrs []string) (map[string]ssh.TCPAnswer, error) {
	args := []string{strconv.Itoa(int(ssh.DialWait / time.Second))}
	for _, addr := range addrs {
		ip, port, err := net.SplitHostPort(addr)
		if err != nil || net.ParseIP(ip) == nil {
			return nil, fmt.Errorf("host: %q is not an IP address with a port", addr)
		}
		if n, err := strconv.ParseUint(port, 10, 16); err != nil || n == 0 {
			return nil, fmt.Errorf("host: %q has no port", addr)
		}
		args = append(args, ip, port)
	}
	if len(addrs) == 0 {
		return nil, nil
	}
	if h.Target().Local {
		return h.probePorts(ctx, addrs, nil)
	}
	out, err := h.Output(ctx, ssh.Command{Script: dialScript, Args: args})
	var exit *ssh.ExitError
	if err != nil && !errors.As(err, &exit) {
		return nil, err
	}
	told := map[string]ssh.TCPAnswer{}
	for _, line := range strings.Split(out, "\n") { // a login shell's rc files may print before
		words := strings.Fields(line)
		if len(words) != 3 || !strings.HasPrefix(words[0], "dialled=") {
			continue
		}
		for i, addr := range addrs {
			if "dialled="+args[2*i+1] == words[0] && args[2*i+2] == words[1] {
				told[addr] = ssh.TCPAnswer(words[2])
			}
		}
	}
	return h.probePorts(ctx, addrs, told)
}

// probePorts dials at once those addresses of which nothing is told yet.
func (h *Host) probePorts(ctx context.Context, addrs []string, told map[string]ssh.TCPAnswer) (map[string]ssh.TCPAnswer, error) {
	answers, errs := parallel.Try(addrs, parallel.All, func(addr string) (ssh.TCPAnswer, error) {
		if told[addr] != "" {
			return told[addr], nil
		}
		return h.ProbePort(ctx, addr)
	})
	all := map[string]ssh.TCPAnswer{}
	for i, addr := range addrs {
		all[addr] = answers[i]
	}
	return all, errors.Join(errs...)
}
