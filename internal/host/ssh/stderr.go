package ssh

import (
	"cmp"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"fmt"
	"regexp"
	"strings"

	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/lists"
	"github.com/requeen/requeen/internal/words"
)

var (
	hostKeyLine = regexp.MustCompile(`(?m)^debug1: Server host (?:key|certificate): \S+ ([^\s,]+)`)
	offending   = regexp.MustCompile(`(?m)^Offending \S+ key in (\S+):\d+`)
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
	return lists.Set(list)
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
func (h *Host) classify(log string) *Error {
	messages, key := sshMessages(log), shownHostKey(log)
	var e *Error
	has := func(s string) bool { return strings.Contains(messages, s) }
	switch {
	case has("IDENTIFICATION HAS CHANGED"), has("POSSIBLE DNS SPOOFING"), has("REVOKED HOST KEY"):
		e = h.keyChanged(messages, key)
	case has("host key is known for"), has("Host key verification failed"):
		e = h.keyUnknown(messages, key)
	case has("Permission denied"), has("Too many authentication failures"), has("No more authentication methods"),
		has("All configured authentication methods failed"):
		e = h.Fail(ErrAuth, diag.HostUnreachable,
			fmt.Sprintf("%s answered and refused the login: %s", h.target, words.LastLine(messages)),
			"Load the key into the agent (ssh-add), or set User and IdentityFile for this host in the ssh configuration; try: ssh "+h.tryArgs())
		e.Diagnostic.Summary = "A host refused the login"
	case closedUnsaid(messages):
		e = h.Fail(ErrUnreachable, diag.HostUnreachable, fmt.Sprintf("%s: an sshd there, or on the way, closes connections before it says anything: %s", h.target, words.LastLine(messages)),
			"It may have too many logins at once: raise MaxStartups in its sshd_config. For a host that leads to the others, ControlMaster auto and ControlPersist 60 in the ssh configuration let all share one login.")
		if h.Answers() { // whoever takes a connection is alive
			e.Kind = ErrSlow
		}
		e.turnedAway = true
	case h.Answers() && (has("timed out") || has("Timeout, server ")): // asked whether it is there, it does not say so: before the login, and behind it
		e = h.slowLogin(messages)
	default:
		detail := words.LastLine(messages)
		if detail == "" {
			detail = "ssh gave no connection and no reason"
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

func (h *Host) keyChanged(messages, key string) *Error {
	where := ""
	if m := offending.FindStringSubmatch(messages); m != nil {
		where = " -f " + m[1]
	}
	detail := fmt.Sprintf("%s is alive and shows another key than the one on record, so it was reinstalled or it is another machine", h.target)
	if key != "" {
		detail += "; it shows " + key
	}
	return h.Fail(ErrHostKeyChanged, diag.HostKeyChanged, detail, fmt.Sprintf(
		"Find out why, and compare %s with ssh-keygen -lf /etc/ssh/ssh_host_*_key.pub on the host's console; only then: ssh-keygen%s -R '%s', and connect once with ssh %s",
		cmp.Or(key, "the key"), where, h.knownName(), h.tryArgs()))
}

func (h *Host) keyUnknown(messages, key string) *Error {
	detail := fmt.Sprintf("ssh has no key on record for %s, and requeen never accepts one unseen: %s", h.target, words.LastLine(messages))
	if key != "" {
		detail += "; the host shows " + key
	}
	scan := "ssh-keyscan "
	if h.target.Port != 0 {
		scan += fmt.Sprintf("-p %d ", h.target.Port)
	}
	return h.Fail(ErrHostKeyUnknown, diag.HostKeyUnknown, detail, fmt.Sprintf(
		"Compare %s with ssh-keygen -lf /etc/ssh/ssh_host_*_key.pub on the host's console; if it is the same: %s%s >>~/.ssh/known_hosts",
		cmp.Or(key, "the key"), scan, h.target.Host))
}

// notRoot is the Error of a login that is not root and can't become it.
func (h *Host) notRoot(user, said string) *Error {
	if user == "" {
		user = cmp.Or(h.target.User, "USER")
	}
	detail := fmt.Sprintf("%s is logged in to as %s", h.target, user)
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

// tryArgs are the arguments with which the operator repeats the connection.
func (h *Host) tryArgs() string {
	s := ""
	if c := h.pool.o.SSHConfig; c != "" {
		s = "-F " + c + " "
	}
	if h.target.Port != 0 {
		s += fmt.Sprintf("-p %d ", h.target.Port)
	}
	return s + h.target.destination()
}

// knownName is the host's name as known_hosts has it.
func (h *Host) knownName() string {
	if p := h.target.Port; p != 0 && p != 22 {
		return fmt.Sprintf("[%s]:%d", h.target.Host, p)
	}
	return h.target.Host
}
