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
	loggedVersion = "debug1: Remote protocol version "
	loggedSession = "debug1: Entering interactive session"
	loggedChannel = "debug2: channel 0: open confirm"
)

// notConnected matches the message of a working jump host that can't connect to the next host. It captures the reason.
var notConnected = regexp.MustCompile(`open failed: connect failed: ([^\r\n]*)`)

// IsBehindJump reports whether the host is reached through a jump host or a ProxyCommand. If so, a missing answer does
// not prove that the host is down.
func (h *Host) IsBehindJump(ctx context.Context) bool {
	settings := h.settings(ctx)
	return settings["proxyjump"] != "" || settings["proxycommand"] != ""
}

// jumpFailure returns the error for a host that has sent nothing through its jump host or ProxyCommand. log is ssh's
// log of the attempt. It returns nil if the host has no proxy or turns out to be reachable, so that the cause lies with
// the host itself.
func (h *Host) jumpFailure(ctx context.Context, log string) *Error {
	if strings.Contains(log, loggedVersion) {
		return nil
	}
	settings := h.settings(ctx)
	if jump := h.jumpHost(settings["proxyjump"]); jump != nil {
		return h.askJump(ctx, jump, fmt.Sprintf("[%s]:%s", settings["hostname"], settings["port"]))
	}
	if settings["proxyjump"] == "" && settings["proxycommand"] == "" {
		return nil
	}
	if why := notConnected.FindStringSubmatch(log); why != nil {
		return h.unreachableFrom("its proxy", why[1])
	}
	messages := sshMessages(log)
	e := h.jumpError("its ProxyCommand", "it gave no connection: "+causeIn(messages),
		"With ProxyJump, requeen could find out which host fails. Try: "+h.loginCommand())
	if h.wayServesOthers(ctx) {
		e = h.unreachableFrom("its proxy", causeIn(messages))
	}
	e.turnedAway = closedUnsaid(messages)
	return e
}

// wayServesOthers reports whether another host has answered through the same jump host or ProxyCommand as h.
func (h *Host) wayServesOthers(ctx context.Context) bool {
	own := h.settings(ctx)
	for _, other := range h.pool.hosts {
		if other == h || !other.answers.Load() {
			continue
		}
		its := other.settings(ctx)
		if its["proxyjump"] == own["proxyjump"] && its["proxycommand"] == own["proxycommand"] {
			return true
		}
	}
	return false
}

// bracketedIPv4 matches an IPv4 address in brackets, as ssh -G prints it. The brackets have to be removed, because a
// URL allows them only around IPv6 addresses.
var bracketedIPv4 = regexp.MustCompile(`\[([0-9.]+)\]`)

// jumpHost returns the last jump host in hops, which is the value of a ProxyJump option. It returns nil if there is no
// valid one.
func (h *Host) jumpHost(hops string) *Host {
	comma := strings.LastIndexByte(hops, ',')
	u, err := url.Parse("ssh://" + bracketedIPv4.ReplaceAllString(strings.TrimPrefix(hops[comma+1:], "ssh://"), "$1"))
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

// askJump finds out whether h or its jump host has failed, by asking the jump host to connect to h's address again. It
// returns nil if that connection succeeds. The separate attempt is needed because the ssh process that ProxyJump starts
// gets none of requeen's options, and its messages can't be distinguished from those about h.
func (h *Host) askJump(ctx context.Context, jump *Host, address string) *Error {
	ctx, cancel := context.WithTimeout(ctx, 2*h.pool.o.ConnectTimeout+grace)
	defer cancel()
	log, isSilent := jump.forwardTo(ctx, address)
	name := "the jump host " + jump.target.String()
	switch why := notConnected.FindStringSubmatch(log); {
	case strings.Contains(log, loggedChannel):
		h.answers.Store(true)
		return nil
	case isSilent:
		return h.unreachableFrom(name, "no answer")
	case strings.Contains(log, loggedSession) && why != nil:
		return h.unreachableFrom(name, why[1])
	case strings.Contains(log, loggedSession):
		return h.jumpError(name, "it does not forward: "+causeIn(sshMessages(log)),
			"Check its load, and allow "+address+" there: AllowTcpForwarding and PermitOpen in sshd_config, "+
				"and the key's options in authorized_keys.")
	}
	cause := jump.classify(ctx, log)
	// Other hosts may get through over the user's shared connection to the jump host, which this attempt does not use.
	if !cause.turnedAway && h.wayServesOthers(ctx) {
		return h.unreachableFrom(name, "no answer")
	}
	if cause.Diagnostic.Remedy == diag.Remedy(diag.HostUnreachable) {
		cause.Diagnostic.Remedy = "Start the jump host, or name another in the ssh configuration. Try: " +
			jump.loginCommand()
	}
	e := h.jumpError(name, cause.Diagnostic.Detail, cause.Diagnostic.Remedy)
	e.turnedAway = cause.turnedAway
	return e
}

// forwardTo asks the host to forward a connection to address with ssh -W, and returns ssh's debug log. isSilent means
// that the host kept responding, but the address did not answer in time.
func (h *Host) forwardTo(ctx context.Context, address string) (log string, isSilent bool) {
	wait := max(h.pool.o.ConnectTimeout, silence) // This is longer than ssh takes to give up on a host that hangs.
	cmd := exec.CommandContext(ctx, h.pool.o.Program, h.loginArgs(
		"-o", "BatchMode=yes", "-o", "LogLevel=DEBUG2", "-o", "ControlPath=none",
		"-o", "ServerAliveInterval=1", "-o", "ServerAliveCountMax=3",
		"-o", "ConnectTimeout="+strconv.Itoa(int(wait.Seconds())), "-W", address, "--")...)
	said := newReadyLog(&h.answers)
	cmd.Stderr, cmd.WaitDelay = said, time.Second
	detach(cmd)
	if err := cmd.Start(); err != nil {
		return err.Error(), false
	}
	done := make(chan struct{})
	go func() {
		_ = cmd.Wait() // The log contains the reason for a failure.
		close(done)
	}()
	for since := time.Now(); !isSilent && !strings.Contains(log, loggedChannel); {
		select {
		case <-done:
			return said.String(), false
		case <-time.After(20 * time.Millisecond):
		}
		if log = said.String(); !strings.Contains(log, loggedSession) {
			since = time.Now()
		}
		isSilent = time.Since(since) > wait
	}
	_ = syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL)
	<-done
	return log, isSilent
}

func (h *Host) unreachableFrom(jump, why string) *Error {
	detail := fmt.Sprintf("%s: %s works, and can't connect to it: %s", h.target, jump, why)
	return h.Fail(ErrUnreachable, diag.HostUnreachable, detail, "")
}

func (h *Host) jumpError(jump, why, remedy string) *Error {
	return h.Fail(ErrJump, diag.JumpHostFails, fmt.Sprintf("%s is behind %s: %s", h.target, jump, why), remedy)
}

// causeIn returns the line of ssh's messages that names the cause of a failed connection. It skips the later lines,
// which only report that the connection was closed.
func causeIn(messages string) string {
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
