package notify

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"regexp"
	"strings"

	"github.com/nicholas-fedor/shoutrrr/pkg/services/specialized/generic"
)

// newWebhookSender returns the sender for a URL with the scheme generic. It posts the message as text, or as JSON if
// the URL has template=json.
func newWebhookSender(u *url.URL) (sender, error) {
	config, _ := generic.DefaultConfig()
	if err := config.SetURL(u); err != nil {
		return nil, err
	}
	config.DisableTLS = u.Scheme == "generic+http" || config.DisableTLS && u.Scheme == "generic"
	isJSON := strings.EqualFold(config.Template, generic.JSONTemplate)
	if u.Host == "" || config.Template != "" && !isJSON {
		return nil, errors.New("no host, or an unknown template")
	}
	return func(ctx context.Context, title, body string) error {
		content, contentType := []byte(body), "text/plain; charset=utf-8"
		if isJSON {
			fields := optionsWithPrefix(u, generic.ExtraPrefixChar)
			fields[config.TitleKey], fields[config.MessageKey] = title, body
			content, _ = json.Marshal(fields) // a map of strings can always be encoded
			contentType = config.ContentType
		}
		request, err := http.NewRequestWithContext(ctx, config.RequestMethod, config.WebhookURL().String(),
			bytes.NewReader(content))
		if err != nil {
			return err
		}
		request.Header.Set("Content-Type", contentType)
		for name, value := range optionsWithPrefix(u, generic.HeaderPrefixChar) {
			request.Header.Set(camelCaseBoundary.ReplaceAllString(name, "$1-$2"), value)
		}
		_, err = doRequestExpectingSuccess(request)
		return err
	}, nil
}

// camelCaseBoundary matches the places where a header name such as acceptLanguage needs a hyphen.
var camelCaseBoundary = regexp.MustCompile(`([a-z])([A-Z])`)

// optionsWithPrefix returns the query options of a URL whose names start with prefix. The prefix is removed from the
// names.
func optionsWithPrefix(u *url.URL, prefix rune) map[string]string {
	options := map[string]string{}
	for key, values := range u.Query() {
		if name, found := strings.CutPrefix(key, string(prefix)); found && name != "" {
			options[name] = values[0]
		}
	}
	return options
}

const maxRedirects = 10

// safeRedirectHTTPClient refuses redirects that would drop the request's body. It also omits the Referer header, which
// would reveal the URL to another server.
var safeRedirectHTTPClient = &http.Client{CheckRedirect: func(next *http.Request, before []*http.Request) error {
	if next.ContentLength < before[0].ContentLength || len(before) >= maxRedirects {
		return http.ErrUseLastResponse
	}
	next.Header.Del("Referer")
	return nil
}}

const maxResponseBytes = 4 << 10

// doRequestExpectingSuccess sends a request, and returns the first bytes of the response's body. It returns an error
// unless the status is below 300.
func doRequestExpectingSuccess(request *http.Request) ([]byte, error) {
	answer, err := safeRedirectHTTPClient.Do(request)
	if err != nil {
		return nil, err
	}
	defer func() { _ = answer.Body.Close() }()
	if answer.StatusCode >= http.StatusMultipleChoices {
		return nil, fmt.Errorf("status %d", answer.StatusCode)
	}
	text, _ := io.ReadAll(io.LimitReader(answer.Body, maxResponseBytes)) // the request has arrived even if this fails
	return text, nil
}
