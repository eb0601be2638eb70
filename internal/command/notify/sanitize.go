package notify

import (
	"errors"
	"regexp"
	"strings"
)

var errTimeout = errors.New("the service did not answer in time")

// knownDeliveryErrors maps patterns in a library's error text to errors that contain no secrets. The first match wins.
var knownDeliveryErrors = []struct {
	pattern *regexp.Regexp
	err     error
}{
	{
		regexp.MustCompile(`no such host|server misbehaving|lookup \S+ on `),
		errors.New("the name of the server could not be resolved"),
	},
	{regexp.MustCompile(`connection refused`), errors.New("the server refused the connection")},
	{regexp.MustCompile(`no route to host|network is unreachable`), errors.New("there is no route to the server")},
	{regexp.MustCompile(`deadline exceeded|i/o timeout|timed out|timeout exceeded`), errTimeout},
	{regexp.MustCompile(`x509:`), errors.New("the server's certificate is not trusted, or is for another name")},
	{
		regexp.MustCompile(`http response to https client|look like a tls handshake|unencrypted connection|no starttls`),
		errors.New("the server does not support TLS"),
	},
	{
		regexp.MustCompile(`unauthorized|forbidden|authenticating|invalid_auth|invalid_token`),
		errors.New("the service did not accept the token or password"),
	},
	{regexp.MustCompile(`^status 3\d\d$`), errors.New("the server redirects to another address")},
	{regexp.MustCompile(`connection reset|: eof`), errors.New("the server closed the connection")},
}

// statusCodePattern matches an HTTP or SMTP error status in the text of an error.
var statusCodePattern = regexp.MustCompile(`(?:^|[ ("])([45]\d\d)(?:$|[ )"])`)

// secretFreeDeliveryError replaces the error of a delivery by a fixed description of its cause. The original text can't be
// redacted reliably, because it may quote the URL, addresses derived from the URL, and the server's response.
func secretFreeDeliveryError(err error) error {
	if err == nil {
		return nil
	}
	text := strings.ToLower(err.Error())
	for _, c := range knownDeliveryErrors {
		if c.pattern.MatchString(text) {
			return c.err
		}
	}
	if found := statusCodePattern.FindStringSubmatch(text); found != nil {
		return errors.New("the service refused the request with status " + found[1])
	}
	return errors.New("the service did not accept the request")
}
