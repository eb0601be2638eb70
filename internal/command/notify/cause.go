package notify

import (
	"errors"
	"regexp"
	"strings"
)

var errSlow = errors.New("the service did not answer in time")

// causes are our words for what the text of an error says. The first one that fits counts.
var causes = []struct {
	form  *regexp.Regexp
	words error
}{
	{regexp.MustCompile(`no such host|server misbehaving|lookup \S+ on `), errors.New("the name of the server could not be resolved")},
	{regexp.MustCompile(`connection refused`), errors.New("the server refused the connection")},
	{regexp.MustCompile(`no route to host|network is unreachable`), errors.New("there is no route to the server")},
	{regexp.MustCompile(`deadline exceeded|i/o timeout|timed out|timeout exceeded`), errSlow},
	{regexp.MustCompile(`x509:`), errors.New("the server's certificate is not trusted, or is for another name")},
	{regexp.MustCompile(`http response to https client|look like a tls handshake|unencrypted connection|no starttls`),
		errors.New("the server does not support TLS")},
	{regexp.MustCompile(`unauthorized|forbidden|authenticating|invalid_auth|invalid_token`), errors.New("the service did not accept the token or password")},
	{regexp.MustCompile(`^status 3\d\d$`), errors.New("the server redirects to another address")},
	{regexp.MustCompile(`connection reset|: eof`), errors.New("the server closed the connection")},
}

// status finds the status of an HTTP or SMTP answer.
var status = regexp.MustCompile(`(?:^|[ ("])([45]\d\d)(?:$|[ )"])`)

// cause says in our own words why a delivery failed. The library's words can't be cleaned:
// they quote URLs, the addresses that are made from them, and what servers answer.
func cause(err error) error {
	if err == nil {
		return nil
	}
	text := strings.ToLower(err.Error())
	for _, c := range causes {
		if c.form.MatchString(text) {
			return c.words
		}
	}
	if found := status.FindStringSubmatch(text); found != nil {
		return errors.New("the service refused the request with status " + found[1])
	}
	return errors.New("the service did not accept the request")
}
