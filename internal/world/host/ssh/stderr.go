package ssh

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"fmt"
	"regexp"
	"strings"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
)

var (
	hostKeyLine  = regexp.MustCompile(`(?m)^debug1: Server host (?:key|certificate): \S+ ([^\s,]+)`)
	offending    = regexp.MustCompile(`(?m)^Offending \S+ key in (.+):\d+`)
	changedName  = regexp.MustCompile(`(?i)host key for (\S+) has changed`)
	keyNotLoaded = regexp.MustCompile(`(?m)^Load key .*`)
)

// shownHostKey finds the key in ssh's debug output. Of several the last one
// counts: those of jump hosts come before it.
func shownHostKey(log string) string {
	all := hostKeyLine.FindAllStringSubmatch(log, -1)
	if len(all) == 0 {
		return ""
	}
	return all[len(all)-1][1]
}

// Fingerprints gives public keys the form in which ssh shows them, sorted.
func Fingerprints(keys []string) []string {
	var list []string
	for _, k := range keys {
		if key, err := base64.StdEncoding.DecodeString(k); err == nil && len(key) > 0 {
			sum := sha256.Sum256(key)
			list = append(list, "SHA256:"+base64.RawStdEncoding.EncodeToString(sum[:]))
		}
	}
	return lists.SortedUnique(list)
}

// sshMessages drops ssh's debug lines and leaves what a person would have seen.
func sshMessages(log string) string {
	var keep []string
	for _, line := range strings.Split(log, "\n") {
		line = strings.TrimSpace(strings.TrimSuffix(line, "\r"))
		if line == "" || strings.HasPrefix(line, "debug") || strings.HasPrefix(line, "OpenSSH_") || line == readyWord ||
			strings.HasPrefix(line, "Authenticated to ") || strings.HasPrefix(line, "Transferred: ") ||
			strings.HasPrefix(line, "Bytes per second: ") || strings.HasPrefix(line, "Authenticated using ") {
			continue
		}
		keep = append(keep, line)
	}
	return strings.Join(keep, "\n")
}

// classify turns what ssh wrote when it gave no connection into an Error. The
// texts are OpenSSH's own and are not translated.
func (h *Host) classify(ctx context.Context, log string) *Error {
	if e := h.diagnoseProxyFailure(ctx, log); e != nil {
		return e
	}
	messages, key := sshMessages(log), shownHostKey(log)
	var e *Error
	has := func(s string) bool { return strings.Contains(messages, s) }
	switch {
	case has("IDENTIFICATION HAS CHANGED"), has("POSSIBLE DNS SPOOFING"), has("REVOKED HOST KEY"):
		e = h.keyChanged(ctx, messages, key)
	case has("host key is known for"), has("Host key verification failed"):
		e = h.keyUnknown(ctx, messages, key)
	case has("Permission denied"), has("Too many authentication failures"), has("No more authentication methods"),
		has("All configured authentication methods failed"):
		e = h.Fail(ErrAuth, diag.HostUnreachable,
			fmt.Sprintf("%s answered and refused the login: %s", h.target, strings.Join(append(keyNotLoaded.FindAllString(messages, -1), words.LastLine(messages)), "; ")),
			"requeen can't answer prompts. Load the key into the agent (ssh-add), "+
				"or set User and IdentityFile for this host in the ssh configuration; try: "+h.manualLoginCommand())
		e.Diagnostic.Summary = "A host refused the login"
	case closedUnsaid(messages):
		e = h.Fail(ErrUnreachable, diag.HostUnreachable,
			fmt.Sprintf("%s: sshd on this host or on a jump host closes connections before the handshake: %s",
				h.target, words.LastLine(messages)),
			"It may have too many logins at once: raise MaxStartups in its sshd_config. For a jump host, "+
				"ControlMaster auto and ControlPersist 60 in the ssh configuration let all connections share one login.")
		if h.Answers() { // whoever takes a connection is alive
			e.Kind = ErrSlow
		}
		e.turnedAway = true
	case h.Answers() && (has("timed out") || has("Timeout, server ")): // asked whether it is there, it does not say so: before the login, and behind it
		e = h.slowLogin(messages)
	case h.Answers() && strings.Contains(log, "debug1: Executing proxy command") && !strings.Contains(log, remoteVersionLogLine): // the jump host works again
		e = h.slowLogin(messages)
		e.turnedAway = true
	default:
		detail := words.LastLine(messages)
		if detail == "" {
			detail = "ssh failed to connect, and gave no reason"
		}
		e = h.Fail(ErrUnreachable, diag.HostUnreachable, fmt.Sprintf("%s: %s", h.target, detail), "")
	}
	e.HostKey = key
	return e
}

// closedUnsaid tells whether an sshd closed the connection before it said who it is, as one does
// that has MaxStartups logins under way. Where another host leads there, ssh says the same of a
// host that this one can't connect to, and why: in other words where logins share its connection.
func closedUnsaid(messages string) bool {
	_, why, closed := strings.Cut(messages, "exchange_identification: ")
	if !closed || !strings.Contains(why, "Connection closed by") && !strings.Contains(why, "reset by") {
		return false
	}
	for _, other := range []string{"open failed: ", "tdio forwarding ", "ssh: connect to host ", "Could not resolve hostname"} {
		if strings.Contains(messages, other) {
			return false
		}
	}
	return true
}

// wasTurnedAway tells whether another try may succeed at once.
func wasTurnedAway(err error) bool {
	var e *Error
	return errors.As(err, &e) && e.turnedAway
}

// showKeys prints the fingerprints of a host's keys. ssh-keygen -l takes only one file.
const showKeys = "cat /etc/ssh/ssh_host_*_key.pub | ssh-keygen -lf -"

func (h *Host) keyChanged(ctx context.Context, messages, key string) *Error {
	detail := fmt.Sprintf("%s is up, but its host key differs from the known one, "+
		"so it was reinstalled or it is another machine", h.target)
	if key != "" {
		detail += "; its key is " + key
	}
	file, name := offending.FindStringSubmatch(messages), changedName.FindStringSubmatch(messages)
	if file == nil || name == nil { // as when the key is revoked
		return h.Fail(ErrHostKeyChanged, diag.HostKeyChanged, detail, "Find out why ssh refuses this key: "+h.manualLoginCommand())
	}
	// The name is ssh's own: it files keys under HostKeyAlias, or HostName and Port.
	accept := fmt.Sprintf("ssh-keygen -f %s -R %s && %s", words.Argument(file[1]), words.Argument(name[1]), h.acceptHostKeyCommand(ctx))
	return h.keyError(ErrHostKeyChanged, diag.HostKeyChanged, detail, "Find out why. ", accept)
}

func (h *Host) keyUnknown(ctx context.Context, messages, key string) *Error {
	detail := fmt.Sprintf("ssh does not know the host key of %s, and requeen never accepts an unverified key: %s",
		h.target, words.LastLine(messages))
	if key != "" {
		detail = strings.TrimSuffix(detail, ".") + "; the host's key is " + key
	}
	return h.keyError(ErrHostKeyUnknown, diag.HostKeyUnknown, detail, "", h.acceptHostKeyCommand(ctx))
}

func (h *Host) keyError(kind error, code, detail, first, accept string) *Error {
	e := h.Fail(kind, code, detail, fmt.Sprintf("%sOn the console of %s, list its keys:\n$ %s\nOnly if the key is among them, type here:\n$ %s\n", first, h.target.Host, showKeys, accept))
	e.Accept = accept
	return e
}

// notRoot is the Error of a login that is not root and can't become it.
func (h *Host) notRoot(user, said string) *Error {
	if user == "" {
		user = cmp.Or(h.target.User, "USER")
	}
	detail := fmt.Sprintf("the SSH user on %s is %s", h.target, user)
	if said != "" {
		detail += ", and sudo said: " + said
	}
	line := fmt.Sprintf("%s ALL=(root) NOPASSWD: /bin/sh", user)
	remedy := fmt.Sprintf("Connect as root, or set become = \"sudo\" and put this line into /etc/sudoers.d/requeen on the host: %s", line)
	if h.target.Become == "sudo" {
		remedy = "Put this line into /etc/sudoers.d/requeen on the host: " + line
	}
	if strings.Contains(said, "tty") {
		remedy += fmt.Sprintf("; and: Defaults:%s !requiretty", user)
	}
	return h.Fail(ErrSudo, diag.NotRoot, detail, remedy)
}

// noSudo is the Error of a host where sudo is to give root, and is not installed.
func (h *Host) noSudo() *Error {
	return h.Fail(ErrSudo, diag.NotRoot, "sudo is not installed on "+h.target.Name, "Install sudo on the host. Or connect as root, and remove become from the connection block.")
}
