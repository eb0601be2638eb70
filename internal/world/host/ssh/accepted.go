package ssh

import (
	"errors"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
)

// AcceptedLogin describes a successful SSH login, with the aliases of ssh's configuration resolved.
type AcceptedLogin struct {
	Host, User string
	Port       int
	// HostKey is the key type and the public key from the known_hosts line by which ssh recognized the server.
	HostKey string
	// IsCA reports whether HostKey belongs to a certificate authority that has signed the server's certificate.
	IsCA bool
}

// These patterns match lines that ssh logs at the level DEBUG1. A jump host's lines come before the server's.
var (
	loginLogPattern   = regexp.MustCompile(`(?m)^debug1: Authenticating to (\S+):(\d+) as '(.*)'\r?$`)
	hostKeyLogPattern = regexp.MustCompile(`(?m)^debug1: Found (CA )?key in (.*):(\d+)\r?$`)
)

// maxSubsystemLogWait is how long to wait for ssh's log after a subsystem has answered. The log has its own pipe, so it may
// arrive later.
const maxSubsystemLogWait = time.Second

// AcceptedLogin returns the host, user, port and host key with which ssh has logged in. Call it only after the subsystem has
// answered.
func (s *SubsystemProcess) AcceptedLogin() (AcceptedLogin, error) {
	deadline := time.Now().Add(maxSubsystemLogWait)
	for !strings.Contains(s.stderrLog.String(), "Sending subsystem") && time.Now().Before(deadline) {
		time.Sleep(maxSubsystemLogWait / 100)
	}
	return parseAcceptedLogin(s.stderrLog.String())
}

func parseAcceptedLogin(log string) (AcceptedLogin, error) {
	logins, keys := loginLogPattern.FindAllStringSubmatch(log, -1), hostKeyLogPattern.FindAllStringSubmatch(log, -1)
	if len(logins) == 0 || len(keys) == 0 {
		return AcceptedLogin{}, errors.New("ssh did not report which line of known_hosts matched the server")
	}
	login, key := logins[len(logins)-1], keys[len(keys)-1]
	a := AcceptedLogin{Host: login[1], User: login[3], IsCA: key[1] != ""}
	a.Port, _ = strconv.Atoi(login[2])
	number, _ := strconv.Atoi(key[3])
	text, err := os.ReadFile(key[2])
	if err != nil {
		return AcceptedLogin{}, fmt.Errorf("the server's host key can't be read: %w", err)
	}
	var fields []string
	if lines := strings.Split(string(text), "\n"); number > 0 && number <= len(lines) {
		fields = strings.Fields(strings.TrimPrefix(strings.TrimSpace(lines[number-1]), "@cert-authority"))
	}
	isLogged := func(fingerprint string) bool { return strings.Contains(log, fingerprint) }
	if len(fields) < 3 || !slices.ContainsFunc(Fingerprints(fields[2:3]), isLogged) {
		return AcceptedLogin{}, fmt.Errorf("line %d of %s is not the server's host key any more", number, key[2])
	}
	a.HostKey = fields[1] + " " + fields[2]
	return a, nil
}
