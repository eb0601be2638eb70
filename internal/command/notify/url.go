package notify

import (
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strings"
	"unicode"
)

// URLError describes what is wrong with a URL, without quoting the URL.
type URLError struct{ Problem, Remedy string }

func (e *URLError) Error() string { return e.Problem }

// exampleURLByScheme shows the URL format of common services, by scheme.
var exampleURLByScheme = map[string]string{
	"discord":  "discord://TOKEN@WEBHOOK_ID",
	"generic":  "generic+https://HOST/PATH",
	"gotify":   "gotify://HOST/TOKEN",
	"ntfy":     "ntfy://HOST/TOPIC",
	"slack":    "slack://hook:T…-B…-TOKEN@webhook",
	"smtp":     "smtp://USER:PASSWORD@HOST:587/?from=ADDRESS&to=ADDRESS",
	"telegram": "telegram://TOKEN@telegram?chats=CHAT_ID",
}

// SupportedServiceScheme returns the scheme of the service that a URL names, or "" if that service is not supported.
func SupportedServiceScheme(raw string) string {
	scheme, _, found := strings.Cut(strings.ToLower(raw), "://")
	if scheme == "generic+https" || scheme == "generic+http" {
		scheme = "generic"
	}
	if !found || senderFactories[scheme] == nil {
		return ""
	}
	return scheme
}

// ValidateURL returns a *URLError if raw is not a valid URL of a notification service. It contacts nothing.
func ValidateURL(raw string) error {
	u, err := parseURL(raw)
	scheme := SupportedServiceScheme(raw)
	switch {
	case err != nil:
		return err
	case isHTTP(u):
		return &URLError{"it is a plain web address, and names no service",
			"For a webhook, write generic+" + u.Scheme + "://… For a service, use its own scheme, " +
				"such as ntfy://… or slack://…"}
	case scheme == "":
		return &URLError{"it does not begin with a known service",
			"Begin it with one of these and ://: " + strings.Join(slices.Sorted(maps.Keys(senderFactories)), ", ") + "."}
	case scheme == "matrix": // parsing a matrix URL would log in to the server
		return nil
	}
	if callWithRecover(func() error { _, err := newSender(raw); return err }) == nil {
		return nil
	}
	remedy := "Compare it with shoutrrr's documentation of " + scheme + "."
	if form := exampleURLByScheme[scheme]; form != "" {
		remedy = "Write it as " + form
	}
	return &URLError{fmt.Sprintf("a part of the URL is missing, or is not valid for %s", scheme), remedy}
}

// ValidateHeartbeatURL returns a *URLError if raw is not a valid HTTP or HTTPS URL. It contacts nothing.
func ValidateHeartbeatURL(raw string) error {
	u, err := parseURL(raw)
	if err == nil && (!isHTTP(u) || u.Host == "") {
		return &URLError{"it is not a web address", "Write it as https://HOST/PATH"}
	}
	return err
}

func isHTTP(u *url.URL) bool { return u.Scheme == "https" || u.Scheme == "http" }

func parseURL(raw string) (*url.URL, error) {
	if strings.ContainsFunc(raw, func(r rune) bool { return unicode.IsSpace(r) || !unicode.IsPrint(r) }) {
		return nil, &URLError{"it contains a space, a line break or an invisible character",
			"Give one URL, on one line. Write a space within the URL as %20."}
	}
	u, err := url.Parse(raw)
	if err != nil {
		return nil, &URLError{"it is not a URL",
			"Remove quotes around it. In a password, write / as %2F, # as %23, ? as %3F and % as %25."}
	}
	return u, nil
}

// newSender returns the sender for a URL, whose scheme must be supported.
func newSender(raw string) (sender, error) {
	u, err := parseURL(raw)
	if err != nil {
		return nil, err
	}
	return senderFactories[SupportedServiceScheme(raw)](u)
}
