package forge

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"strconv"
	"strings"
	"time"
)

const (
	maxAttempts     = 5
	maxRetryDelay   = 5 * time.Minute
	responseTimeout = time.Minute
	// requestTimeoutWithRetries limits the duration of one request, including all its retries.
	requestTimeoutWithRetries = 15 * time.Minute
)

// RequestError describes an API request that has failed and is not retried any more.
type RequestError struct {
	Forge Kind
	// MethodAndURL is the HTTP method, followed by the URL's host and path.
	MethodAndURL string
	// HTTPStatus is the HTTP status code, or 0 if no response arrived.
	HTTPStatus    int
	IsRateLimited bool
	Reason        string
}

func (e *RequestError) Error() string { return e.MethodAndURL + ": " + e.Reason }

// IsTemporary reports whether the same request may succeed later.
func (e *RequestError) IsTemporary() bool {
	return e.IsRateLimited || e.HTTPStatus == 0 || e.HTTPStatus >= http.StatusInternalServerError
}

// IsForbidden reports whether the forge has refused a request because the token lacks the permission.
func IsForbidden(err error) bool {
	var failure *RequestError
	return errors.As(err, &failure) && failure.HTTPStatus == http.StatusForbidden && !failure.IsRateLimited
}

// IsTemporary reports whether err is a failed request that may succeed later.
func IsTemporary(err error) bool {
	var failure *RequestError
	return errors.As(err, &failure) && failure.IsTemporary()
}

func isNotFound(err error) bool {
	var failure *RequestError
	return errors.As(err, &failure) && failure.HTTPStatus == http.StatusNotFound
}

// retryingTransport is an http.RoundTripper that gives the three forges' client libraries the same retries and errors. It is
// not safe for concurrent use.
type retryingTransport struct {
	forge       Kind
	allowedHost string
	next        http.RoundTripper
	log         io.Writer
	timeAfter   func(time.Duration) <-chan time.Time
	serverTime  time.Time
	// headerOverrides holds the fields that replace those of the client library in every request.
	headerOverrides http.Header
}

func newTransport(log io.Writer) *retryingTransport {
	next := http.DefaultTransport.(*http.Transport).Clone()
	next.ResponseHeaderTimeout = responseTimeout
	return &retryingTransport{next: next, log: log, timeAfter: time.After}
}

func (t *retryingTransport) httpClient() *http.Client {
	return &http.Client{Transport: t, Timeout: requestTimeoutWithRetries}
}

func (t *retryingTransport) ServerTime() time.Time { return t.serverTime }

func (t *retryingTransport) RoundTrip(request *http.Request) (*http.Response, error) {
	if request.URL.Host != t.allowedHost {
		return nil, fmt.Errorf("%s redirects to %s, but the token is only sent to %s",
			t.forge, request.URL.Host, t.allowedHost)
	}
	ctx := request.Context()
	var body []byte
	if request.Body != nil {
		var err error
		body, err = io.ReadAll(request.Body)
		if err := errors.Join(err, request.Body.Close()); err != nil {
			return nil, err
		}
	}
	for attempt := 1; ; attempt++ {
		clone := cloneWithBody(ctx, request, string(body))
		maps.Copy(clone.Header, t.headerOverrides)
		response, delay, failure := t.sendOnce(clone)
		if failure == nil {
			return response, nil
		}
		if ctx.Err() != nil {
			return nil, ctx.Err()
		}
		mayHaveCreated := request.Method == http.MethodPost && !failure.IsRateLimited
		if !failure.IsTemporary() || mayHaveCreated {
			return nil, failure
		}
		if attempt == maxAttempts || delay > maxRetryDelay {
			return nil, failure
		}
		delay = max(delay, time.Second<<attempt)
		_, _ = fmt.Fprintf(t.log, "%s: %v. Trying again in %s.\n", t.forge, failure, delay)
		select {
		case <-ctx.Done():
			return nil, ctx.Err()
		case <-t.timeAfter(delay):
		}
	}
}

func cloneWithBody(ctx context.Context, request *http.Request, body string) *http.Request {
	clone := request.Clone(ctx)
	clone.Body = nil
	if body != "" {
		clone.Body = io.NopCloser(strings.NewReader(body))
	}
	return clone
}

// sendOnce makes one attempt at a request. After a failure, it also returns how long the forge asks to wait before a
// retry.
func (t *retryingTransport) sendOnce(request *http.Request) (*http.Response, time.Duration, *RequestError) {
	failure := &RequestError{Forge: t.forge, MethodAndURL: request.Method + " " + request.URL.Host + request.URL.Path}
	response, err := t.next.RoundTrip(request)
	if err != nil {
		failure.Reason = err.Error()
		return nil, 0, failure
	}
	if t.serverTime, err = http.ParseTime(response.Header.Get("Date")); err != nil {
		t.serverTime = time.Now().UTC().Truncate(time.Second)
	}
	if response.StatusCode < http.StatusBadRequest {
		return response, 0, nil
	}
	message, _ := io.ReadAll(io.LimitReader(response.Body, 300))
	_ = response.Body.Close()
	failure.HTTPStatus, failure.Reason = response.StatusCode, response.Status
	if strings.Contains(response.Header.Get("Content-Type"), "json") {
		failure.Reason += " " + strings.Join(strings.Fields(string(message)), " ")
	}
	delay := t.rateLimitDelay(response, string(message))
	if failure.IsRateLimited = delay > 0; failure.IsRateLimited {
		failure.Reason = fmt.Sprintf("the rate limit is exceeded for the next %s", delay)
	}
	return nil, delay, failure
}

// rateLimitDelay returns how long to wait until the rate limit is lifted, or 0 if the response reports no rate limit.
// message is the beginning of the response's body.
func (t *retryingTransport) rateLimitDelay(response *http.Response, message string) time.Duration {
	if response.StatusCode != http.StatusForbidden && response.StatusCode != http.StatusTooManyRequests {
		return 0
	}
	if seconds, err := strconv.Atoi(response.Header.Get("Retry-After")); err == nil {
		return time.Duration(max(seconds, 1)) * time.Second
	}
	reset, err := strconv.ParseInt(response.Header.Get("X-RateLimit-Reset"), 10, 64)
	if err == nil && response.Header.Get("X-RateLimit-Remaining") == "0" {
		return max(time.Unix(reset, 0).Sub(t.serverTime), time.Second)
	}
	if response.StatusCode == http.StatusTooManyRequests || strings.Contains(message, "rate limit") {
		return time.Minute
	}
	return 0
}
