//go:build lab

package objectstore

import (
	"bytes"
	"crypto/rand"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"

	"github.com/requeen/requeen/internal/repository/bucketpolicy"
)

// Front makes a gateway answer as a provider does. It signs each request again, and checks no signature.
type Front struct {
	Provider
	Endpoint          string
	IsFull, IsDrained atomic.Bool // IsDrained refuses only restic's packs, as when the cap is reached within a run
	Downloaded        atomic.Int64

	gateway   string
	transport http.Transport
	mu        sync.Mutex
	requests  []string
	written   map[string]time.Time
}

// Start serves the gateway of an endpoint at an address of this machine until the test ends.
func (p Provider) Start(t testing.TB, host, gateway string) *Front {
	t.Helper()
	listener, err := net.Listen("tcp", host+":0")
	if err != nil {
		t.Fatal(err)
	}
	f := &Front{Provider: p, Endpoint: "http://" + listener.Addr().String(), gateway: gateway, written: map[string]time.Time{}}
	server := &http.Server{Handler: f}
	go func() { _ = server.Serve(listener) }()
	t.Cleanup(func() { _ = server.Close(); f.transport.CloseIdleConnections() })
	return f
}

// Requests returns the requests since its last call.
func (f *Front) Requests() (recent []string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	recent, f.requests = f.requests, nil
	return recent
}

var (
	credential = regexp.MustCompile(`Credential=(\w*)/\d+/([\w-]*)|$`)
	mismatch   = regexp.MustCompile(`XAmzContentSHA256Mismatch|BadDigest`)
)

func (f *Front) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(r.Body)
	if err != nil {
		panic(http.ErrAbortHandler)
	}
	signer := credential.FindStringSubmatch(r.Header.Get("Authorization"))
	if no := f.refusal(r, signer[2]); no.Status != 0 {
		w.WriteHeader(no.Status)
		_, _ = fmt.Fprintf(w, "<Error><Code>%s</Code><Message>%s</Message></Error>", no.Code, no.Message)
		return
	}
	if r.URL.Query().Has("lifecycle") { // the gateway has no expiry rules
		_, _ = fmt.Fprintf(w, "<LifecycleConfiguration><Rule><Status>Enabled</Status><NoncurrentVersionExpiration><NoncurrentDays>%d"+
			"</NoncurrentDays></NoncurrentVersionExpiration></Rule></LifecycleConfiguration>", bucketpolicy.OldVersionRetentionDays)
		return
	}
	answer, err := f.forward(r, body, signer[1])
	if err != nil {
		panic(http.ErrAbortHandler)
	}
	defer func() { _ = answer.Body.Close() }()
	content := io.Reader(answer.Body)
	if answer.StatusCode == http.StatusBadRequest && f.Mismatch != "" {
		text, _ := io.ReadAll(content)
		content = bytes.NewReader(mismatch.ReplaceAll(text, []byte(f.Mismatch)))
		answer.Header.Del("Content-Length")
	}
	if f.Versions != Honoured && r.Method == http.MethodPut {
		answer.Header.Set("X-Amz-Version-Id", strings.ToLower(rand.Text()))
	}
	maps.Copy(w.Header(), answer.Header)
	w.WriteHeader(answer.StatusCode)
	n, _ := io.Copy(w, content)
	f.Downloaded.Add(n)
}

func isChecksum(header string) bool { return strings.Contains(header, "-Checksum-") }

// refusal records a request, and returns the provider's error for it, if there is one.
func (f *Front) refusal(r *http.Request, region string) Refusal {
	f.mu.Lock()
	defer f.mu.Unlock()
	query, isUpload, isConditional := r.URL.Query(), r.Method == http.MethodPut, r.Header.Get("If-None-Match") != ""
	f.requests = append(f.requests, r.Method+" "+r.URL.Path+" "+query.Get("prefix"))
	switch {
	case f.Region != "" && region != f.Region:
		return Refusal{http.StatusBadRequest, "AuthorizationHeaderMalformed", "unexpected scope"}
	case isConditional && f.Conditions == Rejected, query.Has("versionId") && f.Versions == Rejected, query.Has("versions") && f.Versions != Honoured:
		return Refusal{http.StatusNotImplemented, "NotImplemented", "not implemented"}
	case f.Checksums == Rejected && slices.ContainsFunc(slices.Collect(maps.Keys(r.Header)), isChecksum):
		return Refusal{http.StatusBadRequest, "InvalidArgument", "Unsupported header"}
	case f.IsFull.Load() && isUpload:
		return f.Full
	case f.IsDrained.Load() && r.Method == http.MethodGet && strings.Contains(r.URL.Path, "/data/"):
		return f.Drained
	}
	if mayOverwrite := isUpload && !isConditional && !query.Has("uploadId"); mayOverwrite && f.LimitsWrites {
		if time.Since(f.written[r.URL.Path]) < time.Second {
			return Refusal{http.StatusTooManyRequests, "TooManyRequests", "Rate limit exceeded"}
		}
		f.written[r.URL.Path] = time.Now()
	}
	return Refusal{}
}

// forward sends a request to the gateway, without the parts that the provider ignores.
func (f *Front) forward(r *http.Request, body []byte, keyID string) (*http.Response, error) {
	query := r.URL.Query()
	if f.Versions == Ignored {
		query.Del("versionId")
	}
	out, err := http.NewRequestWithContext(r.Context(), r.Method, f.gateway+r.URL.EscapedPath()+"?"+query.Encode(), bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	for name, values := range r.Header {
		isIgnored := name == "If-None-Match" && f.Conditions == Ignored || isChecksum(name) && f.Checksums == Ignored
		if !isIgnored && name != "Expect" && name != "Content-Length" {
			out.Header[name] = values
		}
	}
	const hash = "X-Amz-Content-Sha256"
	if f.SignedHash == Ignored {
		out.Header.Set(hash, "UNSIGNED-PAYLOAD")
	}
	key := map[string]Key{AdminKey.ID: AdminKey, ServerKey.ID: ServerKey, OwnerKey.ID: AdminKey}[keyID]
	if isDownload := query.Get("x-id") == "GetObject"; isDownload && f.UploaderOwns && keyID == OwnerKey.ID {
		key = OwnerKey // so the bucket's policy decides
	}
	signer := v4.NewSigner(func(o *v4.SignerOptions) { o.DisableURIPathEscaping = true })
	if err := signer.SignHTTP(r.Context(), aws.Credentials{AccessKeyID: key.ID, SecretAccessKey: key.Secret}, out, out.Header.Get(hash), "s3", "us-east-1", time.Now()); err != nil {
		return nil, err
	}
	return f.transport.RoundTrip(out)
}
