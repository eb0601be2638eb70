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

// concurrentTCPDialScript connects to all given IP addresses and ports concurrently, and prints the result for each. It prints
// nothing for an address that it could not try. It needs bash, which most hosts have.
const concurrentTCPDialScript = `command -v bash >/dev/null 2>&1 && command -v timeout >/dev/null 2>&1 || exit 127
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

// DialTCP reports whether addr, an IP address with a port, accepts a TCP connection from the host. It waits five
// seconds at most, or until ctx ends. It returns an error only together with TCPUnknown, when the host is unreachable
// or can't determine the answer.
func (h *Host) DialTCP(ctx context.Context, addr string) (ssh.TCPAnswer, error) {
	answers, err := h.DialTCPAll(ctx, []string{addr})
	if answer, tried := answers[addr]; tried {
		return answer, err
	}
	return ssh.TCPUnknown, err
}

// DialTCPAll tests TCP connections from the host to several addresses concurrently, and returns the result by address. An
// address whose result the host can't determine gets TCPUnknown, and the error gives the reason. A nil map means that
// no address was tried.
func (h *Host) DialTCPAll(ctx context.Context, addrs []string) (map[string]ssh.TCPAnswer, error) {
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
		return h.dialAddressesWithUnknownResult(ctx, addrs, nil)
	}
	out, err := h.Output(ctx, ssh.Command{Script: concurrentTCPDialScript, Args: args})
	var exit *ssh.ExitError
	if err != nil && !errors.As(err, &exit) {
		return nil, err
	}
	known := map[string]ssh.TCPAnswer{}
	for _, line := range strings.Split(out, "\n") { // A login shell's rc files may print other lines first.
		words := strings.Fields(line)
		if len(words) != 3 || !strings.HasPrefix(words[0], "dialled=") {
			continue
		}
		for i, addr := range addrs {
			if "dialled="+args[2*i+1] == words[0] && args[2*i+2] == words[1] {
				known[addr] = ssh.TCPAnswer(words[2])
			}
		}
	}
	return h.dialAddressesWithUnknownResult(ctx, addrs, known)
}

// dialAddressesWithUnknownResult returns the TCP result for each address. It takes the results that are already known from the
// given map, and dials the other addresses concurrently with ProbePort.
func (h *Host) dialAddressesWithUnknownResult(
	ctx context.Context, addrs []string, known map[string]ssh.TCPAnswer,
) (map[string]ssh.TCPAnswer, error) {
	answers, errs := parallel.MapWithErrors(addrs, parallel.Unlimited, func(addr string) (ssh.TCPAnswer, error) {
		if known[addr] != "" {
			return known[addr], nil
		}
		return h.ProbePort(ctx, addr)
	})
	all := map[string]ssh.TCPAnswer{}
	for i, addr := range addrs {
		all[addr] = answers[i]
	}
	return all, errors.Join(errs...)
}
