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

// newWebhook reads a URL of the scheme generic. The message is posted as text, or as JSON with template=json.
func newWebhook(u *url.URL) (sender, error) {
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
			fields := prefixed(u, generic.ExtraPrefixChar)
			fields[config.TitleKey], fields[config.MessageKey] = title, body
			content, _ = json.Marshal(fields) // texts can always be encoded
			contentType = config.ContentType
		}
		request, err := http.NewRequestWithContext(ctx, config.RequestMethod, config.WebhookURL().String(), bytes.NewReader(content))
		if err != nil {
			return err
		}
		request.Header.Set("Content-Type", contentType)
		for name, value := range prefixed(u, generic.HeaderPrefixChar) {
			request.Header.Set(camelHump.ReplaceAllString(name, "$1-$2"), value)
		}
		_, err = answerTo(request)
		return err
	}, nil
}

// camelHump is where a header's name such as acceptLanguage gets a hyphen.
var camelHump = regexp.MustCompile(`([a-z])([A-Z])`)

// prefixed returns the options of a URL whose names begin with a mark, without the mark.
func prefixed(u *url.URL, mark rune) map[string]string {
	options := map[string]string{}
	for key, values := range u.Query() {
		if name, found := strings.CutPrefix(key, string(mark)); found && name != "" {
			options[name] = values[0]
		}
	}
	return options
}

const mostRedirects = 10

// webClient follows no redirect that would drop the message, and tells no other server the URL.
var webClient = &http.Client{CheckRedirect: func(next *http.Request, before []*http.Request) error {
	if next.ContentLength < before[0].ContentLength || len(before) >= mostRedirects {
		return http.ErrUseLastResponse
	}
	next.Header.Del("Referer")
	return nil
}}

const maxAnswer = 4 << 10

// answerTo makes a request and returns the beginning of the answer, or an error unless the status is good.
func answerTo(request *http.Request) ([]byte, error) {
	answer, err := webClient.Do(request)
	if err != nil {
		return nil, err
	}
	defer func() { _ = answer.Body.Close() }()
	if answer.StatusCode >= http.StatusMultipleChoices {
		return nil, fmt.Errorf("status %d", answer.StatusCode)
	}
	text, _ := io.ReadAll(io.LimitReader(answer.Body, maxAnswer)) // the request has arrived
	return text, nil
}
