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

// Accepted is a login that has worked, with the aliases of ssh's configuration resolved.
type Accepted struct {
	Host, User string
	Port       int
	HostKey    string // the type and the key in known_hosts by which ssh recognized the server
	IsCA       bool   // HostKey has signed the server's certificate
}

// ssh logs these at the level DEBUG1. The lines of a jump host come before those of the server.
var (
	loggedLogin   = regexp.MustCompile(`(?m)^debug1: Authenticating to (\S+):(\d+) as '(.*)'\r?$`)
	loggedHostKey = regexp.MustCompile(`(?m)^debug1: Found (CA )?key in (.*):(\d+)\r?$`)
)

// logDelay is how much later than the subsystem's answer ssh's log may arrive: it has a pipe of its own.
const logDelay = time.Second

// Accepted returns the login of a subsystem that has answered.
func (s *Subsystem) Accepted() (Accepted, error) {
	for deadline := time.Now().Add(logDelay); !strings.Contains(s.log.String(), "Sending subsystem") && time.Now().Before(deadline); {
		time.Sleep(logDelay / 100)
	}
	return acceptedIn(s.log.String())
}

func acceptedIn(log string) (Accepted, error) {
	logins, keys := loggedLogin.FindAllStringSubmatch(log, -1), loggedHostKey.FindAllStringSubmatch(log, -1)
	if len(logins) == 0 || len(keys) == 0 {
		return Accepted{}, errors.New("ssh does not report by which line of known_hosts it has recognized the server")
	}
	login, key := logins[len(logins)-1], keys[len(keys)-1]
	a := Accepted{Host: login[1], User: login[3], IsCA: key[1] != ""}
	a.Port, _ = strconv.Atoi(login[2])
	number, _ := strconv.Atoi(key[3])
	text, err := os.ReadFile(key[2])
	if err != nil {
		return Accepted{}, fmt.Errorf("the server's host key can't be read: %w", err)
	}
	var fields []string
	if lines := strings.Split(string(text), "\n"); number > 0 && number <= len(lines) {
		fields = strings.Fields(strings.TrimPrefix(strings.TrimSpace(lines[number-1]), "@cert-authority"))
	}
	isLogged := func(fingerprint string) bool { return strings.Contains(log, fingerprint) }
	if len(fields) < 3 || !slices.ContainsFunc(Fingerprints(fields[2:3]), isLogged) {
		return Accepted{}, fmt.Errorf("line %d of %s is not the server's host key any more", number, key[2])
	}
	a.HostKey = fields[1] + " " + fields[2]
	return a, nil
}
