package ssh

import (
	"cmp"
	"context"
	"fmt"
	"net/url"
	"os/exec"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/words"
)

// These lines of ssh's debug log show how far a connection has come.
const (
	remoteVersionLogLine  = "debug1: Remote protocol version "
	sessionStartedLogLine = "debug1: Entering interactive session"
	channelOpenedLogLine  = "debug2: channel 0: open confirm"
)

// forwardFailedPattern matches the message of a working jump host that can't connect to the next host. It captures the
// reason.
var forwardFailedPattern = regexp.MustCompile(`open failed: connect failed: ([^\r\n]*)`)

// IsBehindJump reports whether the host is reached through a jump host or a ProxyCommand. If so, a missing answer does
// not prove that the host is down.
func (h *Host) IsBehindJump(ctx context.Context) bool {
	settings := h.effectiveSSHOptions(ctx)
	return settings["proxyjump"] != "" || settings["proxycommand"] != ""
}

// diagnoseProxyFailure returns the error for a host that has sent nothing through its jump host or ProxyCommand. log is
// ssh's log of the attempt. It returns nil if the host has no proxy or turns out to be reachable, so that the cause
// lies with the host itself.
func (h *Host) diagnoseProxyFailure(ctx context.Context, log string) *Error {
	if strings.Contains(log, remoteVersionLogLine) {
		return nil
	}
	settings := h.effectiveSSHOptions(ctx)
	if jump := h.lastJumpHost(settings["proxyjump"]); jump != nil {
		return h.diagnoseJumpHost(ctx, jump, fmt.Sprintf("[%s]:%s", settings["hostname"], settings["port"]))
	}
	if settings["proxyjump"] == "" && settings["proxycommand"] == "" {
		return nil
	}
	if why := forwardFailedPattern.FindStringSubmatch(log); why != nil {
		return h.unreachableFromProxyError("its proxy", why[1])
	}
	messages := sshMessages(log)
	e := h.proxyFailedError("its ProxyCommand", "it failed to connect: "+failureCauseLine(messages),
		"With ProxyJump, requeen could find out which host fails. Try: "+h.manualLoginCommand())
	if h.proxyWorksForOtherHosts(ctx) {
		e = h.unreachableFromProxyError("its proxy", failureCauseLine(messages))
	}
	e.turnedAway = closedUnsaid(messages)
	return e
}

// proxyWorksForOtherHosts reports whether another host has answered through the same jump host or ProxyCommand as h.
func (h *Host) proxyWorksForOtherHosts(ctx context.Context) bool {
	own := h.effectiveSSHOptions(ctx)
	for _, other := range h.pool.hosts {
		if other == h || !other.answers.Load() {
			continue
		}
		theirs := other.effectiveSSHOptions(ctx)
		if theirs["proxyjump"] == own["proxyjump"] && theirs["proxycommand"] == own["proxycommand"] {
			return true
		}
	}
	return false
}

// bracketedIPv4Pattern matches an IPv4 address in brackets, as ssh -G prints it. The brackets have to be removed, because a
// URL allows them only around IPv6 addresses.
var bracketedIPv4Pattern = regexp.MustCompile(`\[([0-9.]+)\]`)

// lastJumpHost returns the last jump host in hops, which is the value of a ProxyJump option. It returns nil if there is
// no valid one.
func (h *Host) lastJumpHost(hops string) *Host {
	comma := strings.LastIndexByte(hops, ',')
	u, err := url.Parse("ssh://" + bracketedIPv4Pattern.ReplaceAllString(strings.TrimPrefix(hops[comma+1:], "ssh://"), "$1"))
	if err != nil {
		return nil
	}
	if plainWord(u.Hostname()) != nil || strings.HasPrefix(u.User.Username(), "-") {
		return nil
	}
	port, _ := strconv.Atoi(u.Port())
	return &Host{
		pool: h.pool, via: hops[:max(comma, 0)],
		target: Target{Name: h.target.Name, User: u.User.Username(), Host: u.Hostname(), Port: port},
	}
}

// diagnoseJumpHost finds out whether h or its jump host has failed, by asking the jump host to connect to h's address
// again. It returns nil if that connection succeeds. The separate attempt is needed because the ssh process that
// ProxyJump starts gets none of requeen's options, and its messages can't be distinguished from those about h.
func (h *Host) diagnoseJumpHost(ctx context.Context, jump *Host, address string) *Error {
	ctx, cancel := context.WithTimeout(ctx, 2*h.pool.o.ConnectTimeout+grace)
	defer cancel()
	log, isSilent := jump.tryForwarding(ctx, address)
	name := "the jump host " + jump.target.String()
	switch why := forwardFailedPattern.FindStringSubmatch(log); {
	case strings.Contains(log, channelOpenedLogLine):
		h.answers.Store(true)
		return nil
	case isSilent:
		return h.unreachableFromProxyError(name, "no answer")
	case strings.Contains(log, sessionStartedLogLine) && why != nil:
		return h.unreachableFromProxyError(name, why[1])
	case strings.Contains(log, sessionStartedLogLine):
		return h.proxyFailedError(name, "it does not forward the connection: "+failureCauseLine(sshMessages(log)),
			"Check its load, and allow "+address+" there: AllowTcpForwarding and PermitOpen in sshd_config, "+
				"and the key's options in authorized_keys.")
	}
	cause := jump.classify(ctx, log)
	// Other hosts may get through over the user's shared connection to the jump host, which this attempt does not use.
	if !cause.turnedAway && h.proxyWorksForOtherHosts(ctx) {
		return h.unreachableFromProxyError(name, "no answer")
	}
	if cause.Diagnostic.Remedy == diag.Remedy(diag.HostUnreachable) {
		cause.Diagnostic.Remedy = "Start the jump host, or name another in the ssh configuration. Try: " +
			jump.manualLoginCommand()
	}
	e := h.proxyFailedError(name, cause.Diagnostic.Detail, cause.Diagnostic.Remedy)
	e.turnedAway = cause.turnedAway
	return e
}

// tryForwarding asks the host to forward a connection to address with ssh -W, and returns ssh's debug log. isSilent
// means that the host kept responding, but the address did not answer in time.
func (h *Host) tryForwarding(ctx context.Context, address string) (log string, isSilent bool) {
	wait := max(h.pool.o.ConnectTimeout, silence) // This is longer than ssh takes to give up on a host that hangs.
	cmd := exec.CommandContext(ctx, h.pool.o.Program, h.manualLoginArgs(
		"-o", "BatchMode=yes", "-o", "LogLevel=DEBUG2", "-o", "ControlPath=none",
		"-o", "ServerAliveInterval=1", "-o", "ServerAliveCountMax=3",
		"-o", "ConnectTimeout="+strconv.Itoa(int(wait.Seconds())), "-W", address, "--")...)
	stderr := newReadyLog(&h.answers)
	cmd.Stderr, cmd.WaitDelay = stderr, time.Second
	detach(cmd)
	if err := cmd.Start(); err != nil {
		return err.Error(), false
	}
	done := make(chan struct{})
	go func() {
		_ = cmd.Wait() // The log contains the reason for a failure.
		close(done)
	}()
	for since := time.Now(); !isSilent && !strings.Contains(log, channelOpenedLogLine); {
		select {
		case <-done:
			return stderr.String(), false
		case <-time.After(20 * time.Millisecond):
		}
		if log = stderr.String(); !strings.Contains(log, sessionStartedLogLine) {
			since = time.Now()
		}
		isSilent = time.Since(since) > wait
	}
	_ = syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL)
	<-done
	return log, isSilent
}

func (h *Host) unreachableFromProxyError(proxy, why string) *Error {
	detail := fmt.Sprintf("%s: %s is working, but can't connect to this host: %s", h.target, proxy, why)
	return h.Fail(ErrUnreachable, diag.HostUnreachable, detail, "")
}

func (h *Host) proxyFailedError(proxy, why, remedy string) *Error {
	return h.Fail(ErrJump, diag.JumpHostFails, fmt.Sprintf("%s is behind %s: %s", h.target, proxy, why), remedy)
}

// failureCauseLine returns the line of ssh's messages that names the cause of a failed connection. It skips the later
// lines, which only report that the connection was closed.
func failureCauseLine(messages string) string {
	lines := strings.Split(messages, "\n")
	for i, line := range lines {
		if reportsClosedConnection(line) {
			lines = lines[:max(i, 1)]
			break
		}
	}
	return cmp.Or(words.LastLine(strings.Join(lines, "\n")), "ssh gave no reason")
}

func reportsClosedConnection(line string) bool {
	return strings.Contains(line, "exchange_identification") ||
		strings.Contains(line, "UNKNOWN port") ||
		strings.Contains(line, "forwarding failed")
}
