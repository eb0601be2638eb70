// Package gcs stores a backup repository in a Google Cloud Storage bucket.
package gcs

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"regexp"
	"strconv"
	"strings"

	"gocloud.dev/blob"
	"golang.org/x/oauth2"
	"golang.org/x/oauth2/google"

	"github.com/requeen/requeen/internal/repository/store"
	"github.com/requeen/requeen/internal/repository/store/object"
	"github.com/requeen/requeen/internal/repository/wait"
)

const (
	credentialsHint = "GOOGLE_APPLICATION_CREDENTIALS names the key's file, or gcloud auth application-default login, " +
		"or the machine's service account"
	oauthScope = "https://www.googleapis.com/auth/cloud-platform"
)

// Open returns the store for a gs:// URL.
func Open(o store.Options) store.Store {
	p := object.ParseLocation(o)
	dial := func(ctx context.Context) (*blob.Bucket, error) {
		bucket, err := openGoogleBucket(ctx, p.Name)
		if err != nil {
			return nil, err
		}
		return blob.NewBucket(bucket), nil
	}
	restic := func(ctx context.Context, dir string) (map[string]string, error) {
		return resticEnvironment(ctx, p.Name, dir)
	}
	return &object.Store{
		Service:        object.Service{Bucket: "bucket " + p.Name, Login: credentialsHint, Answered: parseErrorResponse},
		BucketLocation: p, OpenBucket: dial, ResticEnvironment: restic,
	}
}

func openGoogleBucket(ctx context.Context, name string) (*googleBucket, error) {
	b := &googleBucket{DriverBase: object.DriverBase{ParseResponse: parseErrorResponse}, name: name, client: &http.Client{
		Transport: object.NewTransport(),
		// Redirects are not followed, so that the token reaches no other server.
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}}
	if emulator := os.Getenv("STORAGE_EMULATOR_HOST"); emulator != "" {
		b.server = strings.TrimSuffix(emulator, "/")
		if !strings.Contains(emulator, "://") {
			b.server = "http://" + b.server
		}
		return b, nil
	}
	// The library would fetch tokens with Go's default HTTP client, which has no timeout.
	ctx = context.WithValue(ctx, oauth2.HTTPClient, &http.Client{Transport: object.NewTransport()})
	found, err := google.FindDefaultCredentials(ctx, oauthScope)
	if err != nil {
		return nil, err
	}
	b.server = "https://storage." + cmp.Or(os.Getenv("GOOGLE_CLOUD_UNIVERSE_DOMAIN"), "googleapis.com")
	b.client.Transport = tokenTransport{base: b.client.Transport, tokens: found.TokenSource}
	return b, nil
}

// parseErrorResponse extracts the server's response from err, and reports whether err contains one. It adds a remedy if
// the machine's access scopes are too narrow: a 403 has several causes, and only its message distinguishes them.
func parseErrorResponse(err error) (object.Answer, bool) {
	var refusal *googleRefusal
	if !errors.As(err, &refusal) {
		return object.Answer{}, false
	}
	a := refusal.Answer
	if a.Code == "insufficientPermissions" || strings.Contains(a.Message, " scope") {
		a.Remedy = "the machine's access scopes limit its account, whatever its roles: " +
			"stop the machine and give it the scope storage-rw, with gcloud compute instances set-service-account"
	}
	return a, true
}

// tokenTransport is an http.RoundTripper that adds an OAuth token to each request. The library's own transport would
// keep waiting for a token after the request's context is cancelled.
type tokenTransport struct {
	base   http.RoundTripper
	tokens oauth2.TokenSource
}

// RoundTrip fetches an OAuth token and sends the request with it.
func (l tokenTransport) RoundTrip(q *http.Request) (*http.Response, error) {
	token, err := wait.UntilDone(q.Context(), l.tokens.Token)
	if err != nil {
		if q.Body != nil {
			_ = q.Body.Close()
		}
		return nil, translateTokenError(err)
	}
	q = q.Clone(q.Context())
	token.SetAuthHeader(q)
	return l.base.RoundTrip(q)
}

// tokenExchangeErrorPattern matches the status and error code in the oauth2 library's message for a refused federated
// or impersonated identity. The library has no error type for that case.
var tokenExchangeErrorPattern = regexp.MustCompile(`status code (\d{3}): (?s:.*?"(?:error|status)":\s*"(\w+)")?`)

// translateTokenError converts a token server's rejection of the credentials into a 401 response of the storage, so
// that both are explained alike. It only wraps other and temporary errors.
func translateTokenError(err error) error {
	var response object.Answer
	var typed *oauth2.RetrieveError
	if errors.As(err, &typed) && typed.Response != nil {
		response.Status, response.Code = typed.Response.StatusCode, typed.ErrorCode
	} else if found := tokenExchangeErrorPattern.FindStringSubmatch(err.Error()); found != nil {
		response.Status, _ = strconv.Atoi(found[1])
		response.Code = found[2]
	}
	if response.Status < http.StatusBadRequest || passing(&googleRefusal{response}) {
		return fmt.Errorf("oauth2: %w", err)
	}
	response.Status = http.StatusUnauthorized
	return &googleRefusal{response}
}
